/** Jobs under clock jumps, continuous progress reports, worker churn and reused ids. */
import assert from 'node:assert/strict'
import { type Coord, CoordError } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { start, type Work } from '../recipes/fixture.ts'
import { lateFollower } from '../recipes/late-follower.ts'

const open = <const S extends number>(size: S, networkDelayMs = 1) =>
  createTestEnsemble({ size, seed: 1, valueEncoding: 'json', networkDelayMs })

const test = testWith(() => open(1), 'coords')

describe('a job queue under adverse conditions', () => {
  it('does not blame the event loop if a job finishes in a network partition @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    await ensemble.until(start(a, () => ensemble.sleep(15_000)))
    await ensemble.until(b.jobs('mails').submit('ann'))
    await ensemble.advance(500)
    const warnings = await warningsDuring(async () => {
      ensemble.partition([a], [b, c])
      await ensemble.advance(16_000)
    })
    const warning = warnings.find(({ message }) => message.includes('may also have run it'))
    assert.match(warning?.detail ?? '', /^Run `embedded-coord why` for the cause\. If it is a stall/)
  })

  it('does not run a delayed job early when the wall clock of the dispatcher or the ensemble leader jumps @slow', async () => {
    for (const which of ['master', 'leader']) {
      await using ensemble = await open(3)
      const [leader, master, other] = leaderFirst(ensemble.coords)
      const runs = { jobs: 0, tasks: 0 }
      const fail = (kind: keyof typeof runs) => (): never => {
        runs[kind] += 1
        throw new Error('no answer')
      }
      await ensemble.until(start(master, fail('jobs')))
      const worker = await ensemble.until(master.workers('/tasks').work(fail('tasks')))
      worker.on('failed', () => {})
      await ensemble.advance(1_000)
      if (which === 'master') ensemble.jumpWallClock(master, 3_600_000)
      else ensemble.jumpWallClock(leader, -3_600_000)
      await ensemble.until(other.jobs('mails').submit('later', { delayMs: 1_800_000 }))
      await ensemble.until(other.workers('/tasks').submit('now'))
      await ensemble.advance(20_000)
      assert.deepEqual(runs, { jobs: 0, tasks: 5 }, which)
    }
  })

  it('cancels a job that reports progress continuously @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    const begun: unknown[] = []
    const work = async (value: unknown, run: JobRun): Promise<void> => {
      begun.push(value)
      while (value === 'import' && !run.signal.aborted) await run.report('some').catch(() => {})
    }
    for (const coord of [a, b]) await ensemble.until(start(coord, work, { capacity: 3 }))
    const mails = c.jobs('mails')
    const job = await ensemble.until(mails.submit('import'))
    await ensemble.advance(50)
    await ensemble.until(job.cancel())
    await ensemble.until(mails.submit('next'))
    await ensemble.advance(500)
    assert.equal(begun.at(-1), 'next')
    assert.deepEqual(await ensemble.until(mails.counts()), { waiting: 0, running: 0, failed: 0 })
  })

  it('cancels a failed job even if another process retries the job concurrently', async () => {
    await using ensemble = await createTestEnsemble({
      size: 3,
      valueEncoding: 'json',
      networkDelayMs: { min: 5, max: 5 },
    })
    const [a, b, c] = ensemble.coords
    const fail = (): never => {
      throw new Error('it failed')
    }
    const worker = await ensemble.until(start(a, fail, { attempts: 1 }))
    const { id } = await ensemble.until(a.jobs('mails').submit('import'))
    await assert.rejects(ensemble.until(a.jobs('mails').job(id).result()))
    await ensemble.until(worker.close())
    const retrying = c.jobs('mails').job(id).retry()
    await ensemble.until(Promise.allSettled([b.jobs('mails').job(id).cancel(), retrying]))
    assert.equal(await ensemble.until(a.jobs('mails').job(id).status()), undefined)
  })

  it('cancels a job even if cancel() is called on a lagging follower', async () => {
    await using ensemble = await open(3)
    const [late, other] = await lateFollower(ensemble)
    const { id } = await ensemble.until(other.jobs('mails').submit('import'))
    await ensemble.until(late.jobs('mails').job(id).cancel())
    assert.equal(await ensemble.until(other.jobs('mails').job(id).status()), undefined)
  })

  it('does not fail jobs that are assigned to a worker just as it closes @slow', async () => {
    for (let ms = 0; ms <= 120; ms += 20) {
      await using ensemble = await open(3, 20)
      const [a, b, c] = ensemble.coords
      let runs = 0
      const run = (): void => {
        runs += 1
      }
      await ensemble.until(start(a, run, { attempts: 1 }))
      const closing = await ensemble.until(start(b, run, { attempts: 1, capacity: 10 }))
      const tasks = [a, b].map((coord) => coord.workers('/tasks', { attempts: 1 }))
      const others = await ensemble.until(Promise.all(tasks.map((all) => all.work(run, { capacity: 5 }))))
      await ensemble.advance(500)
      const mails = c.jobs('mails')
      const submitted = [1, 2, 3].flatMap((value) => [
        mails.submit(value),
        c.workers('/tasks', { attempts: 1 }).submit(value),
      ])
      await ensemble.advance(ms)
      const closed = [closing.close(), others[1]?.close()]
      await ensemble.until(Promise.all([...submitted, ...closed]))
      await ensemble.advance(3_000)
      assert.equal(runs, 6, `closed after ${ms} ms`)
      assert.deepEqual(await ensemble.until(mails.failed()), [])
    }
  })

  test('does not count a failure to read a job as a failed attempt', async (ensemble, [a]) => {
    const { session } = a.recipeContext()
    const getData = session.getData.bind(session)
    const unread = new Set<string>()
    const begun: string[] = []
    const work = (value: unknown, { attempt }: { readonly attempt: number }): void => {
      begun.push(`${String(value).slice(0, 5)} ${attempt}`)
      if (value === 'twice' && attempt === 1) throw new Error('no disk')
    }
    const tasks = a.workers('/tasks', { attempts: 1 })
    await ensemble.until(start(a, work, { attempts: 2 }))
    await ensemble.until(a.jobs('reports').work(work, { attempts: 1 }))
    await ensemble.until(tasks.work(work))
    session.getData = async (path, options) => {
      if (!/\/(items|tasks)\/./.test(path) || unread.has(path)) return getData(path, options)
      unread.add(path)
      throw new CoordError('COORD_TIMEOUT')
    }
    await ensemble.until(a.jobs('mails').submit('twice'))
    // This job is too large to be embedded in its assignment.
    await ensemble.until(a.jobs('reports').submit('large'.repeat(20_000)))
    await ensemble.until(tasks.submit('task'))
    await ensemble.advance(5_000)
    assert.ok(unread.size >= 3)
    assert.deepEqual(begun.sort(), ['large 1', 'task 1', 'twice 1', 'twice 2'])
  })

  it('never returns the result of a previous job with the same id', async () => {
    await using ensemble = await open(2)
    const [a, b] = ensemble.coords
    const work = async (value: unknown, run: JobRun): Promise<unknown> => {
      await ensemble.sleep(500)
      run.retryInMs = Number.POSITIVE_INFINITY
      if (value === 'bad') throw new Error('no disk')
      return value
    }
    await ensemble.until(start(a, work))
    const submit = (coord: Coord<unknown>, value: string) =>
      ensemble.until(coord.jobs('mails').submit(value, { id: 'report' }))
    const result = (job: { result(): Promise<unknown> }) =>
      ensemble.until(job.result()).catch((error: Error) => error.message)
    assert.equal(await result(await submit(a, 'first')), 'first')
    await submit(a, 'bad')
    const same = await submit(b, 'bad')
    assert.match(String(await result(same)), /no disk/)
    assert.match(String(await result(b.jobs('mails').job('report'))), /no disk/)
    await submit(a, 'last')
    assert.match(String(await result(same)), /no disk/)
    assert.equal(await result(b.jobs('mails').job('report')), 'last')
  })

  test('runs a job only once even if its result retention time (keptMs) exceeds the maximum TTL', async (ensemble, [
    a,
  ]) => {
    let runs = 0
    await ensemble.until(start(a, () => (runs += 1)))
    const mails = a.jobs('mails')
    await assert.rejects(mails.submit(1, { keptMs: Number.MAX_SAFE_INTEGER }), RangeError)
    await assert.rejects(mails.submit(1, { group: 'x'.repeat(1_000) }), RangeError)
    // Write the job directly, as another program might.
    const record = { key: 'k', keptMs: Number.MAX_SAFE_INTEGER }
    await ensemble.until(a.create('/jobs/mails/items/old', record, { parents: true }))
    await warningsDuring(() => ensemble.advance(10_000))
    assert.equal(runs, 1)
  })

  test('drops an aborted submission that is queued behind hundreds of others', async (ensemble) => {
    const mails = ensemble.coords[0].jobs('mails')
    const before = Array.from({ length: 250 }, () => mails.submit(1))
    const aborting = new AbortController()
    const late = mails.submit(2, { signal: aborting.signal })
    aborting.abort()
    await assert.rejects(late, { name: 'AbortError' })
    await ensemble.until(Promise.all(before))
    assert.equal((await ensemble.until(mails.counts())).waiting, 250)
  })

  test('creates no znodes if every submission is aborted before it is sent', async (ensemble, [coord]) => {
    const aborting = new AbortController()
    const aborted = coord.jobs('mails').submit(1, { signal: aborting.signal })
    aborting.abort()
    await assert.rejects(aborted, { name: 'AbortError' })
    await ensemble.advance(100)
    assert.equal(await ensemble.until(coord.exists('/jobs')), undefined)
    assert.equal((await ensemble.until(coord.jobs('mails').submit(2))).isNew, true)
  })

  test('starts each job exactly once even if a slow worker misses watch events', async (ensemble, [a]) => {
    const { session } = a.recipeContext()
    const openStream = session.openStream.bind(session)
    let isSlow = false
    let goOn = (): void => {}
    session.openStream = (request, sink, options) => {
      const onEvents: typeof sink.onEvents = (events, through) => {
        const zxid = through
        if (isSlow)
          goOn = () => {
            sink.onEvents([{ type: 'gap', zxid }], through)
            sink.onEvents([...events, { type: 'synced', zxid }], through)
          }
        else sink.onEvents(events, through)
      }
      return openStream(request, { ...sink, onEvents }, options)
    }
    const begun: unknown[] = []
    const work: Work = (value) => {
      begun.push(value)
      return value === 'long' ? new Promise(() => {}) : undefined
    }
    await ensemble.until(start(a, work, { capacity: 2 }))
    const mails = a.jobs('mails')
    await ensemble.until(mails.submit('long'))
    await ensemble.advance(100)
    isSlow = true
    await ensemble.until(mails.submit('missed'))
    await ensemble.advance(100)
    assert.deepEqual(begun, ['long'])
    isSlow = false
    goOn()
    await ensemble.advance(100)
    await ensemble.until(mails.submit('last'))
    await ensemble.advance(100)
    assert.deepEqual(begun, ['long', 'missed', 'last'])
  })

  test("continues to process jobs after another program creates a znode directly under the queue's path", async (ensemble, [
    a,
  ]) => {
    const begun: unknown[] = []
    await ensemble.until(start(a, (value) => begun.push(value), { capacity: 5 }))
    const mails = a.jobs('mails')
    await ensemble.until(mails.submit('first'))
    await ensemble.until(a.create('/jobs/mails/items/100%'))
    await ensemble.until((await ensemble.until(mails.submit('last'))).result())
    assert.deepEqual(begun, ['first', undefined, 'last'])
  })
})

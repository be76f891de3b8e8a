/** The outcomes that submitters and workers observe, including after failures. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const open = <const S extends number>(size: S) => createTestEnsemble({ size, valueEncoding: 'json' })

const test = testWith(() => open(1), 'coords')

describe('job.result()', () => {
  it('rejects with COORD_NO_NODE, not COORD_JOB_FAILED, if the result expires during an outage @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    await ensemble.until(a.jobs('cards').work(() => ensemble.sleep(20_000)))
    const job = await ensemble.until(b.jobs('cards').submit(450))
    const result = rejectsWith('COORD_NO_NODE', job.result())
    await ensemble.advance(1_000)
    ensemble.partition([b], [a, c])
    await ensemble.advance(300_000)
    ensemble.heal()
    await ensemble.until(result)
  })

  test('rejects with COORD_JOB_FAILED if the job is cancelled', async (ensemble, [a]) => {
    const job = await ensemble.until(a.jobs('mails').submit(1))
    const result = assert.rejects(job.result(), { code: 'COORD_JOB_FAILED', message: /cancelled/ })
    await ensemble.until(job.cancel())
    await ensemble.until(result)
    assert.equal(await ensemble.until(job.status()), undefined)
  })

  test('returns the result of the submitted job, not of a later job with the same id', async (ensemble, [a]) => {
    const worker = await ensemble.until(
      a.jobs<number>('reports').work(
        (value) => {
          if (value > 2) throw new Error(`no ${value}`)
          return value
        },
        { attempts: 1 },
      ),
    )
    worker.on('failed', () => {})
    const jobs = []
    for (const value of [1, 2, 3, 4]) {
      jobs.push(await ensemble.until(a.jobs('reports').submit(value, { id: 'monthly' })))
      await ensemble.advance(1_000)
    }
    const [one, two, three, four] = jobs as [(typeof jobs)[0], (typeof jobs)[0], (typeof jobs)[0], (typeof jobs)[0]]
    assert.deepEqual(await ensemble.until(Promise.all([one.result(), two.result()])), [1, 2])
    for (const [job, message] of [
      [three, /no 3/],
      [four, /no 4/],
    ] as const)
      await ensemble.until(assert.rejects(job.result(), { code: 'COORD_JOB_FAILED', message }))
  })

  it('settles with the new outcome after another process retries the failed job', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    let isBroken = true
    const print = (value: unknown): unknown => {
      if (isBroken) throw new Error('no paper')
      return value
    }
    const worker = await ensemble.until(a.jobs('letters').work(print, { attempts: 1 }))
    worker.on('failed', () => {})
    const letters = b.jobs('letters')
    const [one, two] = await ensemble.until(Promise.all([letters.submit('one'), letters.submit('two')]))
    await ensemble.until(assert.rejects(one.result(), { code: 'COORD_JOB_FAILED' }))
    await ensemble.until(assert.rejects(two.result(), { code: 'COORD_JOB_FAILED' }))
    isBroken = false
    await ensemble.until(letters.pause())
    for (const { id } of [one, two]) await ensemble.until(c.jobs('letters').job(id).retry())
    await ensemble.until(two.cancel())
    await ensemble.until(letters.resume())
    assert.equal(await ensemble.until(one.result()), 'one')
    await ensemble.until(assert.rejects(two.result(), { code: 'COORD_JOB_FAILED', message: /cancelled/ }))
  })

  it("returns the handler's result even if the worker stalled for longer than the session timeout", async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    let runs = 0
    const compute = (coord: Coord<unknown>) => async () => {
      runs += 1
      ensemble.pause(coord, 40_000)
      await ensemble.sleep(40_000)
      return 'a picture'
    }
    for (const coord of [a, b]) await ensemble.until(coord.jobs('pictures').work(compute(coord)))
    const job = await ensemble.until(c.jobs('pictures').submit(1))
    const warnings = await warningsDuring(async () => {
      assert.equal(await ensemble.until(job.result()), 'a picture')
    })
    assert.ok(runs <= 2, `${runs} runs`)
    assert.ok(warnings.some(({ detail }) => detail.includes('thread: true')))
  })

  it('rejects once the job is dead-lettered, even if the job has a maximum-size payload and very long error messages', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const worker = await ensemble.until(
      a.jobs('searches').work(
        (_, run) => {
          run.retryInMs = 100
          throw new Error(`${run.attempt} \u0001`.repeat(1_000))
        },
        { attempts: 3 },
      ),
    )
    const attempts: unknown[] = []
    worker.on('failed', (_, id, attempt) => attempts.push(attempt, id.length))
    const job = await ensemble.until(a.jobs('searches').submit('x'.repeat(1_032_191), { id: 'ü'.repeat(900) }))
    await rejectsWith('COORD_JOB_FAILED', ensemble.until(job.result()))
    assert.deepEqual(attempts, [1, 900, 2, 900, 3, 900])
    assert.equal((await ensemble.until(a.jobs('searches').failed())).length, 1)
  })
})

describe('job submission', () => {
  test('preserves the order of jobs submitted in the same event-loop turn, even with custom ids @slow', async (ensemble, [
    a,
  ]) => {
    const order: number[] = []
    await ensemble.until(a.jobs<number>('mails').work((value) => void order.push(value)))
    const values = Array.from({ length: 250 }, (_, index) => index)
    const submit = (value: number) => a.jobs('mails').submit(value, value % 2 === 0 ? {} : { id: `${1000 - value}` })
    const jobs = await ensemble.until(Promise.all(values.map(submit)))
    await ensemble.until(Promise.all(jobs.map((job) => job.result())))
    assert.deepEqual(order, values)
  })

  test('rejects an oversized id without affecting the rest of the batch', async (ensemble, [a]) => {
    const tooLong = assert.rejects(a.jobs('mails').submit(1, { id: 'x'.repeat(70_000) }), { code: 'COORD_TOO_LARGE' })
    const others = Array.from({ length: 100 }, (_, index) =>
      a.jobs('mails').submit(1, { id: `${index}`.padEnd(15_000, 'x') }),
    )
    await ensemble.until(Promise.all([tooLong, ...others]))
  })

  test('tolerates an invalid retention time (keptMs) in a job node that another program wrote', async (ensemble, [
    a,
  ]) => {
    await ensemble.until(a.jobs('mails').work(() => 1))
    await ensemble.until(a.jobs('mails').submit(1))
    for (const keptMs of [-5, 0.5, 'a', 1e15, null]) {
      const path = `/jobs/mails/items/${keptMs}`
      await ensemble.until(a.create(path, { keptMs }))
      await ensemble.advance(100)
      assert.equal(await ensemble.until(a.exists(path)), undefined, `${keptMs}`)
    }
  })

  test('rejects an oversized payload with an error that states the payload size', async (_, [a]) => {
    for (const value of ['x'.repeat(3_000_000), { pages: ['x'.repeat(3_000_000)] }]) {
      const size = { code: 'COORD_TOO_LARGE', message: /\b30000\d\d bytes/ }
      await assert.rejects(a.jobs('reports').submit(value), size)
      await assert.rejects(a.create('/report', value), size)
    }
  })

  test('sets isNew to false if a job with the same id already exists', async (ensemble) => {
    const jobs = ensemble.coords[0].jobs('mails')
    const news = []
    for (const options of [{}, {}, { replace: true }])
      news.push((await ensemble.until(jobs.submit(1, { id: 'ann', ...options }))).isNew)
    assert.deepEqual([...news, jobs.job('ann').isNew], [true, false, false, undefined])
  })

  it('times out during an outage as quickly as other writes, however many submissions are queued @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    await ensemble.until(b.jobs('mails').submit('first'))
    ensemble.partition([a], [b, c])
    const began = ensemble.now
    const last = { write: 0, submission: 0 }
    for (let index = 0; index < 1_000; index += 1) {
      a.create(`/plain-${index}`, 1).catch(() => (last.write = ensemble.now - began))
      a.jobs('mails')
        .submit(index)
        .catch(() => (last.submission = ensemble.now - began))
    }
    await warningsDuring(() => ensemble.advance(60_000))
    assert.ok(last.submission > 0 && last.submission < last.write + 5_000, JSON.stringify(last))
  })
})

describe('the per-group concurrency limit', () => {
  test('does not apply to jobs without a group', async (ensemble, [a]) => {
    let running = 0
    const work = (): Promise<void> => {
      running += 1
      return ensemble.sleep(10_000)
    }
    await ensemble.until(a.jobs('mails').work(work, { capacity: 10, runningMaxPerGroup: 1 }))
    for (let index = 0; index < 10; index += 1) await ensemble.until(a.jobs('mails').submit(index))
    await ensemble.advance(100)
    assert.equal(running, 10)
  })
})

/** Jobs on a virtual ensemble. */
import assert from 'node:assert/strict'
import type { JobRun, Worker } from '../../../lib/recipes/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { aborted, start } from '../recipes/fixture.ts'

const open = <const S extends number>(size: S, seed = 1) => createTestEnsemble({ size, seed, valueEncoding: 'json' })

const never = (): Promise<never> => new Promise(() => {})

const test = testWith(() => open(2), 'coords')

describe('a job queue', () => {
  it('runs each job once on a worker with free capacity, and returns the result to any process @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    const running = { now: 0, most: 0 }
    const by = new Set<string>()
    const work = (name: string) => async (mail: { to: string }) => {
      running.now += 1
      running.most = Math.max(running.most, running.now)
      by.add(name)
      await ensemble.sleep(100)
      running.now -= 1
      return { sent: mail.to }
    }
    await ensemble.until(Promise.all([start(a, work('a'), { capacity: 2 }), start(b, work('b'), { capacity: 2 })]))
    const mails = c.jobs<{ to: string }, { sent: string }>('mails')
    const jobs = await ensemble.until(Promise.all(['x', 'y', 'z', 'u', 'v', 'w'].map((to) => mails.submit({ to }))))
    const results = await ensemble.until(Promise.all(jobs.map((job) => job.result())))
    assert.deepEqual(
      results.map(({ sent }) => sent),
      ['x', 'y', 'z', 'u', 'v', 'w'],
    )
    assert.deepEqual([running.most, by.size], [4, 2])
    // Another process can read the result later by id.
    const id = jobs[0]?.id as string
    assert.deepEqual(await ensemble.until(a.jobs('mails').job(id).result()), { sent: 'x' })
    assert.equal((await ensemble.until(a.jobs('mails').job(id).status()))?.state, 'done')
    assert.deepEqual(await ensemble.until(mails.counts()), { waiting: 0, running: 0, failed: 0 })
    await ensemble.advance(200_000)
    await rejectsWith('COORD_NO_NODE', ensemble.until(a.jobs('mails').job(id).result()))
    assert.equal(await ensemble.until(a.jobs('mails').job(id).status()), undefined)
  })

  it('retries a job with exponential backoff across worker changes, then dead-letters it @slow', async () => {
    await using ensemble = await open(4)
    const [submitter, ...others] = ensemble.coords
    const times: number[] = []
    const attempts: number[] = []
    const keys = new Set<string>()
    const fail = (_: unknown, run: JobRun): never => {
      times.push(ensemble.now)
      attempts.push(run.attempt)
      keys.add(run.key)
      throw new Error(run.attempt < 3 ? 'no such host' : 'no connection')
    }
    const job = await ensemble.until(submitter.jobs('mails').submit('ann'))
    let worker: Worker<unknown> | undefined
    for (const coord of others) {
      const next = await ensemble.until(start(coord, fail, { attempts: 6 }))
      if (worker !== undefined) await ensemble.until(worker.close())
      worker = next
      await ensemble.advance(6_000)
    }
    await ensemble.advance(60_000)
    const pauses = times.slice(1).map((time, index) => (time - (times[index] as number)) / 1000)
    assert.deepEqual(
      pauses.map((pause, index) => Math.abs(pause / 2 ** index - 1) < 0.26),
      Array(5).fill(true),
      pauses.join(),
    )
    assert.deepEqual([attempts, keys.size], [[1, 2, 3, 4, 5, 6], 1])
    await assert.rejects(ensemble.until(job.result()), { code: 'COORD_JOB_FAILED', message: /no connection/ })
    const [failed] = await ensemble.until(submitter.jobs('mails').failed())
    assert.deepEqual([failed?.id, failed?.state, failed?.failures], [job.id, 'failed', 6])
    assert.deepEqual(failed?.errors, [
      { first: 1, last: 2, error: 'Error: no such host' },
      { first: 3, last: 6, error: 'Error: no connection' },
    ])
    assert.deepEqual(await ensemble.until(submitter.jobs('mails').counts()), { waiting: 0, running: 0, failed: 1 })

    await ensemble.until(worker?.close() as Promise<void>)
    await ensemble.until(start(submitter, (value) => `${String(value)} has it`))
    await ensemble.until(submitter.jobs('mails').job(job.id).retry())
    assert.equal(await ensemble.until(submitter.jobs('mails').job(job.id).result()), 'ann has it')
    assert.deepEqual(await ensemble.until(submitter.jobs('mails').failed()), [])
  })

  it("reassigns a job when its worker's process dies, and counts the attempt as failed @slow", async () => {
    await using ensemble = await open(5)
    const [submitter, a, b, c] = ensemble.coords
    const job = await ensemble.until(submitter.jobs('mails').submit('deadly'))
    for (const coord of [a, b]) {
      let isBegun = false
      const die = (): Promise<never> => {
        isBegun = true
        return never()
      }
      await ensemble.until(start(coord, die, { attempts: 2 }))
      while (!isBegun) await ensemble.advance(1_000)
      assert.equal((await ensemble.until(job.status()))?.state, 'running')
      ensemble.crash(coord)
    }
    await ensemble.advance(15_000)
    let runs = 0
    await ensemble.until(start(c, () => (runs += 1), { attempts: 2 }))
    await assert.rejects(ensemble.until(job.result()), /ended during attempt 2/)
    assert.equal(runs, 0)
  })

  test('finishes running jobs on graceful worker close, and leaves new jobs for the next worker', async (ensemble, [
    a,
    b,
  ]) => {
    const begun: unknown[] = []
    const work = async (value: unknown): Promise<unknown> => {
      begun.push(value)
      await ensemble.sleep(5_000)
      return value
    }
    const worker = await ensemble.until(start(a, work, { graceMs: 10_000 }))
    const first = await ensemble.until(b.jobs('mails').submit(1))
    await ensemble.advance(100)
    const closed = worker.close()
    const second = await ensemble.until(b.jobs('mails').submit(2))
    await ensemble.until(closed)
    assert.equal(await ensemble.until(first.result()), 1)
    assert.deepEqual(begun, [1])
    await ensemble.until(start(b, work))
    assert.equal(await ensemble.until(second.result()), 2)
    // Closing the client also lets a running job finish.
    const third = await ensemble.until(a.jobs('mails').submit(3))
    await ensemble.advance(100)
    await ensemble.until(b.close({ timeoutMs: 20_000 }))
    assert.equal(await ensemble.until(third.result()), 3)
    assert.deepEqual(begun, [1, 2, 3])
  })

  test('does not count a failure when a closing worker aborts a job', async (ensemble, [a, b]) => {
    const worker = await ensemble.until(start(a, (_, run) => aborted(run.signal), { attempts: 1, graceMs: 100 }))
    const job = await ensemble.until(b.jobs('mails').submit(1))
    await ensemble.advance(100)
    await ensemble.until(worker.close())
    assert.deepEqual([(await ensemble.until(job.status()))?.failures], [0])
    await ensemble.until(start(b, (value) => value, { attempts: 1 }))
    assert.equal(await ensemble.until(job.result()), 1)
  })

  test("exposes a job's progress, and aborts the job when it is cancelled", async (ensemble, [a, b]) => {
    const settled: unknown[] = []
    await ensemble.until(
      start(a, async (value, run) => {
        await run.report({ half: value })
        await aborted(run.signal)
        await ensemble.sleep(1_000)
        settled.push(value)
      }),
    )
    const mails = b.jobs('mails')
    const job = await ensemble.until(mails.submit(1, { id: 'one' }))
    const next = await ensemble.until(mails.submit(2))
    await ensemble.advance(100)
    const status = await ensemble.until(job.status())
    assert.deepEqual([status?.state, status?.report], ['running', { half: 1 }])
    assert.equal((await ensemble.until(next.status()))?.state, 'waiting')
    await ensemble.until(job.cancel())
    await rejectsWith('COORD_JOB_FAILED', ensemble.until(job.result()))
    // A new job with the same id waits until the cancelled job's function has settled.
    const again = await ensemble.until(mails.submit(3, { id: 'one' }))
    await ensemble.advance(500)
    assert.deepEqual([settled, (await ensemble.until(again.status()))?.state], [[], 'waiting'])
    await ensemble.until(next.cancel())
    await ensemble.advance(1_500)
    assert.deepEqual([settled, (await ensemble.until(again.status()))?.state], [[1], 'running'])
    await ensemble.until(job.cancel())
    assert.equal((await ensemble.until(again.status()))?.state, 'running')
  })

  test('does not start a job while a job with the same id is running, even if a worker is free', async (ensemble) => {
    const running: unknown[] = []
    const work = async (value: unknown, run: JobRun): Promise<void> => {
      running.push(value)
      await aborted(run.signal)
      await ensemble.sleep(1_000)
      running.splice(running.indexOf(value), 1)
    }
    for (const coord of ensemble.coords) await ensemble.until(start(coord, work))
    const mails = ensemble.coords[0].jobs('mails')
    for (const value of [1, 2]) {
      await ensemble.until(mails.job('one').cancel())
      await ensemble.until(mails.submit(value, { id: 'one' }))
      await ensemble.advance(500)
      assert.deepEqual(running, [1])
    }
    await ensemble.advance(1_500)
    assert.deepEqual(running, [2])
  })

  it('does not rerun a job whose result cannot be stored', async () => {
    await using ensemble = await open(1)
    const [a] = ensemble.coords
    let runs = 0
    await ensemble.until(
      start(a, () => {
        runs += 1
        return { socket: () => {} }
      }),
    )
    const warnings = await warningsDuring(async () => {
      for (let count = 0; count < 2; count += 1) {
        const job = await ensemble.until(a.jobs('mails').submit(1))
        await rejectsWith('COORD_BAD_DATA', ensemble.until(job.result()))
      }
    })
    assert.deepEqual([runs, warnings.length], [2, 1])
  })

  it('warns the submitter once if there are no workers', async () => {
    await using ensemble = await open(1)
    const [a] = ensemble.coords
    const warnings = await warningsDuring(async () => {
      for (let count = 0; count < 3; count += 1) {
        await ensemble.until(a.jobs('males').submit(count))
        await ensemble.advance(61_000)
      }
    })
    assert.equal(warnings.length, 1)
    assert.match(String(warnings[0]), /"males" has no workers \(waiting jobs: 1\)/)
  })

  it('warns once if every request submits through a new client for the same namespace', async () => {
    await using ensemble = await open(1)
    const [a] = ensemble.coords
    const warnings = await warningsDuring(async () => {
      for (let count = 0; count < 3; count += 1) {
        await ensemble.until(a.namespace('/shop').jobs('males').submit(count))
        await ensemble.advance(61_000)
      }
    })
    assert.equal(warnings.length, 1)
  })

  it('validates job values with `parse` on submission and before each run', async () => {
    await using ensemble = await open(1)
    const [a] = ensemble.coords
    const parse = (value: unknown): { to: string } => {
      if (typeof (value as { to: unknown }).to !== 'string') throw new TypeError('to must be a string')
      return value as { to: string }
    }
    await assert.rejects(a.jobs('mails', { parse }).submit({} as never), /to must be/)
    const failures: unknown[] = []
    const worker = await ensemble.until(a.jobs('mails', { parse }).work(({ to }) => to, { attempts: 1 }))
    worker.on('failed', (_, id) => failures.push(id))
    const old = await ensemble.until(a.jobs('mails').submit({}))
    await assert.rejects(ensemble.until(old.result()), /to must be/)
    assert.deepEqual(failures, [old.id])
    const job = await ensemble.until(a.jobs('mails', { parse }).submit({ to: 'ann' }))
    assert.equal(await ensemble.until(job.result()), 'ann')
  })
})

/** The options of jobs: ids, delays, priorities, groups and limits. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import type { JobRun, JobWorkOptions, SubmitJobOptions, Worker } from '../../../lib/recipes/index.ts'
import { Jobs } from '../../../lib/recipes/jobs/jobs.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { leaderFirst } from '../../support/coords.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'
import { withZooKeeperBackends } from '../../support/zookeeper-backends.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { aborted, start } from '../recipes/fixture.ts'

const open = <const S extends number>(size: S, seed = 1) => createTestEnsemble({ size, seed, valueEncoding: 'json' })
type Ensemble = Pick<TestEnsemble, 'until' | 'sleep' | 'now'>

const submit = (ensemble: Ensemble, coord: Coord<unknown>, value: unknown, options?: SubmitJobOptions) =>
  ensemble.until(coord.jobs('mails').submit(value, options))

/** Starts a worker that records the values of its jobs in start order, and takes `ms` per job. */
async function recorder(
  ensemble: Ensemble,
  coord: Coord<unknown>,
  ms: number,
  options?: JobWorkOptions,
): Promise<{ readonly begun: unknown[]; readonly at: number[]; readonly worker: Worker<unknown> }> {
  const begun: unknown[] = []
  const at: number[] = []
  const work = async (value: unknown): Promise<unknown> => {
    begun.push(value)
    at.push(ensemble.now)
    await ensemble.sleep(ms)
    return value
  }
  return { begun, at, worker: await ensemble.until(coord.jobs('mails').work(work, options)) }
}

const test = testWith(() => open(1), 'coords')

describe('a worker with a very long name', () => {
  it('gets jobs', async () => {
    await using ensemble = await open(1)
    const [coord] = ensemble.coords
    await ensemble.until(coord.jobs('mails').work(() => 'sent', { name: 'x'.repeat(20_000) }))
    const job = await submit(ensemble, coord, 'ann')
    assert.equal(await ensemble.until(job.result({ timeoutMs: 30_000 })), 'sent')
  })
})

describe('a custom job id', () => {
  it('deduplicates submissions while the job is waiting or running, and afterwards for the idKeptMs retention time @slow', async () => {
    await using ensemble = await open(2)
    const [a, b] = ensemble.coords
    const first = await submit(ensemble, a, 1, { id: 'mail 7/a' })
    const same = await submit(ensemble, b, 2, { id: 'mail 7/a' })
    assert.deepEqual([first.id, same.id], ['mail 7/a', 'mail 7/a'])
    const { begun } = await recorder(ensemble, a, 100)
    assert.deepEqual(await ensemble.until(Promise.all([first.result(), same.result()])), [1, 1])
    const third = await submit(ensemble, b, 3, { id: 'mail 7/a' })
    assert.equal(await ensemble.until(third.result()), 3)

    const event = { id: 'event', idKeptMs: 60_000 }
    for (const value of [4, 5]) await ensemble.until((await submit(ensemble, a, value, event)).result())
    assert.deepEqual(begun, [1, 3, 4])
    await ensemble.advance(200_000)
    assert.equal(await ensemble.until((await submit(ensemble, a, 6, event)).result()), 6)
  })

  test('can be reused with a longer delay after the first job is cancelled', async (ensemble, [a]) => {
    const { begun } = await recorder(ensemble, a, 10)
    for (const delayMs of [5_000, 10_000]) {
      await ensemble.until(a.jobs('mails').job('later').cancel())
      await submit(ensemble, a, delayMs, { id: 'later', delayMs })
      await ensemble.advance(100)
    }
    const warnings = await warningsDuring(() => ensemble.advance(20_000))
    assert.deepEqual([begun, warnings], [[10_000], []])
  })

  test('can be reused after the job has failed permanently', async (ensemble, [a]) => {
    const fail = (value: unknown, run: JobRun): unknown => {
      if (value !== 'bad') return value
      run.retryInMs = Number.POSITIVE_INFINITY
      throw new Error('no such mailbox')
    }
    await ensemble.until(start(a, fail))
    for (let night = 0; night < 2; night += 1)
      await rejectsWith(
        'COORD_JOB_FAILED',
        ensemble.until((await submit(ensemble, a, 'bad', { id: 'report' })).result()),
      )
    const job = await submit(ensemble, a, 'good', { id: 'report' })
    assert.equal(await ensemble.until(job.result()), 'good')
    assert.equal((await ensemble.until(a.jobs('mails').failed())).length, 2)
    await ensemble.until(a.jobs('mails').job('report').cancel())
    assert.deepEqual(await ensemble.until(a.jobs('mails').failed()), [])
  })

  test("lets a later submission with `replace: true` replace the job's value", async (ensemble, [a]) => {
    const replace = { id: 'index', replace: true, delayMs: 1_000 }
    const began = ensemble.now
    const first = await submit(ensemble, a, 1, replace)
    const { begun, at } = await recorder(ensemble, a, 2_000)
    await ensemble.advance(600)
    await submit(ensemble, a, 2, replace)
    await ensemble.advance(900)
    // The new value's delay applies.
    assert.deepEqual(begun, [])
    await ensemble.advance(300)
    assert.deepEqual(begun, [2])
    const delay = (at[0] as number) - began
    assert.ok(delay >= 1_600 && delay < 1_700, `${delay}`)
    // Replacing a running job causes another run.
    await submit(ensemble, a, 3, replace)
    await submit(ensemble, a, 4, replace)
    assert.equal(await ensemble.until(first.result()), 4)
    assert.deepEqual(begun, [2, 4])
    const pause = (at[1] as number) - (at[0] as number)
    assert.ok(pause >= 2_000 && pause < 2_200, `${pause}`)
  })
})

describe('job ordering', () => {
  test('is round-robin between groups, and by priority, then FIFO, within a group', async (ensemble, [a]) => {
    for (const value of ['a1', 'a2', 'a3', 'a4']) await submit(ensemble, a, value, { group: 'a' })
    await submit(ensemble, a, 'a0', { group: 'a', priority: -1 })
    for (const value of ['b1', 'b2']) await submit(ensemble, a, value, { group: 'b' })
    await submit(ensemble, a, 'later', { delayMs: 10_000 })
    const { begun } = await recorder(ensemble, a, 10)
    await ensemble.advance(5_000)
    assert.deepEqual(begun, ['a0', 'b1', 'a1', 'b2', 'a2', 'a3', 'a4'])
    await ensemble.advance(6_000)
    assert.equal(begun.at(-1), 'later')
  })

  it('honours delays across worker changes and clock skew @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = leaderFirst(ensemble.coords)
    await submit(ensemble, a, 'soon', { delayMs: 60_000 })
    const submitted = ensemble.now
    const first = await recorder(ensemble, b, 10)
    await ensemble.advance(20_000)
    for (const coord of [a, b, c]) ensemble.jumpWallClock(coord, -3_600_000)
    await ensemble.advance(39_000)
    assert.deepEqual(first.begun, [])
    await ensemble.advance(2_000)
    assert.deepEqual(first.begun, ['soon'])
    assert.ok((first.at[0] as number) - submitted < 61_000)
    // The next worker's clock is ahead, which must not start the job early.
    await submit(ensemble, a, 'next', { delayMs: 60_000 })
    await ensemble.until(first.worker.close())
    ensemble.jumpWallClock(c, 3_600_000)
    const second = await recorder(ensemble, c, 10)
    await ensemble.advance(55_000)
    assert.deepEqual(second.begun, [])
    await ensemble.advance(10_000)
    assert.deepEqual(second.begun, ['next'])
  })
})

describe('job queue limit enforcement', () => {
  it('caps concurrency across all processes, both in total and per group @slow', async () => {
    await using ensemble = await open(3)
    const running = new Map<string, number>()
    const most = new Map<string, number>()
    const add = (group: string, change: 1 | -1): void => {
      running.set(group, (running.get(group) ?? 0) + change)
      most.set(group, Math.max(most.get(group) ?? 0, running.get(group) as number))
    }
    const work = async (group: unknown): Promise<void> => {
      for (const name of ['all', String(group)]) add(name, 1)
      await ensemble.sleep(300)
      for (const name of ['all', String(group)]) add(name, -1)
    }
    const limits = { capacity: 10, runningMax: 5, runningMaxPerGroup: 3 }
    for (const coord of ensemble.coords) await ensemble.until(coord.jobs('mails').work(work, limits))
    const jobs = await Promise.all(
      [...Array(24).keys()].map((index) => {
        const group = index % 4 === 0 ? 'b' : 'a'
        return submit(ensemble, ensemble.coords[0], group, { group })
      }),
    )
    await ensemble.until(Promise.all(jobs.map((job) => job.result())))
    assert.deepEqual([most.get('all'), most.get('a')], [5, 3])
  })

  test('rejects a submission when 100,000 jobs are waiting', async (ensemble) => {
    const host = ensemble.coords[0].recipeContext()
    const session = { level: 0, exists: () => Promise.resolve({ numChildren: 100_000 }) }
    const full = Object.create(withZooKeeperBackends(host), { session: { value: session } }) as typeof host
    await rejectsWith('COORD_QUOTA_EXCEEDED', new Jobs(full, 'mails').submit(1))
  })

  test('lets an accepted job run and store its result after the quota is exceeded', async (ensemble, [a]) => {
    const { begun } = await recorder(ensemble, a, 10)
    const job = await submit(ensemble, a, 1, { delayMs: 1_000 })
    await ensemble.until(a.setQuota('/jobs', { hardCount: 0 }))
    assert.equal(await ensemble.until(job.result()), 1)
    assert.deepEqual(begun, [1])
  })

  test('rejects submissions that would exceed a quota', async (ensemble, [a]) => {
    await submit(ensemble, a, 1)
    await ensemble.until(a.setQuota('/jobs', { hardCount: 10 }))
    const jobs = Array.from({ length: 20 }, (_, index) =>
      a.jobs('mails').submit(index, index % 2 === 0 ? {} : { id: `${index}`, idKeptMs: 1000 }),
    )
    const ended = await ensemble.until(Promise.allSettled(jobs))
    for (const one of ended) if (one.status === 'rejected') assert.equal(one.reason.code, 'COORD_QUOTA_EXCEEDED')
    assert.equal((await ensemble.until(a.getQuota('/jobs')))?.used.count, 10)
  })

  test('fails an attempt that exceeds its time limit, and aborts its signal', async (ensemble, [a]) => {
    let abortedRuns = 0
    const slow = async (_: unknown, { signal }: JobRun): Promise<void> => {
      await aborted(signal)
      abortedRuns += 1
    }
    const worker = await ensemble.until(a.jobs('mails').work(slow, { timeoutMs: 1_000, attempts: 2 }))
    const failures: string[] = []
    worker.on('failed', (error) => failures.push((error as { code: string }).code))
    const job = await submit(ensemble, a, 1)
    await assert.rejects(ensemble.until(job.result()), /longer than its limit of 1000 ms/)
    assert.deepEqual([abortedRuns, failures], [2, ['COORD_TIMEOUT', 'COORD_TIMEOUT']])
  })
})

describe('pausing a job queue @slow', () => {
  it('stops all processes from starting jobs until the queue is resumed', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = leaderFirst(ensemble.coords)
    const { begun } = await recorder(ensemble, b, 10)
    const job = await submit(ensemble, c, 1, { delayMs: 1_000 })
    await ensemble.advance(800)
    // The worker's member learns of the pause only after the job has become due.
    ensemble.delay(a, b, 400)
    await ensemble.until(c.jobs('mails').pause())
    await ensemble.advance(2_000)
    ensemble.heal()
    await ensemble.advance(70_000)
    assert.deepEqual(begun, [])
    assert.deepEqual(await ensemble.until(c.jobs('mails').counts()), { waiting: 1, running: 0, failed: 0 })
    await ensemble.until(c.jobs('mails').resume())
    assert.equal(await ensemble.until(job.result()), 1)
  })
})

describe('an invalid argument to a job queue', () => {
  test('is rejected immediately', async (ensemble) => {
    const jobs = ensemble.coords[0].jobs('mails')
    const wrong: readonly [SubmitJobOptions, typeof TypeError | typeof RangeError][] = [
      [{ replace: true }, TypeError],
      [{ idKeptMs: 5 }, TypeError],
      [{ id: 'a', replace: true, idKeptMs: 5 }, TypeError],
      [{ id: '' }, TypeError],
      [{ group: '' }, TypeError],
      [{ delay: 5 } as never, TypeError],
      [{ delayMs: -1 }, RangeError],
      [{ delayMs: -0.5 }, RangeError],
      [{ keptMs: Number.POSITIVE_INFINITY }, RangeError],
    ]
    for (const [options, error] of wrong) await assert.rejects(jobs.submit(1, options), error, JSON.stringify(options))
    for (const options of [{ attempts: 0 }, { runningMax: -1 }, { capacity: 0 }, { runningMaxPerGroup: 1.5 }])
      await assert.rejects(
        jobs.work(() => {}, options),
        RangeError,
        JSON.stringify(options),
      )
    await assert.rejects(jobs.work(undefined as never), TypeError)
    assert.throws(() => ensemble.coords[0].jobs(''), TypeError)
    assert.throws(() => ensemble.coords[0].jobs('a/b'), TypeError)
    assert.throws(() => jobs.job(''), TypeError)
  })
})

describe('a job schedule', () => {
  it('submits one job per occurrence, and the job runs even if the submitting process dies @slow', async () => {
    await using ensemble = await open(3)
    const [a, b, c] = ensemble.coords
    const schedules = ensemble.coords.map((coord) =>
      coord.jobs('mails').schedule('report', { everyMs: 60_000 }, 'sales'),
    )
    await ensemble.advance(65_000)
    const leader = schedules.findIndex(({ isLeader }) => isLeader)
    const [first] = await ensemble.until((schedules[leader] as (typeof schedules)[0]).history())
    assert.equal(first?.outcome, 'done')
    const died = ensemble.coords[leader] as Coord<unknown>
    ensemble.crash(died)
    const [next] = [a, b, c].filter((coord) => coord !== died) as [Coord<unknown>]
    const { begun } = await recorder(ensemble, next, 100)
    await ensemble.advance(20_000)
    assert.deepEqual(begun, ['sales'])
    await ensemble.advance(120_000)
    assert.deepEqual(begun, ['sales', 'sales', 'sales'])
  })

  it('coalesces missed occurrences into one job, and notifies listeners without logging a warning', async () => {
    await using ensemble = await open(2)
    const [a, b] = ensemble.coords
    const scheduleAll = (coord: Coord<unknown>, value: number) =>
      ['report', 'bill'].map((id) => coord.jobs('mails').schedule(id, '0 2 * * *', value, { timeZone: 'UTC' }))
    const schedules = scheduleAll(a, 1)
    await ensemble.advance(1_000)
    await ensemble.until(Promise.all(schedules.map((schedule) => schedule.close())))
    ensemble.jumpWallClock(a, 3 * 86_400_000)
    ensemble.jumpWallClock(b, 3 * 86_400_000)
    const { begun } = await recorder(ensemble, b, 100)
    const missed: number[] = []
    const warnings = await warningsDuring(async () => {
      scheduleAll(b, 2)[0]?.on('missed', (times) => missed.push(times.length))
      await ensemble.advance(20_000)
    })
    assert.deepEqual([begun, missed, warnings], [[2, 2], [3], []])
  })
})

/** Which worker gets the retry of a failed job, step or task. */
import assert from 'node:assert/strict'
import { avoidedMax, avoidedWith } from '../../../lib/core/jobs/records/run-record.ts'
import { type Coord, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import type { JobRun, Jobs, JobWorkOptions } from '../../../lib/recipes/jobs/jobs.ts'
import type { TaskRun, WorkersOptions } from '../../../lib/recipes/workers/workers.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { jobsWith } from './jobs-with.ts'

const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
const test = testWith(open, 'coords')
type Ensemble = Awaited<ReturnType<typeof open>>

const sorted = (workers: readonly number[]): number[] => workers.toSorted((a, b) => a - b)

const untilAborted = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve))

/** Notes the worker of each attempt, and fails the first `failures` attempts. */
function failing(failures: number): { readonly tried: number[]; readonly attempt: (worker: number) => void } {
  const tried: number[] = []
  return {
    tried,
    attempt(worker) {
      if (tried.push(worker) <= failures) throw new Error('no database')
    },
  }
}

/** Starts one worker for each queue. `fn` receives the worker's index. */
async function work(
  ensemble: Ensemble,
  queues: readonly Jobs<unknown>[],
  fn: (worker: number, run: JobRun, value: unknown) => unknown,
  options: JobWorkOptions = {},
): Promise<void> {
  for (const [index, jobs] of queues.entries())
    (await ensemble.until(jobs.work((value, run) => fn(index, run, value), options))).on('failed', () => {})
}

async function runOne(ensemble: Ensemble, jobs: Jobs<unknown>, value: unknown = 1): Promise<void> {
  const job = await ensemble.until(jobs.submit(value))
  await ensemble.until(job.result(), 600_000)
}

for (const [assigner, session] of Object.entries({ dispatcher: {}, 'elected master': { level: 0 } }))
  describe(`the retry of a job, assigned by the ${assigner}`, () => {
    const queuesOf = (coords: readonly Coord<unknown>[]) => coords.map((coord) => jobsWith(coord, session))

    test('reaches every worker before it returns to one @slow', async (ensemble, coords) => {
      const queues = queuesOf(coords)
      const { tried, attempt } = failing(5)
      await work(ensemble, queues, attempt, { capacity: 10 })
      await runOne(ensemble, queues[0] as Jobs<unknown>)
      assert.deepEqual(
        [sorted(tried.slice(0, 3)), sorted(tried.slice(3))],
        [
          [0, 1, 2],
          [0, 1, 2],
        ],
      )
    })

    test('avoids the worker after a long delay, and after a timeout @slow', async (ensemble, coords) => {
      const queues = queuesOf(coords)
      const tried: number[] = []
      const fn = async (worker: number, run: JobRun): Promise<void> => {
        run.retryInMs = 20_000
        if (tried.push(worker) === 1) throw new Error('no database')
        if (tried.length === 2) await untilAborted(run)
      }
      await work(ensemble, queues, fn, { timeoutMs: 100 })
      await runOne(ensemble, queues[0] as Jobs<unknown>)
      assert.deepEqual(sorted(tried), [0, 1, 2])
    })

    test('stays on its worker, without a further delay, if no other is free @slow', async (ensemble, coords) => {
      const queues = queuesOf(coords.slice(0, 2))
      const [jobs] = queues as [Jobs<unknown>]
      const { tried, attempt } = failing(2)
      await work(ensemble, queues, (worker, run, value) => (value === 'long' ? untilAborted(run) : attempt(worker)))
      await ensemble.until(jobs.submit('long'))
      await ensemble.advance(2000)
      const start = ensemble.now
      await runOne(ensemble, jobs)
      assert.deepEqual([tried.length, new Set(tried).size], [3, 1])
      assert.ok(ensemble.now - start < 3950, `the backoffs of up to 1.25 s and 2.5 s took ${ensemble.now - start} ms`)
    })
  })

describe('the retry of a protected job', () => {
  async function protect(coord: Coord<unknown>): Promise<Jobs<unknown>> {
    for (const parent of ['items', 'inbox', 'workers', 'ended', 'failed'])
      await coord.create(`/jobs/mails/${parent}`, undefined, { parents: true })
    await coord.addAuth('digest', 'service:password')
    return coord.jobs('mails', { acl: CREATOR_ALL_ACL })
  }

  test('returns to the only worker that may read it, and loses no attempt @slow', async (ensemble, [a, b, c]) => {
    const jobs = await ensemble.until(protect(a))
    const { tried, attempt } = failing(3)
    await work(ensemble, [jobs, b.jobs('mails'), c.jobs('mails')], attempt, { attempts: 4 })
    await runOne(ensemble, jobs)
    assert.deepEqual(tried, [0, 0, 0, 0])
  })

  test('is not offered to the other workers first if the job has an ACL of its own @slow', async (ensemble, coords) => {
    const queues = coords.map((coord) => coord.jobs('mails'))
    const retriedAt: number[] = []
    await ensemble.until(coords[0].addAuth('digest', 'service:password'))
    await work(ensemble, queues, (_, run) => {
      run.retryInMs = 100
      if (retriedAt.push(ensemble.now) <= 3) throw new Error('busy')
    })
    const job = await ensemble.until(coords[0].jobs('mails').submit(1, { id: 'x', delayMs: 1000 }))
    await ensemble.until(coords[0].setAcl('/jobs/mails/items/x', CREATOR_ALL_ACL))
    await ensemble.until(job.result())
    // The first retry may still try workers whose ids come first.
    assert.ok(Number(retriedAt.at(-1)) - Number(retriedAt[1]) < 500, retriedAt.join())
  })

  for (const isShared of [true, false])
    test(`${isShared ? 'moves if all workers share' : 'stays if each worker has its own'} identity in the recipe's acl @slow`, async (ensemble, coords) => {
      for (const [index, coord] of coords.entries())
        await ensemble.until(coord.addAuth('digest', `tenant-${isShared ? 0 : index}:password`))
      for (const folder of isShared ? [] : ['items', 'workers', 'inbox'])
        await ensemble.until(coords[0].create(`/jobs/mails/${folder}`, undefined, { parents: true }))
      const queues = coords.map((coord) => coord.jobs('mails', { acl: CREATOR_ALL_ACL }))
      const [workers, times]: [number[], number[]] = [[], []]
      await work(ensemble, queues, (worker, run) => {
        run.retryInMs = 100
        workers.push(worker)
        if (times.push(ensemble.now) <= 2) throw new Error('busy')
      })
      await runOne(ensemble, queues[0] as Jobs<unknown>)
      assert.equal(new Set(workers).size, isShared ? 3 : 1)
      assert.ok(Number(times[2]) - Number(times[1]) < 500, times.join())
    })

  const unlisted = [{ scheme: 'world', id: 'anyone', permissions: 'cdw' }] as const
  for (const [setting, folders] of Object.entries({
    "the tenant's submission creates the folder of the jobs": { workers: undefined, inbox: undefined },
    'tenants may not list the jobs': { workers: undefined, inbox: undefined, items: unlisted },
  }))
    test(`is not delayed if ${setting} @slow`, async (ensemble, coords) => {
      for (const [index, coord] of coords.entries()) await ensemble.until(coord.addAuth('digest', `tenant-${index}:pw`))
      await ensemble.until(coords[0].create('/jobs/mails', undefined, { parents: true }))
      for (const [folder, acl] of Object.entries(folders))
        await ensemble.until(coords[0].create(`/jobs/mails/${folder}`, undefined, { acl }))
      const queues = coords.map((coord) => coord.jobs('mails', { acl: CREATOR_ALL_ACL }))
      const times: number[] = []
      await work(ensemble, queues, (_, run) => {
        run.retryInMs = 100
        if (times.push(ensemble.now) <= 2) throw new Error('busy')
      })
      await runOne(ensemble, queues[0] as Jobs<unknown>)
      assert.ok(Number(times[2]) - Number(times[1]) < 500, times.join())
    })

  test('is not kept by a worker that may not read it, with the elected master @slow', async (ensemble, [a, b]) => {
    const jobs = jobsWith(a, { level: 0 })
    const { tried, attempt } = failing(1)
    await work(ensemble, [jobs], attempt)
    const job = await ensemble.until(jobs.submit(1, { id: 'x' }))
    while (tried.length === 0) await ensemble.advance(100)
    await ensemble.until(a.addAuth('digest', 'service:password'))
    await ensemble.until(a.setAcl('/jobs/mails/items/x', CREATOR_ALL_ACL))
    await work(ensemble, [jobsWith(b, { level: 0 })], () => assert.fail('this worker may not read the job'))
    await ensemble.until(job.result(), 5000)
    assert.deepEqual(tried, [0, 0])
  })
})

describe('the retry of a step', () => {
  test('reaches every worker, and the next step starts afresh @slow', async (ensemble, coords) => {
    const queues = coords.map((coord) => coord.jobs('mails'))
    const [first, second] = [failing(2), failing(2)]
    await work(ensemble, queues, async (worker, run) => {
      await run.step('first', () => first.attempt(worker))
      await run.step('second', () => second.attempt(worker))
    })
    await runOne(ensemble, queues[0] as Jobs<unknown>)
    assert.deepEqual(
      [sorted(first.tried), sorted(second.tried)],
      [
        [0, 1, 2],
        [0, 1, 2],
      ],
    )
  })

  test('reaches every worker without a backoff @slow', async (ensemble, coords) => {
    const queues = coords.map((coord) => coord.jobs('mails'))
    const { tried, attempt } = failing(2)
    await work(ensemble, queues, (worker, run) =>
      run.step('send', (step) => {
        step.retryInMs = 0
        attempt(worker)
      }),
    )
    await runOne(ensemble, queues[0] as Jobs<unknown>)
    assert.deepEqual(sorted(tried), [0, 1, 2])
  })

  test('reaches every worker beside a parallel step and a pending event @slow', async (ensemble, coords) => {
    const queues = coords.map((coord) => coord.jobs('mails'))
    const { tried, attempt } = failing(2)
    await work(ensemble, queues, async (worker, run) => {
      const steps = Promise.all([run.step('a', () => attempt(worker)), run.step('b', () => ensemble.sleep(100))])
      await Promise.race([steps, run.waitFor('cancel')])
    })
    await runOne(ensemble, queues[0] as Jobs<unknown>)
    assert.deepEqual(sorted(tried), [0, 1, 2])
  })
})

describe('the list of workers that a retry avoids', () => {
  it('names each worker once, and keeps the most recent workers', () => {
    assert.deepEqual(avoidedWith(['a', 'b'], 'a'), ['b', 'a'])
    const full = Array.from({ length: avoidedMax }, (_, index) => `${index}`)
    assert.deepEqual(avoidedWith(full, 'new'), [...full.slice(1), 'new'])
  })
})

describe('the retry of a task', () => {
  async function start(
    ensemble: Ensemble,
    options: WorkersOptions,
    fn: (worker: number, run: TaskRun, value: unknown) => unknown,
  ) {
    for (const [index, coord] of ensemble.coords.entries()) {
      const working = coord.workers('/w', options).work((value, run) => fn(index, run, value), { capacity: 10 })
      ;(await ensemble.until(working)).on('failed', () => {})
    }
    return (ensemble.coords[0] as Coord<unknown>).workers('/w', options)
  }

  for (const policy of ['balanced', 'capacity'] as const)
    test(`reaches every worker before it returns to one, with '${policy}' @slow`, async (ensemble) => {
      const { tried, attempt } = failing(5)
      const workers = await start(ensemble, { policy }, attempt)
      const task = await ensemble.until(workers.submit(1))
      assert.equal(await ensemble.until(task.finished()), 'done')
      assert.deepEqual([sorted(tried.slice(0, 3)), tried.slice(3)], [[0, 1, 2], tried.slice(0, 3)])
    })

  test('prefers a busier worker that has not failed it @slow', async (ensemble) => {
    const { tried, attempt } = failing(1)
    const workers = await start(ensemble, {}, (worker, run, value) =>
      value === 'long' ? untilAborted(run) : attempt(worker),
    )
    await ensemble.until(Promise.all([workers.submit('long'), workers.submit('long')]))
    await ensemble.until((await ensemble.until(workers.submit(1))).finished())
    assert.equal(new Set(tried).size, 2)
  })

  test("stays on its worker with 'sticky' @slow", async (ensemble) => {
    const { tried, attempt } = failing(3)
    const workers = await start(ensemble, { policy: 'sticky' }, attempt)
    await ensemble.until((await ensemble.until(workers.submit(1))).finished())
    assert.deepEqual([tried.length, new Set(tried).size], [4, 1])
  })

  test('moves a partition to another worker from its second failure in a row @slow', async (ensemble) => {
    const { tried, attempt } = failing(3)
    const workers = await start(ensemble, {}, (worker, run) => {
      attempt(worker)
      return untilAborted(run)
    })
    await ensemble.until(workers.partition({ a: 1 }))
    await ensemble.advance(5000)
    assert.deepEqual([tried[0], sorted(tried.slice(1))], [tried[1], [0, 1, 2]])
  })

  test('interrupts no healthy partition, and restores the balance with one move after a steady run @slow', async (ensemble) => {
    const { attempt } = failing(2)
    const started: string[] = []
    const workers = await start(ensemble, {}, (worker, run, value) => {
      started.push(String(value))
      if (value === 'a') attempt(worker)
      return untilAborted(run)
    })
    await ensemble.until(workers.partition({ a: 'a', b: 'b', c: 'c' }))
    await ensemble.advance(5000)
    assert.deepEqual(started.sort(), ['a', 'a', 'a', 'b', 'c'])
    await ensemble.advance(300_000)
    assert.equal(started.length, 6)
    assert.deepEqual(
      (await ensemble.until(workers.status())).workers.map(({ tasks }) => tasks),
      [1, 1, 1],
    )
  })
})

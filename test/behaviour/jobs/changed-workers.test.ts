/** A deploy changes the worker's `attempts` or a call while a job is unfinished. */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { advanceUntil } from '../../support/until.ts'
import { createTestEnsemble } from '../modes/mode.ts'

interface Tools {
  /** The number of calls of `fail` so far. */
  count: number
  /** Throws an error whose text differs in each call. */
  fail(text?: string): never
  /** Crashes the worker's process, which begins the deploy. */
  crash(): Promise<never>
  sleep(ms: number): Promise<void>
}

type Workflow = (run: JobRun, tools: Tools) => Promise<unknown>

/** Lowers `attempts` from 20 after a crash or four failures. Returns the job's outcome and the number of failures. */
async function deploy(workflow: Workflow, attempts: number): Promise<readonly unknown[]> {
  await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const trips = ensemble.coords[0].jobs('trips')
  const old = await ensemble.until(ensemble.join())
  let isCrashing = false
  const tools: Tools = {
    count: 0,
    sleep: (ms) => ensemble.sleep(ms),
    fail: (text = '') => {
      throw new Error(`request ${++tools.count} failed${text}`)
    },
    crash: () => {
      isCrashing = true
      return new Promise(() => {})
    },
  }
  const book = (_trip: unknown, run: JobRun): Promise<unknown> => workflow(run, tools)
  const worker = (await ensemble.until(old.jobs('trips').work(book))).on('failed', () => {})
  const job = await ensemble.until(trips.submit('Rome'))
  await advanceUntil(ensemble, () => isCrashing || tools.count >= 4, 'the job has failed')
  await ensemble.advance(500)
  if (isCrashing) ensemble.crash(old)
  else await ensemble.until(worker.close())
  const next = await ensemble.until(trips.work(book, { attempts }))
  next.on('failed', () => {})
  return [
    await ensemble.until(
      job.result().catch(({ code }) => code),
      120_000,
    ),
    tools.count,
  ]
}

describe('a worker with fewer attempts @slow', () => {
  const steps: Readonly<Record<string, readonly [failures: number, Workflow]>> = {
    throws: [4, (run, tools) => run.step('car', () => tools.fail())],
    'throws a long error': [4, (run, tools) => run.step('car', () => tools.fail('!'.repeat(2000)))],
    'failed before a parallel step succeeded': [
      4,
      (run, tools) =>
        Promise.all([
          run.step('car', () => tools.fail()),
          run.step('flight', () => (tools.count < 4 ? Promise.reject(new Error('no seat')) : tools.sleep(100))),
        ]),
    ],
    'follows a sleep': [4, (run, tools) => run.sleep('pause', 100).then(() => run.step('car', () => tools.fail()))],
    'is nested': [4, (run, tools) => run.step('trip', () => run.step('car', () => tools.fail()))],
    'has crashed': [3, (run, tools) => run.step('car', () => (tools.count < 3 ? tools.fail() : tools.crash()))],
    'was followed by a crash': [
      3,
      (run, tools) => (run.attempt === 4 ? tools.crash() : run.step('car', () => tools.fail())),
    ],
  }
  for (const [name, [failures, workflow]] of Object.entries(steps))
    for (const attempts of [1, failures])
      it(`lets the job catch a step that ${name}, with ${attempts} attempts`, async () => {
        const saga: Workflow = (run, tools) => workflow(run, tools).catch(({ code }) => run.step('undo', () => code))
        assert.deepEqual(await deploy(saga, attempts), ['COORD_STEP_FAILED', failures])
      })

  const losing = (run: JobRun): Promise<unknown> => run.step('avatar', () => Promise.reject(new Error('503')))
  const beginnings: Readonly<Record<string, (run: JobRun) => unknown>> = {
    'no step': () => {},
    'a recorded step': (run) => run.step('render', () => 'text'),
    'a step that has lost a race after as many failures': (run) =>
      Promise.race([losing(run), run.sleep('patience', 8000)]),
  }
  for (const [name, begin] of Object.entries(beginnings))
    it(`does not run an exhausted job with ${name}`, async () => {
      const workflow: Workflow = async (run, tools) => {
        await begin(run)
        run.retryInMs = 1000
        tools.fail()
      }
      assert.deepEqual(await deploy(workflow, 2), ['COORD_JOB_FAILED', 4])
    })

  for (const [winner, ms, failures] of [
    ['sleep', 500, 1],
    ['sleep', 8000, 4],
    ['step', 8000, 4],
  ] as const)
    it(`does not run an exhausted job whose ${failures} errors equal those of a step that lost to a ${winner}`, async () => {
      const workflow: Workflow = async (run, tools) => {
        await Promise.race([
          losing(run),
          winner === 'sleep' ? run.sleep('w', ms) : run.step('w', () => tools.sleep(ms)),
        ])
        // The deploy begins at a count of 4.
        tools.count += 4 / failures
        throw new Error('503')
      }
      assert.deepEqual(await deploy(workflow, 1), ['COORD_JOB_FAILED', 4])
    })
})

describe('a sleep that a deploy turns into a wait with a timeout', () => {
  it('gets the timeout of the wait, counted from the end of the sleep', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const orders = ensemble.coords[0].jobs('orders')
    const old = await ensemble.until(orders.work((_order, run) => run.sleep('pause', 10_000)))
    const job = await ensemble.until(orders.submit(1))
    await ensemble.advance(5000)
    await ensemble.until(old.close())
    await ensemble.until(
      orders.work(async (_order, run) => (await run.waitFor('pause', { timeoutMs: 10_000 })) ?? 'over'),
    )
    await ensemble.advance(14_000)
    assert.equal((await ensemble.until(job.status()))?.state, 'waiting')
    assert.equal(await ensemble.until(job.result(), 2000), 'over')
  })
})

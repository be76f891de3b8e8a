/** What a firing of `jobs.schedule` does with the job of the previous firing. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { setWarningHandler } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { jobsWith } from '../jobs/jobs-with.ts'

const open = () => createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
const test = testWith(open, 'coords')
type Ensemble = Awaited<ReturnType<typeof open>>
type Middle = (run: JobRun, ensemble: Ensemble) => Promise<unknown>

/** Fires a workflow every 10 s, and counts how often it has passed its first and its last step. */
async function start(ensemble: Ensemble, middle: Middle) {
  const [coord] = ensemble.coords
  const counts = { begun: 0, ended: 0 }
  const work = () =>
    coord.jobs('reports').work(async (_, run) => {
      await run.step('begin', () => ++counts.begun)
      await middle(run, ensemble)
      await run.step('end', () => ++counts.ended)
    })
  await ensemble.until(coord.jobs('children').work(() => ensemble.sleep(25_000)))
  const worker = await ensemble.until(work())
  return { counts, work, worker, schedule: coord.jobs('reports').schedule('sales', { everyMs: 10_000 }, 1) }
}

/** The failures of each step, by its key. */
const failures = new Map<string, number>()

function failing(times: number, name = 'flaky', retryInMs?: number): (run: JobRun) => Promise<unknown> {
  return (run) =>
    run.step(name, (step) => {
      step.retryInMs = retryInMs
      failures.set(step.key, (failures.get(step.key) ?? 0) + 1)
      assert.ok((failures.get(step.key) as number) > times, 'status 503')
    })
}

describe('a firing of a repeating job @slow', () => {
  const warnings: string[] = []
  beforeEach(() => setWarningHandler(({ message }) => void warnings.push(message)))
  afterEach(() => {
    warnings.length = 0
    failures.clear()
    setWarningHandler(undefined)
  })

  const progressing: Record<string, Middle> = {
    sleeps: (run) => run.sleep('indexing', 25_000),
    'runs a long step': (run, ensemble) => run.step('export', () => ensemble.sleep(25_000)),
    'waits with a timeout': (run) => run.waitFor('approval', { timeoutMs: 25_000 }),
    'waits for a child': (run, ensemble) => run.child('part', ensemble.coords[0].jobs('children'), 1),
    'fails four times': failing(4),
    'fails once in each of many steps': async (run) => {
      for (let page = 0; page < 12; page += 1) await failing(1, `page-${page}`)(run)
    },
    'sleeps after it has recovered from six failures': async (run) => {
      await failing(6, 'flaky', 100)(run)
      await run.sleep('indexing', 25_000)
    },
  }
  for (const [activity, middle] of Object.entries(progressing))
    test(`waits for a workflow that ${activity}`, async (ensemble) => {
      const { counts } = await start(ensemble, middle)
      await ensemble.advance(100_000)
      assert.ok(counts.ended >= 3 && counts.begun - counts.ended <= 1, JSON.stringify(counts))
    })

  const stuck: Record<string, Middle> = {
    'waits without a timeout': (run) => run.waitFor('approval'),
    'keeps failing': failing(Number.POSITIVE_INFINITY),
    'has a long backoff': (run) =>
      run.step('download', (step) => {
        step.retryInMs = 3_600_000
        assert.fail('status 429')
      }),
  }
  for (const [activity, middle] of Object.entries(stuck))
    test(`replaces a workflow that ${activity}`, async (ensemble) => {
      const { counts } = await start(ensemble, middle)
      await ensemble.advance(100_000)
      assert.ok(counts.begun >= 4 && counts.ended === 0, JSON.stringify(counts))
    })

  test('waits for a workflow that a deploy has interrupted', async (ensemble) => {
    const { counts, worker, work } = await start(ensemble, (run) =>
      run.step('export', ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted())),
    )
    await ensemble.advance(15_000)
    await ensemble.until(worker.close(), 60_000)
    await ensemble.advance(30_000)
    await ensemble.until(work())
    await ensemble.advance(30_000)
    assert.deepEqual(counts, { begun: 1, ended: 0 })
  })

  test('reports the firings that a workflow holds up, and can be closed meanwhile', async (ensemble) => {
    const { counts, schedule } = await start(ensemble, (run) => run.sleep('indexing', 3_600_000))
    const missed: Date[] = []
    schedule.on('missed', (times) => missed.push(...times))
    await ensemble.advance(60_000)
    await ensemble.until(schedule.close(), 1000)
    assert.ok(missed.length >= 3, `${missed.length} missed firings`)
    assert.deepEqual([counts, warnings], [{ begun: 1, ended: 0 }, []])
  })

  for (const ending of ['returns', 'throws', 'crashes'])
    it(`continues with an elected master, as on ZooKeeper, after a long job that ${ending}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
      const [first, second] = [jobsWith(ensemble.coords[0], { level: 0 }), jobsWith(ensemble.coords[1], { level: 0 })]
      const starts: number[] = []
      const report = async (_: unknown, run: JobRun): Promise<void> => {
        if (starts.push(ensemble.now) > 1) return
        run.retryInMs = 3_600_000
        await ensemble.sleep(25_000)
        assert.notEqual(ending, 'throws')
      }
      await ensemble.until(first.work(report))
      second.schedule('sales', { everyMs: 10_000 }, 1)
      await ensemble.advance(15_000)
      await ensemble.until(second.work(report))
      if (ending === 'crashes') ensemble.crash(ensemble.coords[0])
      else await ensemble.advance(10_000).then(() => assert.equal(starts.length, 1))
      await ensemble.advance(60_000)
      assert.ok(starts.length >= 5 && starts.length <= 9, `${starts.length} runs`)
    })
})

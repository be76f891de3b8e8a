/** What a firing of `jobs.schedule` does with the job of the previous firing. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { setWarningHandler } from '../../../../lib/index.ts'
import type { JobRun } from '../../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'
import { testWith } from '../../../support/with-fixture.ts'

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

function failing(times: number): Middle {
  const failures = new Map<string, number>()
  return (run) =>
    run.step('flaky', ({ key }) => {
      failures.set(key, (failures.get(key) ?? 0) + 1)
      assert.ok((failures.get(key) as number) > times, 'status 503')
    })
}

describe('a firing of a repeating job @slow', () => {
  const warnings: string[] = []
  beforeEach(() => setWarningHandler(({ message }) => void warnings.push(message)))
  afterEach(() => {
    warnings.length = 0
    setWarningHandler(undefined)
  })

  const progressing: Record<string, Middle> = {
    sleeps: (run) => run.sleep('indexing', 25_000),
    'runs a long step': (run, ensemble) => run.step('export', () => ensemble.sleep(25_000)),
    'waits with a timeout': (run) => run.waitFor('approval', { timeoutMs: 25_000 }),
    'waits for a child': (run, ensemble) => run.child('part', ensemble.coords[0].jobs('children'), 1),
    'fails four times': failing(4),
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
})

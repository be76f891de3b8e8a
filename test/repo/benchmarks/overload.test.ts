/** Every row of the overload table keeps serving in a surge, and recovers from it. */
import assert from 'node:assert/strict'
import { capacityOf, hasRecovered, type Load, measure, shareMin } from '../../../benchmarks/overload/measure.ts'
import type { Scenario } from '../../../benchmarks/overload/scenario.ts'
import { scenarios } from '../../../benchmarks/overload/scenarios.ts'

/** The whole table takes minutes, so each row gets one of these loads. */
const loads: readonly Load[] = [
  { times: 50, processes: 3, limit: 'signal', span: 4 },
  { times: 10, processes: 3, limit: 'timeout', span: 4 },
]

describe('under overload', () => {
  for (const [name, scenario] of Object.entries(scenarios))
    it(`${name} serves most of its capacity, and is as quick as before afterwards @slow`, async () => {
      const capacity = await capacityOf(scenario, 4)
      // Rows with a high capacity get the lighter load, because each call takes time to simulate.
      const load = loads[capacity < 50 ? 0 : 1] as Load
      const outcome = await measure(scenario, capacity, load)
      assert.ok(outcome.share >= shareMin && hasRecovered(outcome), JSON.stringify({ capacity, load, outcome }))
    })

  it('a semaphore with long limits serves most of its capacity, although its hand-overs are slow @slow', async () => {
    const { prepare } = scenarios['semaphore'] as Scenario
    const scenario: Scenario = {
      input: 'holds of 400 ms, syncs of 80 ms',
      prepare: (scene) => prepare({ ...scene, sleep: (ms) => scene.sleep(10 * ms) }),
      limitMs: 2000,
      fleet: { syncMs: 80 },
    }
    const load = { times: 10, processes: 3, limit: 'timeout', span: 5 } as const
    const { share } = await measure(scenario, await capacityOf(scenario, 2), load)
    assert.ok(share >= shareMin, `${share}`)
  })
})

/** Every row of the overload table keeps serving in a surge, and recovers from it. */
import assert from 'node:assert/strict'
import { capacityOf, hasRecovered, type Load, measure, shareMin } from '../../../benchmarks/overload/measure.ts'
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
})

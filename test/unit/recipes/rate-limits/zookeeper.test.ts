/** The rate limit that is built from znodes, because ZooKeeper's servers cannot decide permits. */
import assert from 'node:assert/strict'
import { ZooKeeperRateLimit } from '../../../../lib/recipes/rate-limits/zookeeper/rate-limit.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'
import { rateLimitCases } from '../rate-limit-cases.ts'

describe("the rate limit for ZooKeeper's servers", () => {
  rateLimitCases((coord, name, options) => new ZooKeeperRateLimit(coord.recipeContext(), name, options))

  for (const order of ['shorter period first', 'longer period first'])
    it(`enforces two limits that share a name but differ in period (${order})`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const context = ensemble.coords[0].recipeContext()
      const burst = new ZooKeeperRateLimit(context, 'api', { limit: 1, perMs: 1000 })
      const hourly = new ZooKeeperRateLimit(context, 'api', { limit: 5, perMs: 3_600_000 })
      const [first, second] = order === 'shorter period first' ? [burst, hourly] : [hourly, burst]
      let passed = 0
      for (let attempt = 0; attempt < 12; attempt += 1) {
        if ((await ensemble.until(first.tryTake('ann'))) && (await ensemble.until(second.tryTake('ann')))) passed += 1
        // Longer than the node of the shorter period alone would live.
        await ensemble.advance(80_000)
      }
      assert.equal(passed, 5)
      await ensemble.until(burst.take('ann'))
      assert.equal(await ensemble.until(burst.tryTake('ann')), false)
      await ensemble.until(burst.giveBack('ann'))
      assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 0)
      await ensemble.until(hourly.giveBack('ann'))
      assert.equal((await ensemble.until(hourly.status('ann'))).remaining, 1)
    })
})

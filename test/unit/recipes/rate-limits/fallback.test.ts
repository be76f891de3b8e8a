/** The znode-based fallback for ensembles whose state machine cannot decide rate limits. */
import assert from 'node:assert/strict'
import { ZooKeeperRateLimit } from '../../../../lib/recipes/rate-limits/zookeeper/rate-limit.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'
import { warningsDuring } from '../../../support/uncaught.ts'
import { rateLimitCases, singlePeriodCases } from '../rate-limit-cases.ts'

describe('the znode-based fallback rate limit', () => {
  rateLimitCases((coord, name, options) => new ZooKeeperRateLimit(coord.recipeContext(), name, options))
  singlePeriodCases((coord, name, options) => new ZooKeeperRateLimit(coord.recipeContext(), name, options))

  it('warns once if the same name is used with two different periods', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const warnings = await warningsDuring(async () => {
      for (const perMs of [60_000, 1000, 60_000, 1000]) {
        const limit = new ZooKeeperRateLimit(ensemble.coords[0].recipeContext(), 'shared', { limit: 9, perMs })
        await ensemble.until(limit.take())
        await ensemble.advance(2000)
      }
    })
    assert.equal(warnings.filter(({ message }) => message.includes('/limits/shared')).length, 1)
  })
})

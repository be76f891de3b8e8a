/** A leader that leaves does not wait for a successor whose machine has just failed. */
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'

describe('a leader that leaves just after a follower has died @slow', () => {
  for (const syncLimitMs of [2000, 4000, 10_000])
    for (const dead of [1, 2])
      it(`hands over to the other follower, with syncLimitMs ${syncLimitMs} and follower ${dead}`, async () => {
        for (let phaseMs = 0; phaseMs < 500; phaseMs += 125) {
          const timing = { pingIntervalMs: 500, syncLimitMs }
          await using ensemble = await createTestEnsemble({
            size: 3,
            seed: 1,
            durable: true,
            networkDelayMs: 2,
            timing,
          })
          const coords = leaderFirst(ensemble.coords)
          await ensemble.advance(1000 + phaseMs)
          ensemble.crash(coords[dead] as never, { silently: true })
          await ensemble.until(coords[0].leave())
          await ensemble.advance(30_000)
          await ensemble.until((coords[3 - dead] as (typeof coords)[0]).create('/order'))
        }
      })
})

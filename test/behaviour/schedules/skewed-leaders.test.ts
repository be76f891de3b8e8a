import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const minute = 60_000
const skewMs = 12 * minute

describe("a schedule whose leader's clock is ahead @slow", () => {
  for (const how of ['returns after another leader', 'has its clock set back and forth'] as const)
    it(`neither skips nor repeats an occurrence if the skewed leader ${how}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 2 })
      const [ahead, right] = ensemble.coords
      const fired: number[] = []
      const start = (coord: Coord) =>
        coord
          .schedule('report', { everyMs: minute }, ({ scheduledAt }) => void fired.push(scheduledAt.getTime() / minute))
          .on('missed', () => {})
      ensemble.jumpWallClock(ahead, skewMs)
      start(ahead)
      await ensemble.advance(2 * minute)
      if (how === 'returns after another leader') start(right)
      const firstAhead = Math.min(...fired)
      for (const [index, coord] of [ahead, right, ahead].entries()) {
        if (how === 'returns after another leader') ensemble.expireSession(coord)
        else ensemble.jumpWallClock(ahead, index === 1 ? skewMs : -skewMs)
        await ensemble.advance(3 * minute + 5000)
      }
      await ensemble.advance(skewMs)
      const expected = Array.from({ length: Math.max(...fired) - firstAhead + 1 }, (_, index) => firstAhead + index)
      assert.deepEqual(
        fired.filter((at) => at >= firstAhead).sort((a, b) => a - b),
        expected,
      )
    })
})

import assert from 'node:assert/strict'
import type { DoubleBarrier } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { lateFollower } from '../recipes/late-follower.ts'

describe('a double barrier on a lagging member', () => {
  for (const hasSeenRound of [true, false])
    it(`does not admit a newcomer to a round whose participants have expired (round seen: ${hasSeenRound}) @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
      const [late, other] = await lateFollower(ensemble)
      await ensemble.until(Promise.all([1, 2].map(() => other.doubleBarrier('/start', 2).enter())))
      if (hasSeenRound) await ensemble.advance(1000)
      ensemble.expireSession(other)
      await ensemble.advance(50)
      assert.equal((await ensemble.until(late.exists('/start/round')))?.numChildren, hasSeenRound ? 2 : undefined)
      let isInside = false
      const entering = late
        .doubleBarrier('/start', 2)
        .enter()
        .then(() => (isInside = true))
      await ensemble.advance(8000)
      assert.equal(isInside, false)
      await ensemble.until(Promise.all([entering, late.doubleBarrier('/start', 2).enter()]))
    })
})

describe('a repeated leave() of a double barrier', () => {
  it('waits again after a timeout, and no longer after the round or close()', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const parts = [1, 2, 3].map(() => ensemble.coords[0].doubleBarrier('/migration', 3))
    const [fast, closed, slow] = parts as [DoubleBarrier, DoubleBarrier, DoubleBarrier]
    await ensemble.until(Promise.all(parts.map((part) => part.enter())))
    for (const part of [fast, fast, closed])
      await assert.rejects(ensemble.until(part.leave({ timeoutMs: 1000 })), { code: 'COORD_TIMEOUT' })
    await ensemble.until(closed.close().then(() => closed.leave({ timeoutMs: 1000 })))
    await ensemble.until(Promise.all([fast.leave(), slow.leave()]))
    await ensemble.until(fast.leave({ timeoutMs: 1000 }))
  })
})

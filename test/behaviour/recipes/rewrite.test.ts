/** A node is deleted and recreated between a recipe's read and its write, so that the new node has the same version. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'
import { lateFollower } from './late-follower.ts'

describe('a configuration cache on a lagging member', () => {
  for (const action of ['widens', 'completes'])
    it(`${action} the current rollout, not the cancelled rollout that it still has cached`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
      const [late, other] = await lateFollower(ensemble)
      await using behind = await ensemble.until(late.cache('/limit', { default: 'old' }))
      await using cache = await ensemble.until(other.cache('/limit', { default: 'old' }))
      await ensemble.until(behind.set('old'))
      await ensemble.until(behind.rollOut('cancelled', { percent: 0 }))
      await ensemble.until(cache.cancelRollOut())
      await ensemble.until(cache.rollOut('new', { percent: 0 }))
      await ensemble.until<unknown>(
        action === 'widens' ? behind.widenRollOut({ percent: 100 }) : behind.completeRollOut(),
      )
      await ensemble.advance(1_000)
      assert.equal(cache.value, 'new')
    })
})

describe('a tree cache on a lagging member, after a key was removed and republished', () => {
  it("saves the key's latest value in the revision history, not its stale cached value", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [late, other] = await lateFollower(ensemble)
    await using behind = await ensemble.until(late.treeCache('/config'))
    await using cache = await ensemble.until(other.treeCache('/config'))
    await ensemble.until(behind.publish({ pool: 'removed' }))
    await ensemble.until(cache.publish({ pool: undefined }))
    const revision = await ensemble.until(cache.publish({ pool: 'new' }))
    await ensemble.until(behind.publish({ pool: 'late' }))
    await ensemble.until(cache.rollback(revision))
    assert.equal(cache.get('pool'), 'new')
  })
})

/** Follows the advice in docs/reference/errors.md for a write that rejects with COORD_CONNECTION_LOSS. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

const connectionLoss = { code: 'COORD_CONNECTION_LOSS' }

async function wasCreated(ensemble: Pick<TestEnsemble, 'sleep'>, coord: Coord): Promise<boolean> {
  while (coord.state !== 'connected') await ensemble.sleep(10)
  await coord.sync()
  return (await coord.exists('/order')) !== undefined
}

describe('a read after connected and sync()', () => {
  for (const role of ['leader', 'follower']) {
    it(`sees a ${role}'s timed-out write that a plain read misses`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, durable: true, seed: 1, requestTimeoutMs: 1000 })
      const coord = ensemble.coords.find(({ member }) => member.role === role) ?? assert.fail(role)
      for (const member of ensemble.coords) ensemble.slowDisk(member, 1500)
      await assert.rejects(ensemble.until(coord.create('/order')), connectionLoss)
      assert.equal(await ensemble.until(coord.exists('/order')), undefined)
      assert.equal(await ensemble.until(wasCreated(ensemble, coord)), true)
    })

    it(`gives the final outcome of a ${role}'s write whose session was lost`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, durable: true, seed: 1 })
      const coord = ensemble.coords.find(({ member }) => member.role === role) ?? assert.fail(role)
      const [a, b, c] = ensemble.coords
      ensemble.partition([a], [b], [c])
      await assert.rejects(ensemble.until(coord.create('/order')), connectionLoss)
      assert.equal(coord.state, 'lost')
      ensemble.heal()
      const outcome = await ensemble.until(wasCreated(ensemble, coord))
      await ensemble.advance(20_000)
      assert.equal((await coord.exists('/order')) !== undefined, outcome)
    })
  }
})

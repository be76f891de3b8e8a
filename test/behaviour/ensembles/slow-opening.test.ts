/** A session's first lease counts from its request, so a slow opening leaves little time for the first heartbeat. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'

describe('a session with a timeout of 1500 ms', () => {
  for (const stallMs of [400, 900, 1100, 1300, 1450, 1550])
    it(`keeps its nodes if a stall delays its opening by ${stallMs} ms`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 1 })
      const [leader, follower] = leaderFirst(ensemble.coords)
      await ensemble.until(follower.sync())
      ensemble.pause(leader, stallMs)
      const session = await ensemble.until(follower.openSession({ timeoutMs: 1500 }))
      await ensemble.until(session.create('/node', undefined, { mode: 'ephemeral' }))
      await ensemble.advance(5000)
      assert.equal(session.state, 'connected')
      assert.notEqual(await ensemble.until(leader.exists('/node')), undefined)
    })
})

describe('a session whose own member stalls for most of its timeout while it opens', () => {
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8])
    it(`survives with two round trips left, on seed ${seed}`, async () => {
      await using ensemble = await createTestEnsemble({ seed, durable: true, networkDelayMs: 55, syncMs: 3 })
      const [, follower] = leaderFirst(ensemble.coords)
      await ensemble.advance(seed * 173)
      const opening = follower.openSession({ timeoutMs: 2000 })
      await ensemble.advance(0)
      ensemble.pause(follower, 1800)
      const session = await ensemble.until(opening)
      await ensemble.advance(4000)
      assert.equal(session.state, 'connected')
    })
})

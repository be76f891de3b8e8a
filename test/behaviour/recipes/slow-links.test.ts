/** Locks at members that receive the ensemble's commits late. */
import assert from 'node:assert/strict'
import { lock as lockOf } from '../../../lib/recipes/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { observed } from './fixture.ts'

describe('a lock on a member with high network latency', () => {
  // The session is never renewed. With the longer timeout, the lock is already held when the first heartbeat is sent.
  for (const timeoutMs of [4500, 6000])
    it(`never has two holders when a session with a ${timeoutMs} ms timeout is slow to open`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 3 })
      const [leader, far, near] = leaderFirst(ensemble.coords)
      await ensemble.until(leader.create('/l'))
      for (const one of [leader, near]) ensemble.delay(one, far, { min: 700, max: 700 })
      const session = await ensemble.until(far.openSession({ timeoutMs }))
      const first = await ensemble.until(lockOf(session, '/l'))
      ensemble.partition([far], [leader, near])
      assert.ok(first.held)
      const second = observed(leader.lock('/l'))
      for (let ms = 0; ms < 15_000; ms += 20) {
        await ensemble.advance(20)
        assert.ok(!(first.held && second.value?.held === true), `two holders, ${ms} ms after the cut`)
      }
      assert.ok(second.value?.held)
    })

  it('is acquired by a waiter that learns of the release only from a snapshot @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 5, sessionTimeoutMs: 60_000 })
    const [leader, far, near] = leaderFirst(ensemble.coords)
    await ensemble.until(leader.create('/w', new Uint8Array(1)))
    await ensemble.advance(100)
    const events: string[] = []
    await ensemble.until(far.getData('/w', { watch: ({ type }) => events.push(`data: ${type}`) }))
    await ensemble.until(far.exists('/w', { watch: ({ type }) => events.push(`exists: ${type}`) }))
    const held = await ensemble.until(leader.lock('/l'))
    const waiting = observed(far.lock('/l'))
    await ensemble.advance(500)
    ensemble.partition([far], [leader, near])
    await ensemble.advance(5000)
    await ensemble.until(held.release())
    await ensemble.until(leader.delete('/w'))
    // Write more than the log retains for lagging members.
    await ensemble.until(leader.create('/large', new Uint8Array(1)))
    for (let index = 0; index < 300; index += 1) await ensemble.until(leader.setData('/large', new Uint8Array(60_000)))
    ensemble.heal()
    await ensemble.advance(30_000)
    assert.deepEqual(events.sort(), ['data: deleted', 'exists: deleted'])
    assert.ok(waiting.isDone)
  })
})

/** Crash detection between processes on the same host: which sessions end before their timeout, and when. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'

const common = { size: 3, valueEncoding: 'utf8', sharesHost: true } as const

describe('detection of a crashed process by other processes on the same machine @slow', () => {
  for (const [crashDelayMs, from, to] of [
    [undefined, 1000, 1200],
    [0, 0, 100],
    [3000, 3000, 3200],
  ] as const) {
    it(`releases the crashed process's lock after crashDelayMs (${crashDelayMs ?? 'default'}), whether it was the leader or a follower`, async () => {
      for (const isLeader of [false, true]) {
        await using ensemble = await createTestEnsemble({ ...common, seed: 11, crashDelayMs })
        const [leader, one, other] = leaderFirst(ensemble.coords)
        const holder = isLeader ? leader : one
        await ensemble.until(holder.lock('/ledger'))
        const next = other.lock('/ledger')
        await ensemble.advance(5000)
        const killedAt = ensemble.now
        ensemble.crash(holder)
        assert.equal((await ensemble.until(next)).held, true)
        const tookMs = ensemble.now - killedAt
        // If the leader crashed, allow extra time for the election.
        assert.ok(tookMs >= from && tookMs <= (isLeader ? Math.max(to, 1500) : to), `${tookMs} ms`)
      }
    })
  }

  it('falls back to the session timeout when the crashed process ran on another machine', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 12, sharesHost: false })
    const [, holder, other] = leaderFirst(ensemble.coords)
    await ensemble.until(holder.lock('/ledger'))
    const killedAt = ensemble.now
    ensemble.crash(holder)
    await ensemble.until(other.lock('/ledger'))
    assert.ok(ensemble.now - killedAt > 6000)
  })

  it('does not treat a stalled process as crashed', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 13 })
    const [, holder] = leaderFirst(ensemble.coords)
    const lock = await ensemble.until(holder.lock('/ledger'))
    ensemble.pause(holder, 4000)
    await ensemble.advance(5000)
    assert.equal(lock.held, true)
  })

  it('does not end a session that another process has taken over', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 14 })
    const [, holder, other] = leaderFirst(ensemble.coords)
    await ensemble.until(holder.create('/mine', '', { mode: 'ephemeral' }))
    const { id, password } = holder.session
    ensemble.crash(holder)
    await ensemble.advance(500)
    const taken = await ensemble.until(other.openSession({ attach: { id, password } }))
    await ensemble.advance(20_000)
    assert.equal(taken.state, 'connected')
    assert.ok(await ensemble.until(other.exists('/mine')))
  })

  it('does not end an openSession() session early, because another process may still resume it', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 15 })
    const [, owner, other] = leaderFirst(ensemble.coords)
    const session = await ensemble.until(owner.openSession({ timeoutMs: 8000 }))
    await ensemble.until(session.create('/mine', '', { mode: 'ephemeral' }))
    ensemble.crash(owner)
    await ensemble.advance(5000)
    assert.ok(await ensemble.until(other.exists('/mine')))
    await ensemble.advance(8000)
    assert.equal(await ensemble.until(other.exists('/mine')), undefined)
  })

  it('resends the crash report until a leader receives it', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 16, sessionTimeoutMs: 60_000 })
    const [leader, holder, other] = leaderFirst(ensemble.coords)
    await ensemble.until(holder.lock('/ledger'))
    ensemble.partition([leader], [other])
    ensemble.crash(holder)
    await ensemble.advance(15_000)
    ensemble.heal()
    const healedAt = ensemble.now
    await ensemble.until(other.lock('/ledger'))
    assert.ok(ensemble.now - healedAt < 5000, `${ensemble.now - healedAt} ms`)
  })

  it('lets a restarted process recreate its ephemeral nodes immediately', async () => {
    await using ensemble = await createTestEnsemble({ ...common, seed: 17, sessionTimeoutMs: 60_000 })
    const [, holder] = leaderFirst(ensemble.coords)
    await ensemble.until(holder.create('/here', '', { mode: 'ephemeral' }))
    const again = await ensemble.restart(holder)
    assert.equal(await ensemble.until(again.create('/here', '', { mode: 'ephemeral' })), '/here')
  })
})

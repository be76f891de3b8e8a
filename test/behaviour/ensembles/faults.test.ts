/**
 * Checks that each fault that a test ensemble can inject has its documented effect, and that the library survives it.
 */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { followerOf, leaderFirst, warningsOf } from '../../support/coords.ts'

function observe(coord: Coord<string>): { readonly warnings: string[]; readonly states: string[] } {
  const states: string[] = []
  coord.on('state', (next) => states.push(next))
  return { warnings: warningsOf(coord), states }
}

describe('an ensemble under injected faults @slow', () => {
  it("commits writes more slowly while the leader's outgoing messages are delayed, and recovers when the network heals", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 3, valueEncoding: 'utf8' })
    const [leader, ...others] = leaderFirst(ensemble.coords)
    for (const other of others) ensemble.delay(leader, other, { min: 300, max: 300 })
    const begun = ensemble.now
    await ensemble.until(leader.create('/slow'))
    assert.ok(ensemble.now - begun >= 300, `${ensemble.now - begun} ms`)
    ensemble.heal()
    await ensemble.advance(1_000)
    const healed = ensemble.now
    await ensemble.until(leader.create('/fast'))
    assert.equal(ensemble.now, healed)
  })

  it("elects a new leader when the leader's machine disappears without closing its connections", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 4, valueEncoding: 'utf8' })
    const [leader, other] = leaderFirst(ensemble.coords)
    const begun = ensemble.now
    ensemble.crash(leader, { silently: true })
    await ensemble.advance(1_000)
    assert.equal(other.state, 'connected', 'nobody has said anything yet')
    await ensemble.advance(9_000)
    assert.notEqual(other.member.leader?.name, leader.member.name)
    await ensemble.until(other.create('/after'))
    assert.ok(ensemble.now - begun >= 1_500)
    const back = await ensemble.restart(leader)
    await ensemble.until(back.sync())
    assert.ok(await back.exists('/after'))
  })

  it('transfers leadership to a fully connected voter, so a follower cut off from the leader keeps its session', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 6, valueEncoding: 'utf8' })
    const [leader, cut, between] = leaderFirst(ensemble.coords)
    await ensemble.until(cut.create('/mine', undefined, { mode: 'ephemeral' }))
    ensemble.partition([cut], [leader])
    await ensemble.advance(60_000)
    assert.equal(between.member.role, 'leader')
    for (const coord of ensemble.coords) assert.ok(await ensemble.until(coord.exists('/mine')))
    await ensemble.until(cut.setData('/mine', 'still here'))
  })

  it('replaces a half-open connection', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 5, valueEncoding: 'utf8' })
    const [leader, follower] = leaderFirst(ensemble.coords)
    ensemble.reset(leader, follower, { unnoticed: true })
    ensemble.reset(follower, leader, { unnoticed: true })
    await ensemble.advance(5_000)
    await ensemble.until(leader.create('/there'))
    await ensemble.until(follower.sync())
    assert.ok(await follower.exists('/there'))
  })

  for (const error of ['written', 'lost'] as const) {
    it(`reopens a store after a failed fsync (${error}) and keeps the member's session`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 6, durable: true, valueEncoding: 'utf8' })
      const [leader, follower] = leaderFirst(ensemble.coords)
      const { id } = follower.member
      await ensemble.until(follower.create('/mine', undefined, { mode: 'ephemeral' }))
      const { warnings, states } = observe(follower)
      ensemble.failNextCommit(follower, error)
      await ensemble.until(leader.create('/kept'))
      await ensemble.advance(3_000)
      assert.deepEqual(states, ['suspended', 'connected'])
      assert.match(warnings.join(), /sync failed/)
      await ensemble.until(follower.sync())
      assert.ok(await follower.exists('/kept'))
      assert.ok(await follower.exists('/mine'))
      assert.equal(follower.member.id, id)
      assert.equal(follower.member.role, 'follower')
    })
  }

  it('makes the leader step down and rejoin as a follower after its fsync fails', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 9, durable: true, valueEncoding: 'utf8' })
    const [leader, follower] = leaderFirst(ensemble.coords)
    ensemble.failNextCommit(leader)
    await ensemble.until(follower.create('/kept'))
    await ensemble.advance(3_000)
    assert.equal(leader.state, 'connected')
    await ensemble.until(leader.sync())
    assert.ok(await leader.exists('/kept'))
  })

  it('LG7: suspends a member while its disk is full and resumes it when there is space', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7, durable: true, valueEncoding: 'utf8' })
    const [leader, follower] = leaderFirst(ensemble.coords)
    const { states } = observe(follower)
    ensemble.fillDisk(follower)
    await ensemble.until(leader.create('/kept'))
    await ensemble.advance(6_000)
    assert.deepEqual(states, ['suspended'])
    ensemble.fillDisk(follower, false)
    await ensemble.advance(6_000)
    assert.deepEqual(states, ['suspended', 'connected'])
    await ensemble.until(follower.sync())
    assert.ok(await follower.exists('/kept'))
  })

  it('backs off when a store fails repeatedly', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 8, durable: true, valueEncoding: 'utf8' })
    const [leader, follower] = leaderFirst(ensemble.coords)
    let returns = 0
    follower.on('state', (state) => {
      if (state !== 'connected') return
      returns += 1
      ensemble.failNextCommit(follower)
      void leader.create(`/too-large-${returns}`)
    })
    ensemble.failNextCommit(follower)
    await ensemble.until(leader.create('/too-large'))
    await ensemble.advance(30_000)
    assert.ok(returns > 5 && returns < 15, `${returns} returns`)
  })

  it('delivers each watch event exactly once across disk failures', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 11, durable: true, valueEncoding: 'utf8' })
    const [leader, follower] = leaderFirst(ensemble.coords)
    await ensemble.until(leader.create('/watched', '0'))
    const seen: string[] = []
    await ensemble.until(follower.addWatch('/watched', 'persistent', ({ type, zxid }) => seen.push(`${type} ${zxid}`)))
    for (let index = 1; index <= 5; index += 1) await ensemble.until(leader.setData('/watched', `${index}`))
    ensemble.failNextCommit(follower)
    for (let index = 6; index <= 10; index += 1) await ensemble.until(leader.setData('/watched', `${index}`))
    await ensemble.advance(3_000)
    await ensemble.until(follower.sync())
    assert.equal(seen.length, 10, seen.join())
    assert.equal(new Set(seen).size, 10)
  })

  it('commits a write even if its sender is partitioned before receiving the reply', async () => {
    await using ensemble = await createTestEnsemble({
      size: 3,
      seed: 8,
      durable: true,
      valueEncoding: 'utf8',
      networkDelayMs: { min: 1, max: 1 },
    })
    const [leader, asker, third] = leaderFirst(ensemble.coords)
    await ensemble.until(asker.create('/first'))
    await ensemble.advance(1000)
    // The commit waits for the leader's slow disk, so the third member sees it late.
    ensemble.slowDisk(leader, 20)
    const asking = asker.create('/kept').catch(() => {})
    await ensemble.advance(1.5)
    ensemble.partition([asker], [leader, third])
    assert.equal(await third.exists('/kept'), undefined)
    await ensemble.advance(50)
    assert.ok(await third.exists('/kept'))
    ensemble.heal()
    await ensemble.until(asking)
  })

  it('supports a mix of durable and in-memory members', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 9, durable: [true, true, false] })
    const [a, , c] = ensemble.coords
    const ids = [a.member.id, c.member.id]
    const a2 = await ensemble.restart(a)
    const c2 = await ensemble.restart(c)
    assert.equal(a2.member.id, ids[0])
    assert.notEqual(c2.member.id, ids[1])
  })

  it("reports a lock as not held immediately after the holder's machine wakes from sleep", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 6, valueEncoding: 'utf8' })
    const holder = followerOf(ensemble.coords)
    const other = ensemble.coords.find((coord) => coord !== holder) as Coord<string>
    const lock = await ensemble.until(holder.lock('/ledger'))
    const next = other.lock('/ledger')
    ensemble.suspendHost(holder, 60_000)
    // Setting the wall clock back must not hide the suspension.
    ensemble.jumpWallClock(holder, -60_000)
    const taken = await ensemble.until(next)
    assert.equal(taken.held, true)
    assert.equal(lock.held, false)
  })

  it("does not pass a lock on early after short suspensions of the leader's machine", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 6, valueEncoding: 'utf8' })
    const [leader] = leaderFirst(ensemble.coords)
    const holder = followerOf(ensemble.coords)
    const lock = await ensemble.until(holder.lock('/ledger'))
    const wasStillHeld = leader.lock('/ledger').then(() => lock.held)
    ensemble.partition(
      [holder],
      ensemble.coords.filter((coord) => coord !== holder),
    )
    for (let count = 0; count < 30; count++) {
      ensemble.suspendHost(leader, 15)
      await ensemble.advance(107)
    }
    assert.equal(await ensemble.until(wasStillHeld), false)
  })

  it('keeps locks held when the wall clock jumps', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7, valueEncoding: 'utf8' })
    const holder = followerOf(ensemble.coords)
    const lock = await ensemble.until(holder.lock('/ledger'))
    for (const ms of [3_600_000, -7_200_000, 56 * 365 * 86_400_000]) {
      ensemble.jumpWallClock(holder, ms)
      assert.equal(lock.held, true)
      await ensemble.advance(5_000)
      assert.equal(lock.held, true)
    }
  })
})

/** A member whose store has lost or corrupted data never votes under its old id, and its peers repair the store. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { followerOf, leaderFirst } from '../../support/coords.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

describe('recovery from a damaged store @slow', () => {
  for (const at of [0.05, 0.35, 0.65, 0.95]) {
    it(`LG8: repairs the store from the peers and lets the member vote again under a new id (bit flipped at relative offset ${at})`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 21, durable: true, valueEncoding: 'utf8' })
      const [a] = ensemble.coords
      for (let index = 0; index < 20; index += 1) await ensemble.until(a.create(`/n-${index}`, 'x'.repeat(50)))
      const victim = followerOf(ensemble.coords)
      const others = ensemble.coords.filter((coord) => coord !== victim)
      const { id } = victim.member
      ensemble.crash(victim)
      ensemble.damageStore(victim, at)
      const back = await ensemble.restart(victim)
      await ensemble.advance(5_000)
      assert.notEqual(back.member.id, id)
      assert.match(JSON.stringify(back.explain()), /damaged/)
      assert.equal(back.member.role, 'follower')
      assert.equal((await back.getChildren('/')).children.length, 21)
      // The repaired member counts towards the quorum, so writes succeed after another member crashes.
      ensemble.crash(others[0] as Coord<string>)
      await ensemble.until(back.create('/counts'))
      // The repaired store is intact, so the member restarts from it with the same id.
      const repaired = back.member.id
      const again = await ensemble.restart(back)
      assert.equal(again.member.id, repaired)
      await ensemble.until(again.sync())
      assert.ok(await again.exists('/counts'))
    })
  }

  it('leaves the store untouched until the repair is complete, so a crash during the repair loses no more data', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 22, durable: true, joinTimeoutMs: 5_000 })
    const [a, b, c] = ensemble.coords
    await ensemble.until(a.create('/kept'))
    for (const coord of [a, b, c]) ensemble.crash(coord)
    ensemble.damageStore(a)
    // No peer is running, so the store cannot be repaired.
    await assert.rejects(ensemble.restart(a), { code: 'COORD_TIMEOUT' })
    ensemble.damageStore(a)
    // Flipping the same bit again has restored the store.
    const back = await Promise.all([a, b, c].map((coord) => ensemble.restart(coord)))
    assert.ok(await back[0]?.exists('/kept'))
    assert.equal(back[0]?.member.id, a.member.id)
  })

  it('does not bootstrap a new ensemble when the stores of all initial members are damaged', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 23, durable: true, joinTimeoutMs: 5_000 })
    for (const coord of ensemble.coords) ensemble.crash(coord)
    for (const coord of ensemble.coords) ensemble.damageStore(coord)
    const attempts = await Promise.allSettled(ensemble.coords.map((coord) => ensemble.restart(coord)))
    assert.deepEqual(
      attempts.map(({ status }) => status),
      ['rejected', 'rejected', 'rejected'],
    )
  })
})

describe('an empty founder beside a founder with a damaged store @slow', () => {
  it('names the damage, and joins at its next start once the other founders run', async () => {
    await using fleet = await VirtualFleet.start({ members: 5, durable: true })
    const [empty, damaged, ...others] = fleet.machines as [Machine, Machine, ...Machine[]]
    await fleet.until((empty.coord as Coord).create('/kept'))
    await fleet.advance(1000)
    for (const machine of fleet.machines) fleet.crash(machine)
    empty.disk.wipe()
    damaged.disk.flipBit(0.5)
    const repaired = fleet.startMember(damaged)
    const message = new RegExp(`${damaged.address} has a damaged store`)
    await fleet.until(assert.rejects(fleet.startMember(empty), { code: 'COORD_FOUNDERS_DIFFER', message }))
    fleet.crash(empty)
    await fleet.until(Promise.all([repaired, ...others.map((machine) => fleet.startMember(machine))]))
    const coord = await fleet.until(fleet.startMember(empty))
    assert.ok(await fleet.until(coord.exists('/kept')))
  })
})

describe('lost-write detection @slow', () => {
  it('makes a member rejoin under a new id when its store has lost entries that it acknowledged', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 31, durable: true, valueEncoding: 'utf8' })
    const [leader, victim] = leaderFirst(ensemble.coords)
    for (let index = 0; index < 5; index += 1) await ensemble.until(leader.create(`/a-${index}`))
    const yesterday = ensemble.imageOfDisk(victim)
    for (let index = 0; index < 20; index += 1) await ensemble.until(leader.create(`/b-${index}`))
    ensemble.crash(victim)
    ensemble.restoreDisk(victim, yesterday)
    const back = await ensemble.restart(victim)
    await ensemble.advance(5_000)
    assert.notEqual(back.member.id, victim.member.id)
    assert.match(JSON.stringify(back.explain()), /the local log is missing acknowledged entries/)
    assert.equal(back.member.role, 'follower')
    assert.equal((await back.getChildren('/')).children.length, 26)
  })

  it('LG15: prevents a member that lost acknowledged entries from forming a quorum with a lagging peer', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 32, durable: true, joinTimeoutMs: 5_000 })
    const [leader, victim, stale] = leaderFirst(ensemble.coords)
    await ensemble.until(leader.create('/before'))
    const yesterday = ensemble.imageOfDisk(victim)
    for (let index = 0; index < 5; index += 1) await ensemble.until(leader.create(`/all-${index}`))
    ensemble.crash(stale)
    await ensemble.until(leader.create('/acknowledged'))
    ensemble.crash(victim)
    ensemble.crash(leader)
    ensemble.restoreDisk(victim, yesterday)
    // These two members would be a quorum, but neither has the last write.
    const attempts = await Promise.allSettled([ensemble.restart(victim), ensemble.restart(stale)])
    assert.deepEqual(
      attempts.map(({ status }) => status),
      ['rejected', 'rejected'],
    )
    const back = await Promise.all([leader, stale, victim].map((coord) => ensemble.restart(coord)))
    await ensemble.advance(5_000)
    for (const coord of back) {
      await ensemble.until(coord.sync())
      assert.ok(await coord.exists('/acknowledged'))
    }
  })

  it('stops a standalone member whose store is missing acknowledged entries', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 34, durable: true })
    const [alone] = ensemble.coords
    const yesterday = ensemble.imageOfDisk(alone)
    await ensemble.until(alone.create('/today'))
    ensemble.restoreDisk(alone, yesterday)
    // The failed commit makes the member reread its store.
    ensemble.failNextCommit(alone)
    alone.create('/next').catch(() => {})
    await ensemble.advance(5_000)
    assert.equal(alone.state, 'closed')
    assert.equal(alone.failure?.code, 'COORD_STORE_DAMAGED')
  })

  it('reports no damage when a crash loses only unacknowledged entries @slow', async () => {
    await using ensemble = await createTestEnsemble({
      size: 3,
      seed: 33,
      durable: true,
      syncMs: 5,
      valueEncoding: 'utf8',
    })
    const ids = ensemble.coords.map((coord) => coord.member.id)
    let coords: readonly Coord<string>[] = ensemble.coords
    for (let round = 0; round < 10; round += 1) {
      for (const [index, coord] of coords.entries()) coord.create(`/r-${round}-${index}`).catch(() => {})
      await ensemble.advance(3)
      for (const coord of coords) ensemble.crash(coord, { loseUnsynced: true })
      coords = await Promise.all(coords.map((coord) => ensemble.restart(coord)))
    }
    assert.deepEqual(
      coords.map((coord) => coord.member.id),
      ids,
    )
  })
})

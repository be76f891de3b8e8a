/** Membership changes from the application's point of view. */
import assert from 'node:assert/strict'
import type { Coord, EnsembleMember } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { leaderFirst, leaderOf, warningsOf } from '../../support/coords.ts'
import { advanceUntil } from '../../support/until.ts'

type HasMember = { readonly member: EnsembleMember }

/** Returns the names of the voters that this member knows. */
function votersOf({ member }: HasMember): string[] {
  return member.members
    .filter(({ voter }) => voter)
    .map(({ name }) => name)
    .sort()
}

describe('automatic voter management', () => {
  it('grows the voter set from one to three as members join, without ever having two voters', async () => {
    await using ensemble = await createTestEnsemble<number>({ size: 1, seed: 1 })
    const [a] = ensemble.coords as [Coord]
    const sizes = new Set([1])
    a.member.on('members', () => sizes.add(votersOf(a).length))
    const b = await ensemble.join()
    await ensemble.advance(10_000)
    assert.equal(b.member.role, 'observer')
    await ensemble.join()
    await advanceUntil(ensemble, () => votersOf(a).length === 3, 'three vote')
    assert.deepEqual(votersOf(a), ['a', 'b', 'c'])
    assert.equal(sizes.has(2), false)
    // With three voters, the ensemble survives the failure of any member except the only founder.
    await a.create('/x')
    ensemble.crash(b)
    await ensemble.until(a.create('/y'))
  })

  it('limits the voters to the configured number, and replaces a failed voter with an observer @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, voters: 3, seed: 2 })
    const d = await ensemble.join()
    const e = await ensemble.join({ role: 'observer' })
    await ensemble.advance(10_000)
    assert.equal(d.member.role, 'observer')
    await d.create('/x')
    await e.sync()
    assert.ok((await e.exists('/x')) !== undefined)
    const failed = ensemble.coords.find(({ member }) => member.role === 'follower') as Coord
    ensemble.crash(failed)
    await ensemble.advance(8_000)
    assert.equal(d.member.role, 'observer', 'not at once: it may come back')
    await advanceUntil(ensemble, () => d.member.role === 'follower', 'd has a seat')
    assert.equal(e.member.role, 'observer')
    // A returning founder gets a seat back, because every quorum needs a founder.
    const back = await ensemble.restart(failed)
    await advanceUntil(
      ensemble,
      () => back.member.role === 'follower' && d.member.role === 'observer',
      'the founder votes',
    )
  })

  it('does not shrink the voter set when voters fail @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 3 })
    const [leader, ...others] = leaderFirst(ensemble.coords)
    for (const failed of others.slice(0, 2)) {
      ensemble.crash(failed)
      await ensemble.advance(60_000)
    }
    assert.equal(votersOf(leader).length, 5)
    await ensemble.until(leader.create('/x'))
  })

  it('reports a failed voter as unreachable', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 4 })
    const [leader, failed] = leaderFirst(ensemble.coords)
    const { name } = failed.member
    ensemble.crash(failed)
    await ensemble.advance(3_000)
    assert.equal(leader.member.members.find((member) => member.name === name)?.role, 'unreachable')
  })
})

describe('reconfigure() @slow', () => {
  it('demotes a voter and promotes an observer', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, voters: 3, seed: 5 })
    const [a] = ensemble.coords
    const d = await ensemble.join({ name: 'd' })
    await ensemble.until(a.reconfigure({ add: [{ name: 'b', role: 'observer' }, 'd'] }))
    assert.deepEqual(votersOf(a), ['a', 'c', 'd'])
    await ensemble.advance(60_000)
    assert.deepEqual(votersOf(d), ['a', 'c', 'd'], 'what an operator decided stays so')
  })

  it('changes the number of voters', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 6 })
    const [a, b] = ensemble.coords
    await ensemble.until(a.reconfigure({ voters: 3 }))
    assert.equal(votersOf(a).length, 3)
    await ensemble.until(b.reconfigure({ voters: 1 }))
    await advanceUntil(ensemble, () => votersOf(a).length === 1, 'one votes')
    await ensemble.until(b.create('/x'))
    await ensemble.until(b.reconfigure({ voters: 5 }))
    await advanceUntil(ensemble, () => votersOf(a).length === 5, 'five vote')
  })

  it('removes a member permanently, and the removed member closes with a warning', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 7, durable: true })
    const [leader, gone] = leaderFirst(ensemble.coords)
    const warnings = warningsOf(gone)
    await ensemble.until(leader.reconfigure({ remove: [gone.member.name] }))
    await advanceUntil(ensemble, () => gone.state === 'closed', 'it closes')
    assert.match(warnings.join(), /removed/)
    assert.equal(votersOf(leader).length, 1, 'an odd number')
    await ensemble.advance(5_000)
    await rejectsWith('COORD_REMOVED', ensemble.restart(gone), /removed/)
  })

  it('transfers leadership before demoting the leader', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, voters: 5, seed: 8 })
    const leader = leaderOf(ensemble.coords)
    const { name } = leader.member
    await ensemble.until(leader.reconfigure({ add: [{ name, role: 'observer' }] }))
    assert.equal(leader.member.role, 'observer')
    assert.equal(votersOf(leader).length, 3)
    await ensemble.until(leader.create('/x'))
  })

  it('rejects invalid or impossible changes', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 9 })
    const [a, b, c] = ensemble.coords
    await rejectsWith('COORD_BAD_ARGUMENTS', ensemble.until(a.reconfigure({ add: ['nobody'] })), /nobody/)
    const d = await ensemble.join({ name: 'd' })
    await rejectsWith(
      'COORD_NEW_CONFIG_NO_QUORUM',
      ensemble.until(d.reconfigure({ remove: ['a', 'b', 'c'] })),
      /founding member/,
    )
    await assert.rejects(a.reconfigure({ voters: 2 }), RangeError)
    await assert.rejects(a.reconfigure({ voter: 3 } as never), TypeError)
    await assert.rejects(a.reconfigure({ add: [{ name: 'a', role: 'leader' }] } as never), TypeError)
    ensemble.crash(b)
    ensemble.crash(c)
    await rejectsWith('COORD_TIMEOUT', ensemble.until(a.reconfigure({ voters: 1 })), /10000/)
  })
})

describe('transferLeadership()', () => {
  it('transfers leadership without an election or a lost write', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 10, networkDelayMs: { min: 1, max: 5 } })
    const [leader, next] = leaderFirst(ensemble.coords)
    const before = ensemble.now
    const writes = Array.from({ length: 20 }, (_, index) => next.create(`/n${index}`))
    await ensemble.until(next.transferLeadership(next.member.name))
    await ensemble.until(Promise.all(writes))
    assert.equal(next.member.role, 'leader')
    assert.ok(ensemble.now - before < 500, `took ${ensemble.now - before} ms`)
    await ensemble.until(leader.transferLeadership())
    await advanceUntil(ensemble, () => next.member.role === 'follower', 'another one leads')
    await rejectsWith('COORD_BAD_ARGUMENTS', ensemble.until(leader.transferLeadership('nobody')), /nobody/)
  })
})

describe('canStop()', () => {
  it('VO4: returns false if the remaining members would not be a quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 11 })
    const [a, b, c] = ensemble.coords
    assert.equal(await ensemble.until(a.canStop()), true)
    const d = await ensemble.join({ role: 'observer' })
    ensemble.crash(c)
    await ensemble.advance(4_000)
    assert.equal(await ensemble.until(a.canStop()), false)
    assert.equal(await ensemble.until(d.canStop()), true, 'an observer may always stop')
    ensemble.crash(b)
    await ensemble.advance(4_000)
    assert.equal(await a.canStop(), false)
  })
})

describe('graceful shutdown @slow', () => {
  it('promotes an observer before an in-memory voter closes', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, voters: 3, seed: 12 })
    const d = await ensemble.join()
    await ensemble.advance(5_000)
    const [a, b, c] = ensemble.coords
    await ensemble.until(b.close())
    assert.equal(d.member.role, 'follower')
    await ensemble.until(c.close())
    await ensemble.until(a.create('/x'))
  })

  it('shrinks the voter set down to one member as in-memory voters close, if there are no observers to promote', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 13 })
    const [leader, ...others] = leaderFirst(ensemble.coords)
    await leader.create('/x')
    for (const other of others) {
      await ensemble.until(other.close())
      await ensemble.advance(1_000)
    }
    await ensemble.until(leader.create('/y'))
    // After the members return, they have all writes and all three vote.
    for (const other of others) assert.ok((await (await ensemble.restart(other)).exists('/y')) !== undefined)
    await advanceUntil(ensemble, () => votersOf(leader).length === 3, 'three vote')
  })

  it('keeps a durable voter in the voter set after close()', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 14, durable: true })
    const [leader, other] = leaderFirst(ensemble.coords)
    await ensemble.until(other.close())
    await ensemble.advance(120_000)
    assert.equal(votersOf(leader).length, 3)
    const back = await ensemble.restart(other)
    assert.equal(back.member.id, other.member.id)
    assert.equal(back.member.role, 'follower')
  })

  it('transfers leadership before the leader closes', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 15, durable: true })
    const [leader, ...others] = leaderFirst(ensemble.coords)
    const before = ensemble.now
    await ensemble.until(leader.close())
    await advanceUntil(ensemble, () => others.some(({ member }) => member.role === 'leader'), 'another one leads')
    assert.ok(ensemble.now - before < 100, `took ${ensemble.now - before} ms`)
  })

  it('shrinks the voter set from five to three to one as members leave', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 16, durable: true })
    const [first, ...others] = ensemble.coords
    const sizes: number[] = []
    for (const other of others) {
      await ensemble.until(other.leave())
      await ensemble.until(first.create('/n-', undefined, { mode: 'persistent-sequential' }))
      sizes.push(votersOf(first).length)
    }
    assert.deepEqual(sizes, [3, 3, 1, 1])
    assert.deepEqual(
      first.member.members.map(({ name }) => name),
      ['a'],
    )
  })

  it('resolves leave() only once the remaining members can form a quorum on their own, even with slow disks', async () => {
    for (const syncMs of [0, 20, 100, 300]) {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 3, durable: true })
      const [leader, leaver, other] = leaderFirst(ensemble.coords)
      await ensemble.until(leader.create('/a'))
      ensemble.slowDisk(leader, syncMs)
      let hasLeft = false
      const leaving = leaver.leave({ timeoutMs: 20_000 }).then(() => {
        hasLeft = true
      })
      // Advance in 1 ms steps to catch the exact moment at which leave() resolves.
      while (!hasLeft) await ensemble.advance(1)
      await leaving
      ensemble.crash(other)
      ensemble.crash(leader, { loseUnsynced: true })
      const back = await ensemble.until(ensemble.restart(leader))
      assert.ok(await ensemble.until(back.exists('/a', { consistency: 'linearizable' })), `${syncMs} ms`)
    }
  })

  it('releases the locks of the departing member immediately', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 17 })
    const [a, b] = ensemble.coords
    await a.create('/lock', undefined, { mode: 'ephemeral' })
    const before = ensemble.now
    await ensemble.until(a.leave())
    assert.equal(await ensemble.until(b.exists('/lock')), undefined)
    assert.ok(ensemble.now - before < 100, `took ${ensemble.now - before} ms`)
  })

  it('finishes without waiting for a timeout when all members close at once', async () => {
    for (const durable of [true, false]) {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 18, durable })
      const before = ensemble.now
      await ensemble.until(Promise.all(ensemble.coords.map((coord) => coord.close())))
      assert.ok(ensemble.now - before < 1_500, `durable ${durable}: took ${ensemble.now - before} ms`)
    }
  })

  it('finishes in bounded time without a quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 19 })
    const [a, b, c] = ensemble.coords
    ensemble.crash(b)
    ensemble.crash(c)
    await ensemble.advance(5_000)
    const before = ensemble.now
    await ensemble.until(a.leave({ timeoutMs: 700 }))
    assert.ok(ensemble.now - before <= 1_500, `took ${ensemble.now - before} ms`)
  })
})

describe('an in-memory ensemble', () => {
  it('loses no data during repeated rolling restarts @slow', async () => {
    await using ensemble = await createTestEnsemble<number>({ size: 3, seed: 21 })
    const coords: Coord[] = [...ensemble.coords]
    for (let round = 0; round < 9; round++) {
      const index = round % 3
      const coord = coords[index] as Coord
      await ensemble.until(coord.create(`/n${round}`))
      if (round % 2 === 0) await ensemble.until(coord.close())
      else ensemble.crash(coord)
      coords[index] = await ensemble.restart(coord)
      assert.notEqual(coords[index].member.id, coord.member.id)
    }
    const last = coords[0] as Coord
    await ensemble.until(last.sync())
    assert.equal((await last.getChildren('/')).children.filter((name) => name.startsWith('n')).length, 9)
  })

  it('reports on every member that the majority has lost its data after two of three members crash and restart', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 22, joinTimeoutMs: 20_000 })
    const [a, b, c] = ensemble.coords
    await a.create('/x')
    const warnings = warningsOf(a)
    ensemble.crash(b)
    ensemble.crash(c)
    const back = [ensemble.restart(b)]
    await ensemble.advance(5000)
    // This member is still waiting when the other member's join times out.
    back.push(ensemble.restart(c))
    for (const one of back) one.catch(() => {})
    for (const one of back) await rejectsWith('COORD_MAJORITY_LOST', ensemble.until(one), /without their data/)
    assert.match(warnings.join(), /majority of the voters/)
    assert.equal(a.state, 'lost')
  })

  it('VO5: bootstraps again after all initial members crash, and a surviving member rejoins with a warning @slow', async () => {
    await using ensemble = await createTestEnsemble<number>({ size: 3, voters: 3, seed: 23 })
    const d = await ensemble.join()
    await ensemble.until(d.create('/x'))
    const { clusterId, id, lastZxid } = d.member
    const warnings: string[] = []
    const gone: string[] = []
    d.member.on('warning', (text) => warnings.push(text))
    await d.exists('/x', { watch: ({ type }) => gone.push(type) })
    const streamed: string[] = []
    const watching = readAll(d, streamed)
    const lock = await ensemble.until(d.lock('/lock'))
    const { session } = d
    await ensemble.advance(1000)
    for (const coord of ensemble.coords) ensemble.crash(coord)
    await ensemble.advance(100)
    const coords = await Promise.all(ensemble.coords.map((coord) => ensemble.restart(coord)))
    const [first] = coords as [Coord]
    assert.notEqual(first.member.clusterId, clusterId)
    await advanceUntil(ensemble, () => d.state === 'connected' && d.member.clusterId !== clusterId, 'it joins')
    assert.match(warnings.join(), /without their data/)
    assert.equal(d.member.clusterId, first.member.clusterId)
    assert.notEqual(d.member.id, id)
    assert.equal(session.loss?.cause, 'majorityLost')
    assert.equal(lock.held, false)
    // The new ensemble is empty, so watchers receive deletion events.
    assert.equal(await ensemble.until(d.exists('/x', { consistency: 'linearizable' })), undefined)
    assert.deepEqual(gone, ['deleted'])
    assert.ok(d.member.lastZxid > lastZxid, 'its tokens are larger')
    await ensemble.until(d.create('/y'))
    await advanceUntil(ensemble, () => streamed.includes('created /y'), 'the stream goes on')
    const gap = streamed.indexOf('gap')
    assert.ok(gap > 0, streamed.join())
    assert.equal(streamed.slice(gap).includes('created /x'), false)
    await ensemble.until(d.close())
    await watching
  })

  it('stops a surviving durable member with an error after all initial members crash', async () => {
    const durable = [false, false, false, true]
    await using ensemble = await createTestEnsemble<number>({ size: 3, voters: 3, seed: 25, durable })
    const d = await ensemble.join()
    await ensemble.until(d.create('/x'))
    const warnings = warningsOf(d)
    for (const coord of ensemble.coords) ensemble.crash(coord)
    await ensemble.advance(100)
    await Promise.all(ensemble.coords.map((coord) => ensemble.restart(coord)))
    await advanceUntil(ensemble, () => d.state === 'closed', 'the survivor ends')
    assert.match(warnings.join(), /without their data/)
    assert.match(d.explain().failure ?? '', /without their data/)
  })
})

/** Records every event of a recursive watch on `/` until the client closes. */
async function readAll(coord: Coord, heard: string[]): Promise<void> {
  for await (const event of coord.watch('/', { recursive: true })) {
    heard.push('path' in event ? `${event.type} ${event.path}` : event.type)
  }
}

/** Tests `explain()` (no leader, missing and lagging members, lost sessions) and the diagnostics channels. */
import assert from 'node:assert/strict'
import { type Channel, channel } from 'node:diagnostics_channel'
import type { Coord, Diagnostics } from '../../../lib/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { addressAt, until } from '../../integration/sockets/fixture.ts'
import { leaderFirst, warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'

/** Returns `name: why` for each missing member, sorted. */
const missingOf = (coord: Pick<Coord, 'explain'>): string[] =>
  coord
    .explain()
    .missing.map(({ name, why }) => `${name}: ${why}`)
    .sort()

describe('explain() @slow', () => {
  it('reports a healthy ensemble in a JSON-serializable form', async () => {
    await using ensemble = await createTestEnsemble({ seed: 1 })
    for (const coord of ensemble.coords) {
      const { noLeader, missing, lagging, serving, state, lostSession, reason } = coord.explain()
      assert.deepEqual([noLeader, missing, lagging, serving, state], [undefined, [], [], true, 'connected'])
      assert.equal(lostSession, undefined)
      assert.equal(reason, 'a quorum serves this member')
      assert.doesNotThrow(() => JSON.stringify(coord.explain()))
    }
  })

  it('reports "noQuorum" on a new member that joins while too few voters are running', async () => {
    const ports = await freePorts(3)
    const peers = ports.map(addressAt)
    const founders = await Promise.all(
      ports.map((port) => joinEnsemble({ listen: { port }, storage: 'memory', peers })),
    )
    await using _survivor = founders[0]
    await Promise.all(founders.slice(1).map((coord) => coord.close({ timeoutMs: 0 })))
    await until('the quorum is lost', () => founders[0]?.explain().noLeader === 'noQuorum')
    await using newcomer = await joinEnsemble({
      listen: { port: 0 },
      storage: 'memory',
      peers,
      waitFor: 'start',
      onWaiting() {},
    })
    await until('the new member has found the ensemble', () => newcomer.explain().noLeader !== 'noEnsemble')
    assert.equal(newcomer.explain().noLeader, 'noQuorum')
    assert.match(newcomer.explain().reason, /too few voters are running/)
  })

  it('lists the missing members, with and without a quorum', async () => {
    await using ensemble = await createTestEnsemble({ seed: 2 })
    const [a, b, c] = ensemble.coords
    ensemble.crash(c)
    await ensemble.advance(5000)
    assert.deepEqual(missingOf(a), ['c: unreachable'])
    assert.equal(a.explain().noLeader, undefined)
    ensemble.crash(b)
    await ensemble.advance(5000)
    const { noLeader, reason, missing, role } = a.explain()
    assert.deepEqual([noLeader, role], ['noQuorum', 'looking'])
    assert.match(
      reason,
      /too few voters are reachable; voter b is not reachable: nothing listens at mem:\/\/b; voter c/,
    )
    assert.ok(missing.every(({ isVoter, failure }) => isVoter && failure !== undefined))
  })

  it('distinguishes partitioned members, members that left, and members that lost their data', async () => {
    await using ensemble = await createTestEnsemble({ seed: 3 })
    const [a, b, c] = ensemble.coords
    ensemble.partition([a], [b, c])
    await ensemble.advance(5000)
    assert.deepEqual(missingOf(a), ['b: unreachable', 'c: unreachable'])
    ensemble.heal()
    await ensemble.advance(5000)
    await c.close()
    await ensemble.advance(200)
    assert.deepEqual(missingOf(a), ['c: left'])
    ensemble.crash(b)
    void ensemble.restart(b).catch(() => {})
    void ensemble.restart(c).catch(() => {})
    await ensemble.advance(10_000)
    assert.equal(a.explain().noLeader, 'majorityLost')
    assert.match(a.explain().reason, /restarted without their data/)
    assert.deepEqual(missingOf(a), ['b: lostMemory', 'c: lostMemory'])
  })

  it('does not place a member in another ensemble while its link is being set up', async () => {
    await using ensemble = await createTestEnsemble({ seed: 3, networkDelayMs: 20 })
    const [a, b] = ensemble.coords
    ensemble.reset(a, b)
    // One end of a link is up before the other end can announce its ensemble.
    const reasons = new Set<string>()
    for (let ms = 0; ms < 3000; ms += 5) {
      await ensemble.advance(5)
      for (const coord of [a, b]) for (const { why } of coord.explain().missing) reasons.add(why)
    }
    assert.deepEqual([[...reasons], missingOf(a), missingOf(b)], [['unreachable'], [], []])
  })

  it('sets noLeader to "noFounder" when no member that bootstrapped the ensemble is reachable', async () => {
    await using ensemble = await createTestEnsemble<number>({ size: 1, seed: 4 })
    const [a] = ensemble.coords as [Coord]
    const b = await ensemble.join()
    const c = await ensemble.join()
    for (let round = 0; round < 100 && c.member.role !== 'follower'; round++) await ensemble.advance(200)
    ensemble.crash(a)
    await ensemble.advance(5000)
    assert.equal(b.explain().noLeader, 'noFounder')
  })

  it('lists the lagging members', async () => {
    await using ensemble = await createTestEnsemble({ seed: 5, durable: true })
    const [leader, slow] = leaderFirst(ensemble.coords)
    ensemble.slowDisk(slow, 1500)
    await leader.create('/a')
    await Promise.all(Array.from({ length: 9 }, () => leader.setData('/a', new Uint8Array(1))))
    await ensemble.advance(300)
    const [lag, ...more] = leader.explain().lagging
    assert.deepEqual(more, [])
    assert.deepEqual([lag?.name, lag?.why], [slow.member.name, 'behind'])
    assert.ok((lag?.entries ?? 0) >= 9, `${lag?.entries}`)
    await ensemble.advance(10_000)
    assert.deepEqual(leader.explain().lagging, [])
  })

  it('lists unreachable bootstrap members before the ensemble has formed, and reports "closed" after close()', async () => {
    const ports = await freePorts(2)
    const [port] = ports as [number, number]
    const coord = await joinEnsemble({
      listen: { port },
      storage: 'memory',
      peers: ports.map(addressAt),
      waitFor: 'start',
    })
    await until('the dial has failed', () => coord.explain().missing[0]?.failure !== undefined, 60_000)
    const { noLeader, missing, reason } = coord.explain()
    assert.equal(noLeader, 'noEnsemble')
    assert.equal(missing[0]?.name, undefined)
    assert.match(reason, /the founder at ws:.* is not reachable: /)
    await coord.close()
    assert.equal(coord.explain().noLeader, 'closed')
  })
})

describe('the diagnostics for a lost session', () => {
  it('report how long the event loop was blocked when a stall caused the loss', async () => {
    await using ensemble = await createTestEnsemble({ seed: 6, sessionTimeoutMs: 3000 })
    const stalled = ensemble.coords.find(({ member }) => member.role === 'follower') as (typeof ensemble.coords)[0]
    const { id } = stalled.session
    const warnings = warningsOf(stalled)
    await ensemble.advance(1)
    // Ignore earlier warnings.
    warnings.length = 0
    const reasons: string[] = []
    stalled.on('state', (next, _previous, reason) => {
      if (next === 'lost') reasons.push(reason)
    })
    ensemble.pause(stalled, 4200)
    await ensemble.advance(15_000)
    const { lostSession } = stalled.explain()
    assert.equal(lostSession?.cause, 'stall')
    assert.equal(lostSession?.id, id)
    assert.ok((lostSession?.durationMs ?? 0) > 3000 && (lostSession?.durationMs ?? 0) <= 4200)
    assert.equal(reasons.length, 1)
    assert.match(reasons[0] ?? '', /its event loop was blocked for [34]\.\d s/)
    assert.equal(warnings.length, 1)
    assert.match(warnings[0] ?? '', /blocked for [34]\.\d s/)
    assert.ok(JSON.stringify(stalled.explain()).includes(`"${id}"`))
  })

  it('report how long the member had no quorum when a partition caused the loss', async () => {
    await using ensemble = await createTestEnsemble({ seed: 7, sessionTimeoutMs: 3000 })
    const [a, b, c] = ensemble.coords
    const { session } = a
    ensemble.partition([a], [b, c])
    await ensemble.advance(15_000)
    const { lostSession } = a.explain()
    assert.equal(lostSession?.cause, 'partition')
    assert.equal(lostSession?.by, 'host')
    assert.ok((lostSession?.durationMs ?? 0) > 500, `${lostSession?.durationMs}`)
    assert.deepEqual(session.loss?.cause, 'partition')
  })

  it('report the cause "expired" when the leader expired the session', async () => {
    await using ensemble = await createTestEnsemble({ seed: 8 })
    const [a] = ensemble.coords
    ensemble.expireSession(a)
    await ensemble.advance(1000)
    const { cause, by, durationMs } = a.explain().lostSession ?? {}
    assert.deepEqual([cause, by, durationMs], ['expired', 'leader', undefined])
  })

  it('report the cause "takenOver" when another client took over the session', async () => {
    await using ensemble = await createTestEnsemble({ seed: 9 })
    const [a, b] = ensemble.coords
    const session = await a.openSession()
    const { id, password } = session
    await ensemble.until(b.openSession({ attach: { id, password } }))
    await ensemble.advance(1000)
    assert.equal(session.loss?.cause, 'takenOver')
  })
})

/** Collects the messages that members in this process publish on a channel. */
class Tap<N extends keyof Diagnostics> {
  readonly messages: Diagnostics[N][] = []
  readonly #channel: Channel
  readonly #onMessage = (message: unknown): void => void this.messages.push(message as Diagnostics[N])

  constructor(name: N) {
    this.#channel = channel(name)
    this.#channel.subscribe(this.#onMessage)
  }

  [Symbol.dispose](): void {
    this.#channel.unsubscribe(this.#onMessage)
  }
}

describe('the diagnostics channels', () => {
  it('publish role, election, session, membership and storage events', async () => {
    using roles = new Tap('embedded-coord:role')
    using elections = new Tap('embedded-coord:election')
    using sessions = new Tap('embedded-coord:session')
    using members = new Tap('embedded-coord:member')
    using storage = new Tap('embedded-coord:storage')
    await using ensemble = await createTestEnsemble({ seed: 10, durable: true, sessionTimeoutMs: 3000 })
    const [leader, one, two] = leaderFirst(ensemble.coords)
    const { name: leaderName } = leader.member
    assert.deepEqual(roles.messages.map(({ role, previous }) => `${previous} ${role}`).sort(), [
      'looking follower',
      'looking follower',
      'looking leader',
    ])
    assert.equal(storage.messages.filter(({ type }) => type === 'opened').length, 3)
    const ended = elections.messages.filter((message) => message.type === 'ended')
    assert.equal(ended.length, 3)
    for (const message of ended) {
      assert.equal(message.leader.name, leaderName)
      assert.equal(message.epoch, leader.member.epoch)
      assert.ok(message.tookMs >= 0)
    }
    assert.ok(members.messages.some(({ type }) => type === 'linked'))
    const known = members.messages.findLast(({ type }) => type === 'members')
    assert.equal(known?.type === 'members' && known.voters.length, 3)
    assert.ok(sessions.messages.some(({ type }) => type === 'connected'))

    ensemble.crash(leader)
    await ensemble.advance(5000)
    const began = elections.messages.filter(({ type }) => type === 'began').map(({ member }) => member.name)
    assert.deepEqual(new Set(began), new Set([one.member.name, two.member.name]))
    assert.ok(members.messages.some(({ type, member }) => type === 'unlinked' && member.name === one.member.name))
    assert.ok(sessions.messages.some(({ type }) => type === 'suspended'))

    ensemble.failNextCommit(one)
    one.create('/x').catch(() => {})
    await ensemble.advance(5000)
    assert.ok(storage.messages.some(({ type, member }) => type === 'failed' && member.name === one.member.name))

    ensemble.expireSession(two)
    await ensemble.advance(1000)
    const lost = sessions.messages.find(({ type }) => type === 'lost')
    assert.equal(lost?.type === 'lost' && lost.loss.cause, 'expired')
    assert.doesNotThrow(() => JSON.stringify([roles, elections, sessions, members, storage].map((tap) => tap.messages)))
  })
})

/** Scenarios for session writes and session expiry. */

import assert from 'node:assert/strict'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { digestOfState, stateFrom } from '../../../unit/core/tree/state.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import {
  durable,
  isolate,
  openAt,
  performAt,
  restart,
  restartAll,
  serving,
  submitAt,
  votersOf,
  writeAt,
} from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

const data = undefined

type Request = Parameters<ReplicatedState['apply']>[1]
type Stamp = Parameters<ReplicatedState['apply']>[0]

export const sessions: readonly Scenario[] = [
  {
    origin: 'Curator, protected creation',
    title: 'a create that is resent after a lost reply creates only one node',
    mutants: ['M63b', 'M63a'],
    play() {
      for (let ms = 0; ms < 40; ms += 2) {
        const [world, leader, member, other] = serving(durable(3), {
          seed: ms + 1,
          latencyMs: 4,
          tail: { entries: ms % 4 === 0 ? 0 : 100, bytes: 1 << 20 },
        })
        writeAt(world, member, 1)
        submitAt(world, member, 3)
        world.runFor(ms / 2)
        world.network.reset(member, leader)
        if (ms % 3 === 0) {
          isolate(world, member)
          writeAt(world, other, 3)
          world.network.heal()
        }
        settle(world)
        const names = member.peer?.state.tree
          .find('/')
          ?.childNames()
          .filter((name) => name.startsWith('s-'))
        assert.equal(names?.length, ms % 3 === 0 ? 7 : 4)
      }
    },
  },
  {
    origin: 'Zab; Curator',
    title: 'the next leader returns the result of a write if the leader crashes between commit and reply',
    play() {
      for (let ms = 0; ms < 24; ms += 2) {
        const [world, leader, member] = serving(durable(3), { seed: ms + 1, latencyMs: 4 })
        writeAt(world, member, 1)
        submitAt(world, member, 3)
        world.runFor(ms)
        leader.crash()
        assert.ok(world.runFor(8000, () => !member.host.isWaiting))
        leader.start()
        settle(world)
        const { nodeCount } = member.peer?.state.tree ?? { nodeCount: 0 }
        assert.equal(nodeCount, 4 + 4)
      }
    },
  },
  {
    origin: 'ZOOKEEPER-1496, ZOOKEEPER-1208',
    title: 'a write that arrives after its session has ended fails and leaves no ephemeral node',
    play() {
      const [world, , a, b] = serving(durable(3), { latencyMs: 10 })
      writeAt(world, a, 1)
      const session = world.sessions[0]
      assert.ok(session !== undefined)
      performAt(world, a, { type: 'create', path: '/e', data, mode: 'ephemeral' })
      // A late write that arrives after the session's end.
      const late = {
        type: 'write',
        session: session.id,
        generation: session.generation,
        cxid: session.nextCxid + 1,
        answeredThrough: 0,
        operation: { type: 'create', path: '/late', data, mode: 'ephemeral' },
      } as const
      a.host.write({ type: 'closeSession' })
      world.runFor(5)
      assert.ok(world.runFor(3000, () => !a.host.isWaiting))
      b.receive({ type: 'request', requests: [late] })
      world.runFor(500)
      settle(world)
      for (const { peer } of world.members) {
        assert.equal(peer?.state.tree.find('/e'), undefined)
        assert.equal(peer?.state.tree.find('/late'), undefined)
        assert.deepEqual(peer?.state.tree.getEphemerals(session.id), [])
      }
    },
  },
  {
    origin: 'ZOOKEEPER-2355, ZOOKEEPER-919',
    title: 'a follower that was down when a session ended drops the ephemeral nodes of that session when it catches up',
    play() {
      for (const entries of [0, 1000]) {
        const [world, , down, owner] = serving(durable(3), { tail: { entries, bytes: 1 << 20 } })
        writeAt(world, owner, 1)
        performAt(world, owner, { type: 'create', path: '/e', data, mode: 'ephemeral' })
        down.crash()
        performAt(world, owner, { type: 'closeSession' })
        down.start()
        settle(world)
        assert.equal(down.peer?.state.tree.find('/e'), undefined)
      }
    },
  },
  {
    origin: 'ZOOKEEPER-1367, ZOOKEEPER-2919',
    title: 'after a full restart, abandoned sessions expire and their ephemeral nodes are deleted',
    play() {
      const [world] = serving(durable(3), { sessionTimeoutsMs: [2000] })
      const [a] = world.members as [SimMember]
      openAt(world, a, 2000)
      performAt(world, a, { type: 'create', path: '/e', data, mode: 'ephemeral' })
      restartAll(world)
      settle(world)
      assert.equal(a.peer?.state.tree.find('/e'), undefined)
    },
  },
  {
    origin: 'a rule of this library',
    title:
      'a sole voter does not send a heartbeat reply to a requester that restarted while the reply waited for the disk',
    mutants: ['O6'],
    play() {
      const [world, leader, asker] = serving(durable(1, 1), { diskMs: 60, sessionTimeoutsMs: [2000] })
      openAt(world, asker, 8000)
      performAt(world, asker, { type: 'create', path: '/e', data, mode: 'ephemeral' })
      const proofs = (): number => world.marks.get('heartbeat.provesDisk') ?? 0
      for (let round = 0; round < 5; round += 1) {
        const before = proofs()
        assert.ok(world.runFor(3000, () => proofs() > before))
        world.network.reset(asker, leader)
        world.runFor(500)
      }
      settle(world)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a leader verifies its disk for a heartbeat that arrives while it becomes the sole voter',
    mutants: ['O5'],
    play() {
      const [world, leader, holder] = serving(durable(3), { diskMs: 60 })
      openAt(world, holder, 8000)
      performAt(world, holder, { type: 'create', path: '/e', data, mode: 'ephemeral' })
      const isJoint = (): boolean => leader.peer?.zab.configurations.pending !== undefined
      const proofs = (): number => world.marks.get('heartbeat.provesDisk') ?? 0
      leader.ask({ kind: 'change', add: [], remove: [], seats: 1 })
      assert.ok(world.runFor(3000, isJoint))
      // Joint consensus can end in the step that confirms a heartbeat, so the disk is verified before that.
      const [held, before] = [world.sessions, proofs()]
      const generations = held.map(({ generation }) => generation)
      holder.receive({ type: 'heartbeat', id: 1000, sessions: held.map(({ id }) => id), generations })
      assert.ok(world.runFor(3000, () => proofs() > before || !isJoint()))
      assert.ok(isJoint(), 'the disk is verified during joint consensus')
      settle(world)
      assert.deepEqual(votersOf(leader), [leader.id])
    },
  },
  {
    origin: 'a rule of this library',
    title: 'pending requests are dropped with their link, so a restarted member gets no reply to them',
    mutants: ['O7', 'O8'],
    play() {
      const [world, leader, asker, ...silent] = serving(durable(5), { sessionTimeoutsMs: [1200] })
      asker.host.openSession(8000)
      world.runFor(3000)
      for (const voter of silent) world.network.block(voter, leader)
      asker.ask({ kind: 'change', add: [], remove: [], seats: 3 })
      world.runFor(600)
      restart(asker)
      world.runFor(300)
      assert.equal(world.leader, leader)
      world.network.heal()
      settle(world)
    },
  },
  {
    origin: 'ZOOKEEPER-710, ZOOKEEPER-2886',
    title: "late requests from a session's previous member do not affect the session after it has moved",
    play() {
      const [world, leader, a, b] = serving(durable(3), { latencyMs: 2 })
      writeAt(world, a, 1)
      world.network.hold(a, leader, 'request')
      const session = world.sessions[0]
      assert.ok(session !== undefined)
      const { id, passwordHash, timeoutMs } = session
      // The old host attaches the session again and writes; both arrive after the move.
      a.receive({
        type: 'request',
        requests: [{ type: 'attachSession', session: id, passwordHash, timeoutMs, generation: 1 }],
      })
      submitAt(world, a, 1)
      world.runFor(20)
      b.host.act({ at: 0, member: 'b', do: 'move', session: 0 })
      assert.ok(world.runFor(3000, () => session.state === 'open' && session.host === b.host && !b.host.isWaiting))
      world.network.release(a, leader)
      world.runFor(50)
      submitAt(world, b, 2)
      assert.ok(world.runFor(5000, () => !b.host.isWaiting))
      assert.equal(session.state, 'open')
      assert.equal(leader.peer?.state.sessions.get(id)?.generation, 2)
      settle(world)
    },
  },
  {
    origin: 'etcd#17425',
    title: 'a deposed leader that resumes after a stall does not expire overdue sessions',
    play() {
      const [world, leader, a] = serving(durable(3), { sessionTimeoutsMs: [3000] })
      openAt(world, a, 3000)
      const session = world.sessions[0]
      leader.pause()
      isolate(world, leader)
      world.runFor(9000)
      leader.resume()
      world.runFor(30)
      world.network.heal()
      world.runFor(4000)
      assert.equal(session?.state, 'open')
      settle(world)
    },
  },
  {
    origin: 'kafkajs#1616',
    title: 'a stalled leader does not expire sessions whose heartbeats were in transit',
    mutants: ['M66'],
    play: forSeeds(6, (seed) => {
      const [world, leader, a] = serving(durable(3), { seed, sessionTimeoutsMs: [1000] })
      for (const member of [a, leader]) {
        openAt(world, member, 1000)
      }
      world.runFor(seed * 61)
      world.network.hold(a, leader, 'heartbeat')
      leader.pause()
      world.runFor(1500)
      leader.resume()
      world.runFor(20)
      world.network.release(a, leader)
      world.runFor(2000)
      for (const { state } of world.sessions) assert.equal(state, 'open')
      settle(world)
    }),
  },
  {
    origin: 'etcd#20616',
    title: 'a heartbeat for a session whose expiry is in the log reports the session as ended',
    play() {
      const [world, leader, slowA, slowB] = serving(durable(3), { latencyMs: 1, sessionTimeoutsMs: [1000] })
      openAt(world, slowA, 1000)
      const session = world.sessions[0]
      assert.ok(session !== undefined)
      session.isSilent = true
      for (const member of [slowA, slowB]) member.diskStalledUntil = world.now + 3500
      // The expiry is proposed, but cannot be committed yet.
      const isProposed = (): boolean =>
        leader.log.some(({ requests }) => requests.some(({ type }) => type === 'expireSession'))
      assert.ok(world.runFor(3000, isProposed))
      session.isSilent = false
      world.runFor(700)
      const confirmed = world.sessions[0]?.state
      settle(world)
      assert.ok(confirmed !== undefined)
      assert.equal(session.state, 'over')
    },
  },
  {
    origin: 'ZooKeeper, rollbackPendingChanges',
    title: 'a failed multi leaves no node, sequence number or data change behind',
    mutants: ['M42', 'M42b'],
    play() {
      const [world] = serving(durable(3))
      const [a] = world.members as [SimMember]
      writeAt(world, a, 1)
      const bytes = new Uint8Array([1])
      a.host.write({ type: 'create', path: '/m', data: bytes, mode: 'persistent' })
      a.host.write({
        type: 'multi',
        operations: [
          { type: 'create', path: '/m/x-', data: bytes, mode: 'persistent-sequential' },
          { type: 'setData', path: '/m', data: bytes, version: 0 },
          { type: 'setData', path: '/m', data: bytes, version: 1 },
          { type: 'delete', path: '/nowhere', version: -1 },
        ],
      })
      performAt(world, a, { type: 'create', path: '/m/x-', data: bytes, mode: 'persistent-sequential' })
      settle(world)
      assert.deepEqual(a.peer?.state.tree.find('/m')?.childNames(), ['x-0000000000'])
      assert.equal(a.peer?.state.tree.find('/m')?.stat().version, 0)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a snapshot is not affected by a session that is reattached while the snapshot is read',
    play() {
      const session = 7n
      const passwordHash = new Uint8Array(32)
      const identity = { session, passwordHash, timeoutMs: 1000 }
      const operation = { type: 'create', path: '/a', mode: 'persistent', data: undefined, acl: undefined }
      const write = { type: 'write', session, generation: 1, cxid: 1, answeredThrough: 0, operation }
      const attach = (generation: number): object => ({ type: 'attachSession', ...identity, generation })
      const first = [{ type: 'createSession', ...identity }, write] as unknown as Request[]
      // The repeated write is not recorded again, so only the attachments change the session.
      const then = [write, attach(2), attach(3)] as unknown as Request[]
      const applyAll = (state: ReplicatedState, requests: readonly Request[], from: number): void => {
        for (const [index, request] of requests.entries()) {
          const number = from + index
          state.apply(
            { zxid: (1n << 32n) | BigInt(number), timeMs: number, clockMs: number } as unknown as Stamp,
            request,
          )
        }
      }
      const state = new ReplicatedState()
      applyAll(state, first, 1)
      const frozen = state.freeze()
      applyAll(state, then, 3)
      const records = []
      while (!frozen.isDone) records.push(...frozen.take(1000))
      const other = stateFrom(records)
      applyAll(other, then, 3)
      assert.equal(digestOfState(other), digestOfState(state))
      assert.deepEqual(other.history, state.history)
    },
  },
]

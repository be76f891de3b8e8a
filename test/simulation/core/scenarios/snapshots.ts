/** Scenarios in which a learner needs a snapshot. */
import assert from 'node:assert/strict'
import { defaultOptions } from '../core-world.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import {
  durable,
  isolate,
  performAt,
  restart,
  serving,
  startFounders,
  submitAt,
  volatile,
  worldOf,
  writeAt,
} from '../stage.ts'
import { crashAtEachStep, laggard } from './laggards.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

const noTail = { entries: 0, bytes: 0 }

export const snapshots: readonly Scenario[] = [
  {
    origin: 'ZOOKEEPER-2872',
    shows: 'SY9',
    title: 'an incomplete snapshot is never installed',
    mutants: ['M25'],
    isLong: true,
    play() {
      crashAtEachStep('sync.snapshot', { tail: noTail, chunkBytesMax: 1 })
      // A partial snapshot in memory must not be installed either.
      for (let ms = 0; ms < 60; ms += 3) {
        const { world, leader, member, other } = laggard({ seed: ms + 1, tail: noTail, chunkBytesMax: 1, latencyMs: 3 })
        member.start()
        world.runFor(15 + ms)
        world.network.reset(leader, member)
        world.runFor(5)
        leader.crash()
        world.runFor(3000, () => world.isServing([member, other]))
        leader.start()
        writeAt(world, other, 1)
        settle(world)
      }
    },
  },
  {
    origin: 'ZOOKEEPER-3642, ZOOKEEPER-3104',
    shows: 'SY10',
    title: 'a snapshot is durable before NEWLEADER is acknowledged, and the log continues from it',
    mutants: ['X62'],
    play: forSeeds(6, (seed) => {
      const { world, leader, member } = laggard({ seed, tail: noTail, diskMs: 4 })
      member.start()
      assert.ok(world.runFor(3000, () => world.isServing()))
      leader.crash()
      world.runFor(2000, () => world.leader !== undefined)
      restart(member)
      leader.start()
      settle(world)
    }),
  },
  {
    origin: 'ZOOKEEPER-4352',
    shows: 'SY13',
    title: 'a newcomer receives a snapshot if the log of the leader starts at a checkpoint',
    mutants: ['M28'],
    play() {
      const world = worldOf(durable(3, 1), { tail: noTail, checkpointEvery: 5 })
      const [a, b, c, joiner] = world.members as [SimMember, SimMember, SimMember, SimMember]
      startFounders(world, 3)
      writeAt(world, a, 12)
      for (const member of [a, b, c]) member.crash()
      startFounders(world, 3)
      c.crash()
      writeAt(world, a, 5)
      c.start()
      joiner.start()
      settle(world)
      assert.ok(world.marks.has('sync.snapshot'))
    },
  },
  {
    origin: 'ZOOKEEPER-2846, ZOOKEEPER-3526',
    shows: 'SY14',
    title: 'a follower receives a snapshot instead of a DIFF if its first missing entry has been trimmed',
    mutants: ['M28'],
    play() {
      const { world, member } = laggard({ tail: { entries: 3, bytes: 1 << 20 } })
      member.start()
      settle(world)
      assert.ok(world.marks.has('sync.snapshot'))
    },
  },
  {
    origin: 'ZOOKEEPER-3144, ZOOKEEPER-3249',
    shows: 'SY11',
    title: 'node data and stats are the same after a snapshot as after replaying the log',
    mutants: ['M44a'],
    play() {
      const { world, leader, member, other } = laggard({ tail: noTail }, 2)

      const data = new Uint8Array([1, 2, 3])
      performAt(world, other, { type: 'create', path: '/p', data, mode: 'persistent' })
      performAt(world, other, { type: 'create', path: '/p/q', data, mode: 'ephemeral' })
      performAt(world, other, { type: 'create', path: '/p/r', data, mode: 'persistent' })
      performAt(world, other, { type: 'delete', path: '/p/q', version: -1 })
      performAt(world, other, { type: 'setData', path: '/p/r', data, version: 0 })
      member.start()
      settle(world)
      assert.ok(world.marks.has('sync.snapshot'))
      const copy = member.peer?.state.tree.find('/p')
      const original = leader.peer?.state.tree.find('/p')
      assert.deepEqual([copy?.data, copy?.stat()], [original?.data, original?.stat()])
      assert.ok(copy !== undefined && copy.pzxid > copy.mzxid)
    },
  },
  {
    title: 'a snapshot stream resumes when a learner reconnects after a link reset',
    isLong: true,
    play() {
      let resumed = 0
      for (let seed = 1; seed <= 20; seed += 1) {
        const [world, leader, follower, other] = serving(durable(3), {
          seed,
          isChoppy: true,
          tail: noTail,
          chunkBytesMax: 1,
          latencyMs: 5,
        })
        follower.crash()
        writeAt(world, other, 30)
        follower.start()
        const hasSome = (): boolean => (follower.peer?.zab.reception?.chunks ?? 0) >= seed
        assert.ok(world.runFor(2000, hasSome))
        world.network.reset(follower, leader)
        // These writes come after the snapshot.
        submitAt(world, other, 3)
        settle(world)
        if (world.marks.has('sync.snapshotResumed')) resumed += 1
      }
      assert.ok(resumed >= 10, `${resumed} of 20 went on where they were`)
    },
  },
  {
    shows: 'SY18',
    title: 'learners share one snapshot stream, and a late learner gets the next stream',
    isLong: true,
    play: forSeeds(4, (seed) => {
      const world = worldOf(durable(3, 3), { seed, tail: noTail, chunkBytesMax: 1, latencyMs: 5 })
      const leader = startFounders(world, 3)
      writeAt(world, leader, 150)
      const [late, ...early] = world.members.slice(3) as SimMember[]
      for (const member of early) member.start()
      world.runFor(2000, () => (leader.peer?.zab.stream?.dropped ?? 0) > 0)
      late?.start()
      world.network.reset(early[0] as SimMember, leader)
      assert.ok(world.runFor(1000, () => world.marks.has('sync.snapshotAwaited')))
      submitAt(world, leader, 10)
      settle(world)
    }),
  },
  {
    title: 'a snapshot stream does not wait for a learner that stalls midway',
    play() {
      const world = worldOf(durable(3, 2), { tail: noTail, chunkBytesMax: 1, latencyMs: 5 })
      const leader = startFounders(world, 3)
      writeAt(world, leader, 40)
      const [slow, other] = world.members.slice(3) as [SimMember, SimMember]
      slow.start()
      world.runFor(2000, () => (leader.peer?.zab.stream?.dropped ?? 0) > 0)
      slow.pause()
      other.start()
      assert.ok(world.runFor(10_000, () => other.peer?.status.serving === true))
      slow.resume()
      settle(world)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a member joins as long as its snapshot makes progress, even if that takes longer than syncLimitMs',
    mutants: ['X88'],
    play() {
      const [world, leader, late] = serving(durable(3), { seed: 1, latencyMs: 100, chunkBytesMax: 100 })
      writeAt(world, leader, 1)
      late.crash()
      late.wipe()
      writeAt(world, leader, 400)
      late.start()
      const begun = world.now
      assert.ok(world.runFor(60_000, () => world.isServing(world.members)))
      assert.ok(world.now - begun > 2 * world.options.timing.syncLimitMs, `${world.now - begun} ms`)
    },
  },
  {
    title: 'a member that catches up by snapshot and then leads does not add its own clock drift to the log clock',
    play: forSeeds(8, (seed) => {
      const [world, leader, late, other] = serving(durable(3), { seed, tail: noTail, drift: 0.05 })
      writeAt(world, leader)
      isolate(world, late)
      world.runFor(20_000)
      writeAt(world, other, 3)
      const [before, since] = [other.peer?.zab.machine.clockMs as number, world.now]
      world.network.heal()
      assert.ok(world.runFor(5000, () => world.isServing()))
      world.runFor(100)
      leader.ask({ kind: 'transfer', name: late.name })
      assert.ok(world.runFor(5000, () => world.leader === late && world.isServing()))
      writeAt(world, other)
      const aheadMs = (other.peer?.zab.machine.clockMs as number) - before - (world.now - since)
      assert.ok(aheadMs < 100, `the log clock is ${aheadMs} ms early`)
    }),
  },
  ...(['store', 'memory'] as const).map(
    (kind): Scenario => ({
      title: `a learner that has dropped its state is offered a DIFF, and recovers (${kind})`,
      play: forSeeds(4, (seed) => {
        const specs = kind === 'store' ? durable(3) : volatile(3)
        const tail = { entries: 3, bytes: 1 << 20 }
        const world = worldOf(specs, { seed, tail, chunkBytesMax: 1, latencyMs: 5, dropsState: true })
        // In such a world, the second member has a long tail.
        const [first, second, late] = world.members as [SimMember, SimMember, SimMember]
        startFounders(world, 3).ask({ kind: 'transfer', name: first.name })
        assert.ok(world.runFor(5000, () => world.leader === first && world.isServing()))
        writeAt(world, first, 2)
        isolate(world, late)
        world.runFor(3000)
        writeAt(world, first, 30)
        world.network.heal()
        assert.ok(world.runFor(5000, () => world.marks.has('sync.stateDropped')))
        first.crash()
        assert.ok(world.runFor(10_000, () => world.isServing([second, late])))
        assert.ok(world.marks.has(kind === 'store' ? 'sync.reload' : 'sync.wantSnapshot'))
        first.start()
        settle(world)
      }),
    }),
  ),
  {
    title: 'a learner discards its partial snapshot if the same leader then offers a DIFF',
    play: forSeeds(4, (seed) => {
      const tail = { entries: 3, bytes: 1 << 20 }
      const { world, leader, member, other } = laggard(
        { seed, tail, chunkBytesMax: 1, latencyMs: 5, checkpointEvery: 0 },
        30,
      )
      member.start()
      assert.ok(world.runFor(5000, () => (member.peer?.zab.reception?.chunks ?? 0) > 0))
      other.crash()
      Object.assign(world.options, { tail: defaultOptions.tail })
      restart(leader)
      assert.ok(world.runFor(10_000, () => world.isServing([leader, member])))
      assert.equal(member.peer?.zab.reception, undefined)
      other.start()
      settle(world)
    }),
  },
]

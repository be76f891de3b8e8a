/** Scenarios for elections and epochs. */

import assert from 'node:assert/strict'
import type { Following } from '../../../../lib/core/zab/roles.ts'
import { defaultLimits } from '../../../../lib/runtime/limits.ts'
import type { CoreWorld } from '../core-world.ts'
import { Prng } from '../prng.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import {
  durable,
  epochIn,
  isolate,
  others,
  restart,
  restartAll,
  serving,
  submitAt,
  votersOf,
  writeAt,
} from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

export const election: readonly Scenario[] = [
  {
    origin: 'found by the seeded world',
    title: 'a former voter does not make a candidate with a stale configuration retry at the speed of the network',
    play: forSeeds(3, (seed) => {
      const [world, leader, stale, former] = serving(durable(3), { seed })
      for (const member of world.members) writeAt(world, member)
      assert.ok(world.runFor(10_000, () => votersOf(stale).length === 3))
      world.runFor(1000)
      stale.crash()
      const add = [stale, former].map(({ name }) => ({ name, role: 'observer' as const }))
      let code: string | undefined = 'none'
      leader.ask({ kind: 'change', add, remove: [], seats: 1 }, (outcome) => {
        code = outcome.code
      })
      assert.ok(
        world.runFor(9000, () => code === undefined),
        code,
      )
      writeAt(world, former)
      world.runFor(100)
      const epoch = epochIn(world)
      leader.crash()
      stale.start()
      world.runFor(4000)
      const attempts = (former.peer?.zab.epochs.accepted ?? 0) - epoch
      assert.ok(attempts > 0 && attempts <= 1 + 4000 / defaultLimits.timing.electionSettleMs, `${attempts} attempts`)
      leader.start()
      assert.ok(world.runFor(20_000, () => world.isServing()))
      writeAt(world, stale)
    }),
  },
  {
    origin: 'ZOOKEEPER-1154, ZOOKEEPER-917',
    title: 'the voter with the longer log wins the election, and its extra entries are kept',
    mutants: ['X61'],
    play: forSeeds(8, (seed) => {
      const [world, leader, long, short] = serving(durable(3), { seed })
      writeAt(world, long, 2)
      isolate(world, short)
      world.runFor(3000)
      writeAt(world, long, 3)
      leader.crash()
      world.network.heal()
      assert.ok(world.runFor(5000, () => world.isServing([long, short])))
      assert.equal(world.leader, long)
      settle(world)
    }),
  },
  {
    origin: 'the Zab paper',
    title: 'a longer log from an earlier epoch does not win the election',
    mutants: ['M3'],
    play: forSeeds(3, (seed) => {
      const [world, old] = serving(durable(3), { seed })
      const rest = others(world, old)
      writeAt(world, old, 2)
      isolate(world, old)
      submitAt(world, old, 2)
      assert.ok(world.runFor(10_000, () => world.leader !== old && world.isServing(rest)))
      for (const member of world.members) member.crash()
      world.network.heal()
      world.startAll()
      assert.ok(world.runFor(10_000, () => world.isServing()))
      assert.notEqual(world.leader, old)
      settle(world)
    }),
  },
  {
    origin: 'ZOOKEEPER-2307',
    title: 'an epoch promise survives a crash of the member that made it',
    mutants: ['M1'],
    play() {
      for (let steps = 1; steps <= 20; steps += 2) {
        const [world, leader, voter] = serving(durable(3), { seed: steps, diskMs: 20 })
        leader.crash()
        voter.crashAfterSteps = steps
        world.runFor(300)
        voter.crashAfterSteps = undefined
        voter.start()
        leader.start()
        settle(world)
      }
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a prospective leader that crashes right after accepting its own epoch never reuses that epoch',
    mutants: ['M7b'],
    play: forSeeds(4, (seed) => {
      const [world, old, a, b] = serving(durable(3), { seed })
      const before = epochIn(world)
      world.network.hold(a, b, 'newEpoch')
      world.network.hold(b, a, 'newEpoch')
      old.crash()
      const promisedBy = ({ disk }: SimMember): number => disk.image.epochs?.accepted ?? 0
      assert.ok(world.runFor(5000, () => promisedBy(a) > before || promisedBy(b) > before))
      const candidate = promisedBy(a) > before ? a : b
      const promised = promisedBy(candidate)
      candidate.crash()
      world.network.heal()
      candidate.start()
      assert.ok(world.runFor(10_000, () => world.isServing([a, b])))
      assert.ok(epochIn(world) > promised, `epoch ${epochIn(world)} follows ${promised}`)
      old.start()
      settle(world)
    }),
  },
  {
    origin: 'ZOOKEEPER-4269',
    title: 'a voter that crashes while writing its epochs recovers either the old or the new values',
    play() {
      for (let ms = 0; ms < 40; ms += 2) {
        const [world, , writer, voter] = serving(durable(3), { seed: ms + 1, diskMs: 10, isChoppy: true })
        voter.crash()
        writeAt(world, writer, 5)
        voter.start()
        world.runFor(ms)
        voter.crash()
        const { epochs } = voter.disk.image
        assert.ok((epochs?.accepted ?? 0) >= (epochs?.current ?? 0))
        voter.start()
        settle(world)
      }
    },
  },
  {
    origin: 'ZOOKEEPER-3109, ZOOKEEPER-3537',
    title: 'voters with flapping links elect a leader within two election timeouts',
    mutants: ['M13a'],
    play: forSeeds(10, (seed) => {
      const [world, leader] = serving(durable(5), { seed, latencyMs: 20 })
      leader.crash()
      const rest = others(world, leader)
      for (let round = 0; round < 6; round += 1) {
        const [a, b] = world.random('story', '').shuffled(rest) as [SimMember, SimMember]
        world.network.reset(a, b)
        world.runFor(15)
      }
      assert.ok(world.runFor(2 * world.options.timing.syncLimitMs, () => world.isServing(rest)))
      leader.start()
      settle(world)
    }),
  },
  {
    origin: 'ZOOKEEPER-764, ZOOKEEPER-2959, hashicorp/raft#308',
    title: 'acks from non-voters do not count towards a quorum',
    mutants: ['M8'],
    play() {
      const [world, old, a, b] = serving(durable(3, 2))
      writeAt(world, a, 3)
      old.crash()
      world.network.hold(a, b, 'ackNewLeader')
      world.network.hold(b, a, 'ackNewLeader')
      assert.ok(world.runFor(3000, () => world.network.isHolding(a, b) || world.network.isHolding(b, a)))
      world.runFor(1500)
      assert.equal(world.leader, undefined)
      world.network.release(a, b)
      world.network.release(b, a)
      assert.ok(world.runFor(5000, () => world.leader !== undefined))
      old.start()
      settle(world)
    },
  },
  {
    origin: 'Cloudflare 2020-11-02, hashicorp/raft#530',
    title: 'a voter that reaches a follower but not the leader does not depose the leader',
    mutants: ['M13a'],
    play() {
      const [world, leader, cut, linked] = serving(durable(3))
      const epoch = epochIn(world)
      isolate(world, cut, [leader])
      // Later, the leader hands over to the voter that reaches both (broken-links.ts).
      world.runFor(5000)
      writeAt(world, linked, 3)
      assert.equal(world.leader, leader)
      assert.equal(epochIn(world), epoch)
      world.network.heal()
      settle(world)
      assert.equal(epochIn(world), epoch)
    },
  },
  {
    origin: 'Raft, section 9.6 of the thesis',
    title: 'a voter that was isolated for minutes rejoins without triggering an election',
    mutants: ['M13a'],
    play() {
      const [world, leader, cut, linked] = serving(durable(3))
      const epoch = epochIn(world)
      isolate(world, cut)
      world.runFor(600_000)
      writeAt(world, linked, 3)
      world.network.heal()
      settle(world)
      assert.equal(epochIn(world), epoch)
      assert.equal(world.leader, leader)
    },
  },
  {
    origin: 'ZooKeeper internals, leader activation',
    title: 'the epoch of a leader that crashed before a quorum acknowledged NEWLEADER is never reused',
    mutants: ['M7'],
    isLong: true,
    play() {
      for (let steps = 1; steps <= 30; steps += 1) {
        const [world, leader] = serving(durable(3), { seed: steps })
        writeAt(world, leader, 2)
        restartAll(world)
        const candidate = world.members.at(-1) as SimMember
        candidate.crashAfterSteps = steps
        world.runFor(500)
        candidate.crashAfterSteps = undefined
        candidate.start()
        settle(world)
        for (const ids of world.history.leaders.values()) assert.equal(ids.size, 1)
      }
    },
  },
  {
    origin: 'ZOOKEEPER-1277',
    title: 'a leader starts a new epoch before its zxid counter overflows',
    mutants: ['X17', 'X9'],
    play() {
      const [world, leader] = serving(durable(3), { counterLast: 5 })
      const epoch = epochIn(world)
      for (let round = 0; round < 6; round += 1) for (const member of world.members) writeAt(world, member, 3)
      // A follower may learn of the last commit while its leader is moving to the next epoch.
      settle(world)
      assert.equal(world.leader, leader)
      assert.ok(epochIn(world) > epoch + 2)
    },
  },
  {
    origin: 'Jepsen: etcd, Consul; ZOOKEEPER-1675',
    title: 'a leader without a quorum acknowledges no write, answers no linearizable read and steps down',
    mutants: ['M55', 'M12'],
    play() {
      const [world, leader, other] = serving(durable(3))
      writeAt(world, leader)
      isolate(world, leader)
      world.runFor(world.options.timing.syncLimitMs - 100)
      leader.host.read()
      world.runFor(50)
      assert.equal(leader.host.isWaiting, true)
      submitAt(world, leader, 1)
      assert.ok(world.runFor(5000, () => world.leader !== leader && world.leader !== undefined))
      assert.equal(leader.status?.serving, false)
      writeAt(world, other, 2)
      world.network.heal()
      settle(world)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a leader with only one follower out of five voters answers no linearizable read from that follower',
    mutants: ['X86'],
    play() {
      const [world, leader, asker, ...rest] = serving(durable(5))
      writeAt(world, asker)
      for (const side of [leader, asker]) isolate(world, side, rest)
      world.runFor(100)
      asker.host.read()
      world.runFor(500)
      assert.equal(asker.host.isWaiting, true)
      world.network.heal()
      settle(world)
    },
  },
  {
    origin: 'etcd#20418, RedisRaft#19',
    title: 'a leader that resumes after a stall confirms with a quorum before it answers pending reads',
    mutants: ['M55', 'M55b'],
    play() {
      for (let seed = 1; seed <= 6; seed += 1) {
        const [world, leader, other] = serving(durable(3), { seed })
        writeAt(world, leader)
        isolate(world, leader)
        world.runFor(10)
        leader.pause()
        assert.ok(world.runFor(10_000, () => world.leader !== leader && world.leader !== undefined))
        writeAt(world, other, 3)
        leader.resume()
        leader.host.read()
        world.runFor(5)
        world.network.heal()
        settle(world)
      }
      // A quorum that confirms an earlier round proves nothing about this read.
      const [world, leader, writer, third] = serving(durable(3), { isChoppy: true })
      const followers = [writer, third]
      writeAt(world, writer)
      const before = leader.peer?.zab.role
      assert.ok(before?.name === 'leading')
      world.runFor(1000, () => before.round > before.confirmedRound)
      for (const follower of followers) world.network.hold(leader, follower, 'ping')
      leader.host.read()
      world.runFor(200)
      assert.equal(leader.host.isWaiting, true)
      for (const follower of followers) world.network.release(leader, follower)
      assert.ok(third.isUp)
      settle(world)
    },
  },
  {
    title: 'an election is not blocked by a voter that has the most recent log but reaches no quorum',
    play() {
      const [world, leader] = serving(durable(5))
      writeAt(world, leader)
      isolate(world, leader)
      submitAt(world, leader, 3)
      world.runFor(500)
      for (const member of world.members) member.crash()
      world.network.heal()
      const [friend, ...rest] = others(world, leader) as [SimMember, ...SimMember[]]
      isolate(world, leader, rest)
      world.startAll()
      assert.ok(world.runFor(10_000, () => world.isServing([friend, ...rest])))
      world.network.heal()
      settle(world)
    },
  },
  {
    title: 'a member rejects an epoch that it has promised to another leader',
    play() {
      const [world, leader, follower] = serving(durable(3), { isChoppy: true }, { without: ['PossibleMessages'] })
      restart(follower)
      const roleOf = (): Following | undefined => {
        const role = follower.peer?.zab.role
        return role?.name === 'following' ? role : undefined
      }
      assert.ok(world.runFor(2000, () => roleOf() !== undefined))
      const { accepted } = follower.peer?.zab.epochs ?? { accepted: 0 }
      const message = { type: 'newEpoch', attempt: roleOf()?.attempt ?? 0, epoch: accepted - 1 } as const
      follower.receive({ type: 'message', from: leader.id, message })
      settle(world)
      assert.ok(world.marks.has('discovery.promisedElsewhere'))
      assert.equal(follower.peer?.zab.epochs.accepted, accepted)
    },
  },
  {
    title: 'occasional 300 ms event-loop stalls cause no election in an hour',
    isLong: true,
    play() {
      const [world, leader] = serving(durable(3), { timing: defaultLimits.timing })
      const epoch = epochIn(world)
      for (const member of world.members) stallNowAndThen(world, member, 300)
      world.runFor(3_600_000)
      assert.ok(world.members.every(({ pauses }) => pauses > 500))
      assert.equal(world.leader, leader)
      assert.equal(epochIn(world), epoch)
      settle(world)
    },
  },
]

/** Stalls a member for `forMs` about every five seconds. */
function stallNowAndThen(world: CoreWorld, member: SimMember, forMs: number): void {
  const random = new Prng(1, member.name)
  const stall = (): void => {
    member.pause()
    world.after(forMs, () => {
      member.resume()
      world.after(random.exponential(5000), stall)
    })
  }
  world.after(random.exponential(5000), stall)
}

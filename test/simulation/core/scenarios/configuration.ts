/** Scenarios for configuration changes. */

import assert from 'node:assert/strict'
import { featureLevel, oldestCompatibleLevel } from '../../../../lib/core/features.ts'
import type { MembershipOutcome } from '../../../../lib/core/zab/membership/membership-request.ts'
import type { CoreWorld } from '../core-world.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import { specsOf } from '../specs.ts'
import {
  durable,
  foundersOf,
  isolate,
  namesake,
  others,
  relist,
  restart,
  serving,
  startFounders,
  submitAt,
  volatile,
  votersOf,
  worldOf,
  writeAt,
} from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

const isRising = ({ leader }: CoreWorld): boolean =>
  leader?.peer?.zab.configurations.pending?.configuration.features === featureLevel

export const configuration: readonly Scenario[] = [
  {
    origin: 'hashicorp/raft#476, #477, #526',
    shows: 'VO2',
    title: 'an epoch promise from a non-voter does not count towards a quorum',
    mutants: ['M51'],
    play() {
      const [world, old] = serving([...durable(3), namesake('x', 'x'), namesake('y', 'y')])
      const [a, b] = world.members.slice(0, 3).filter((member) => member !== old) as [SimMember, SimMember]
      writeAt(world, a, 2)
      old.crash()
      world.network.hold(a, b, 'ackEpoch')
      world.network.hold(b, a, 'ackEpoch')
      assert.ok(world.runFor(3000, () => world.network.isHolding(a, b) || world.network.isHolding(b, a)))
      world.runFor(1500)
      const isBeyond = (member: SimMember): boolean => {
        const role = member.peer?.zab.role
        return role?.name === 'leading' && role.phase !== 'discovery'
      }
      assert.ok(!world.members.some(isBeyond))
      world.network.release(a, b)
      world.network.release(b, a)
      assert.ok(world.runFor(5000, () => world.leader !== undefined))
      old.start()
      settle(world)
    },
  },
  {
    origin: 'etcd#20995',
    shows: 'MB5',
    title: 'a voter that was replaced while it was down cannot lead or commit with members of its old configuration',
    play() {
      const world = worldOf([...durable(3), namesake('x', 'c')])
      const [a, b, c, x] = world.members as [SimMember, SimMember, SimMember, SimMember]
      startFounders(world, 3)
      writeAt(world, a, 2)
      isolate(world, c, [a, b, x])
      assert.ok(world.runFor(5000, () => world.isServing([a, b])))
      x.start()
      assert.ok(world.runFor(10_000, () => votersOf(a).includes(x.id) && !votersOf(b).includes(c.id)))
      writeAt(world, b, 2)
      // The replaced member reaches only one member of its old configuration.
      world.network.heal()
      isolate(world, c, [a, x])
      isolate(world, b, [a, x])
      submitAt(world, b, 1)
      world.runFor(6000)
      assert.notEqual(world.leader, c)
      assert.notEqual(world.leader, b)
      world.network.heal()
      settle(world)
    },
  },
  {
    origin: 'etcd#10998; ZOOKEEPER-2865',
    shows: 'MB7, MB13',
    title:
      'a member that crashes while its seat is reassigned recovers with the old or new configuration and catches up',
    play() {
      for (let ms = 0; ms < 60; ms += 4) {
        const tail = ms % 8 === 0 ? { entries: 0, bytes: 0 } : { entries: 1000, bytes: 1 << 20 }
        const specs = specsOf(3, 0, (index) => index < 2)
        const [world] = serving(specs, { seed: ms + 1, tail, diskMs: 3 })
        const [a, b, c] = world.members as [SimMember, SimMember, SimMember]
        writeAt(world, a, 2)
        c.crash()
        world.runFor(20)
        c.start()
        world.runFor(60 + ms)
        const victim = world.leader === a ? b : a
        victim.crash()
        world.runFor(30)
        victim.start()
        world.runFor(1000)
        settle(world)
        assert.ok(votersOf(a).includes(c.id))
      }
    },
  },
  {
    origin: 'hashicorp/raft: membership',
    shows: 'MB14',
    title: 'an uncommitted configuration is reverted when its log entry is truncated',
    mutants: ['X4'],
    play: forSeeds(4, (seed) => {
      const world = worldOf([...durable(3), namesake('x', 'c')], { seed })
      const [a, b, c, x] = world.members as [SimMember, SimMember, SimMember, SimMember]
      const leader = startFounders(world, 3)
      const mates = [a, b, c].filter((member) => member !== leader) as [SimMember, SimMember]
      const gone = leader === c ? undefined : c
      if (gone === undefined) return
      const spare = mates.find((member) => member !== gone) as SimMember
      writeAt(world, leader, 2)
      gone.crash()
      world.network.hold(leader, spare, 'propose')
      world.runFor(50)
      x.start()
      // When the leader crashes, only its own log contains the change.
      const isPending = (): boolean => leader.peer?.zab.configurations.pending !== undefined
      const reached = world.runFor(6000, isPending)
      leader.crash()
      x.crash()
      world.network.release(leader, spare)
      gone.start()
      assert.ok(world.runFor(8000, () => world.isServing([spare, gone])))
      writeAt(world, spare, 2)
      leader.start()
      assert.ok(world.runFor(5000, () => world.isServing([spare, gone, leader])))
      assert.deepEqual([...votersOf(leader)], [...votersOf(spare)])
      if (reached) assert.ok(world.marks.has('sync.truncated'))
      x.start()
      world.runFor(3000)
      gone.crash()
      settle(world)
    }),
  },
  {
    origin: 'embedded-coord, seed 30956',
    shows: 'MB2',
    title: 'two voters that are both being demoted do not pass leadership back and forth forever',
    mutants: ['X74', 'X75'],
    play: forSeeds(6, (seed) => {
      const [world, leader, other, third] = serving(durable(3), { seed })
      // Without the third voter, each can only hand over to the other.
      if (seed % 2 === 0) third.crash()
      const codes: (string | undefined)[] = []
      for (const member of [leader, other]) {
        const add = [{ name: member.name, role: 'observer' as const }]
        member.ask({ kind: 'change', add, remove: [], seats: undefined }, ({ code }) => codes.push(code))
      }
      assert.ok(
        world.runFor(8000, () => codes.length === 2),
        `seed ${seed}: both are answered`,
      )
      // Without the third member, no voter would remain.
      const isAlone = !third.isUp
      assert.deepEqual(codes.filter(Boolean), isAlone ? ['COORD_NEW_CONFIG_NO_QUORUM'] : [])
      assert.deepEqual([...votersOf(leader)], [isAlone ? leader.id : third.id])
      assert.ok(world.history.terms <= 6, `${world.history.terms} terms`)
      third.start()
      settle(world)
    }),
  },
  {
    shows: 'MB3',
    title: 'an election succeeds although a voter that is being removed has the most recent log',
    play() {
      let met = 0
      for (let seed = 1; seed <= 10; seed += 1) {
        const [world, leader] = serving(durable(3, 1), { seed, seats: 3 })
        const newcomer = world.member('d')
        const [keeper, loser] = others(world, leader).filter((member) => member !== newcomer) as [SimMember, SimMember]
        writeAt(world, leader)
        leader.ask({
          kind: 'change',
          add: [
            { name: loser.name, role: 'observer' },
            { name: 'd', role: 'voter' },
          ],
          remove: [],
          seats: undefined,
        })
        const isIn = (member: SimMember): boolean => votersOf(member).includes(newcomer.id)
        const isPendingAt = (member: SimMember): boolean =>
          isIn(member) && member.peer?.zab.configurations.pending !== undefined
        // The header sometimes arrives in the same turn.
        if (!world.runFor(5000, () => isPendingAt(keeper))) continue
        // The next header and later entries reach only the voter that is being removed.
        world.network.block(leader, keeper)
        world.network.block(leader, newcomer)
        const isSettled = (): boolean => isIn(loser) && !isPendingAt(loser)
        if (!world.runFor(1000, isSettled)) continue
        leader.crash()
        world.network.heal()
        assert.ok(
          world.runFor(10_000, () => world.isServing([keeper, loser, newcomer])),
          `seed ${seed}: they go on without the leader`,
        )
        met += world.marks.get('discovery.bystander') ?? 0
        leader.start()
        settle(world)
      }
      assert.ok(met > 0, 'with one that was ahead')
    },
  },
  {
    title: 'a configuration change is reverted if its new voters fail before it is committed',
    play() {
      const world = worldOf(specsOf(1, 2, (index) => index === 0))
      world.startAll()
      const [a, b, c] = world.members as [SimMember, SimMember, SimMember]
      const isGrowing = (): boolean => votersOf(a).length === 3 && a.peer?.zab.configurations.active.length === 2
      assert.ok(world.runFor(10_000, isGrowing))
      b.crash()
      c.crash()
      assert.ok(world.runFor(20_000, () => votersOf(a).length === 1 && world.isServing([a])))
      assert.equal(world.marks.get('membership.givenUp'), 1)
      writeAt(world, a)
      b.start()
      c.start()
      assert.ok(world.runFor(20_000, () => votersOf(a).length === 3))
      settle(world)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a follower does not infer a commit while the leader may still revert a configuration change',
    mutants: ['C7'],
    play: forSeeds(3, (seed) => {
      const world = worldOf(durable(1, 2), { seed, seats: 3 })
      world.startAll()
      const [leader, ...newcomers] = world.members as [SimMember, ...SimMember[]]
      const isGrowing = (): boolean =>
        votersOf(leader).length === 3 && leader.peer?.zab.configurations.active.length === 2
      assert.ok(world.runFor(10_000, isGrowing))
      // The newcomers receive the leader's proposals, but their acks are blocked.
      for (const newcomer of newcomers) world.network.block(newcomer, leader)
      assert.ok(world.runFor(20_000, () => votersOf(leader).length === 1))
      world.network.heal()
      settle(world)
    }),
  },
  {
    title: 'the list of bootstrap members can be changed one address at a time',
    play() {
      const world = worldOf(durable(3, 1), { seats: 3 })
      const [a, b, c, d] = world.members as [SimMember, SimMember, SimMember, SimMember]
      startFounders(world, 3)
      const list = [b, c, d].map(({ spec }) => spec.address)
      for (const member of [b, c, d]) {
        relist(member, list)
        restart(member)
        assert.notDeepEqual(foundersOf(c), list)
        assert.ok(world.runFor(10_000, () => world.isServing()))
      }
      assert.ok(world.runFor(10_000, () => foundersOf(b).join() === list.join()))
      // The new founder replaces the old founder, so a quorum with a founder still exists.
      a.crash()
      assert.ok(world.runFor(20_000, () => votersOf(b).includes(d.id)))
      for (const member of [b, c]) writeAt(world, member)
    },
  },
  {
    title: 'the list of bootstrap members can grow from one to three and shrink again',
    play() {
      const [world] = serving(durable(1, 2))
      const [a, b, c] = world.members as [SimMember, SimMember, SimMember]
      for (const founders of [[a, b, c], [a]]) {
        const list = founders.map(({ spec }) => spec.address)
        for (const member of world.members) {
          relist(member, list)
          restart(member)
          assert.ok(world.runFor(10_000, () => world.isServing()))
        }
        if (founders.length === 1) {
          restart(a)
        }
        assert.ok(
          world.runFor(10_000, () => world.isServing() && foundersOf(a).join() === list.join()),
          list.join(),
        )
      }
      settle(world)
    },
  },
  {
    title: 'the feature level rises only once every member supports it, and older members are then rejected',
    play() {
      const specs = durable(3, 1).map((spec) => ({
        ...spec,
        features: spec.name === 'c' ? oldestCompatibleLevel : featureLevel,
      }))
      const world = worldOf(specs)
      const [a, b, c] = world.members as [SimMember, SimMember, SimMember]
      startFounders(world, 3)
      const level = (): number | undefined => a.peer?.zab.configurations.latest?.configuration.features
      world.runFor(20_000)
      assert.equal(level(), oldestCompatibleLevel)
      c.crash()
      Object.assign(c.spec, { features: featureLevel })
      c.start()
      assert.ok(world.runFor(10_000, () => level() === featureLevel))
      // A member with the previous version is rejected with an explanation.
      const late = world.member('d')
      Object.assign(late.spec, { features: oldestCompatibleLevel })
      late.start()
      assert.ok(world.runFor(10_000, () => late.refusals.includes('COORD_PROTOCOL')))
      writeAt(world, b)
    },
  },
  {
    title: 'the feature level does not rise while a voter with the old version is down during a rolling upgrade',
    play() {
      for (const down of [0, 1, 2]) {
        const [world] = serving(durable(3).map((spec) => ({ ...spec, features: oldestCompatibleLevel })))
        const away = world.members[down] as SimMember
        const rest = others(world, away)
        away.crash()
        for (const member of rest) {
          member.crash()
          Object.assign(member.spec, { features: featureLevel })
          member.start()
          assert.ok(world.runFor(10_000, () => world.isServing(rest)))
        }
        world.runFor(5000)
        away.start()
        assert.ok(world.runFor(10_000, () => world.isServing()))
        assert.deepEqual(away.refusals, [])
        writeAt(world, away)
      }
    },
  },
  {
    title: 'members that crash at any step while the feature level rises apply each entry at the same level',
    isLong: true,
    play() {
      for (const victims of ['leader', 'follower', 'all'] as const)
        for (let steps = 0; steps < 40; steps += 2) {
          const specs = durable(3).map((spec) => ({ ...spec, features: oldestCompatibleLevel }))
          const [world] = serving(specs, { seed: steps, checkpointEvery: 2 })
          for (const member of world.members) {
            submitAt(world, world.leader as SimMember, 2)
            Object.assign(member.spec, { features: featureLevel })
            restart(member)
            assert.ok(world.runFor(10_000, () => world.isServing() || isRising(world)))
          }
          assert.ok(world.runFor(10_000, () => isRising(world)))
          const leader = world.leader as SimMember
          const crashAt = world.steps + steps
          leader.host.openSession(30_000)
          world.runFor(1000, () => world.steps >= crashAt)
          const crashed = { leader: [leader], follower: others(world, leader).slice(0, 1), all: world.members }[victims]
          for (const member of crashed) member.crash()
          world.runFor(steps % 4 === 0 ? 0 : 3000)
          for (const member of crashed) member.start()
          assert.ok(world.runFor(10_000, () => world.isServing() && world.leader?.peer?.zab.level === featureLevel))
          settle(world)
        }
    },
  },
  {
    title: 'the feature level rises once no process of an older release is using a shared member',
    play() {
      const specs = durable(3).map((spec) => ({
        ...spec,
        sharedFeatureLevel: spec.name === 'c' ? oldestCompatibleLevel : undefined,
      }))
      const [world] = serving(specs)
      const c = world.member('c')
      const level = (): number | undefined => c.peer?.zab.configurations.latest?.configuration.features
      world.runFor(20_000)
      assert.equal(level(), oldestCompatibleLevel)
      const { epoch } = c.status ?? {}
      Object.assign(c.spec, { sharedFeatureLevel: undefined })
      assert.ok(world.runFor(10_000, () => level() === featureLevel))
      // Raising the feature level does not require a new epoch.
      assert.equal(c.status?.epoch, epoch)
      writeAt(world, c)
    },
  },
  {
    title: 'a shared member that supports the active feature level is admitted even if older processes may share it',
    play() {
      const specs = durable(1, 1).map((spec) => ({
        ...spec,
        sharedFeatureLevel: spec.name === 'b' ? oldestCompatibleLevel : undefined,
      }))
      const world = worldOf(specs)
      const [a, b] = world.members as [SimMember, SimMember]
      a.start()
      assert.ok(world.runFor(5000, () => world.isServing([a])))
      assert.equal(a.peer?.zab.level, featureLevel)
      b.start()
      assert.ok(world.runFor(10_000, () => world.isServing([a, b])))
      assert.deepEqual(b.refusals, [])
      writeAt(world, b)
    },
  },
  {
    title: 'the feature level waits for observers, so an observer that is upgraded last keeps serving',
    mutants: ['X91'],
    play() {
      const specs = durable(3, 1).map((spec) => ({ ...spec, features: oldestCompatibleLevel }))
      const [world] = serving(specs, { seats: 3 })
      const observer = world.member('d')
      for (const member of others(world, observer)) {
        member.crash()
        Object.assign(member.spec, { features: featureLevel })
        member.start()
        assert.ok(world.runFor(10_000, () => world.isServing()))
      }
      world.runFor(5000)
      assert.deepEqual(observer.refusals, [])
      writeAt(world, observer)
    },
  },
  {
    title: 'an absent observer does not keep an offline upgrade below the oldest compatible level',
    play() {
      const [world] = serving(
        durable(3, 1).map((spec) => ({ ...spec, features: 3 })),
        { seats: 3 },
      )
      world.runFor(1000)
      const voters = others(world, world.member('d'))
      for (const member of world.members) member.crash()
      for (const member of voters) {
        Object.assign(member.spec, { features: undefined })
        member.start()
      }
      assert.ok(world.runFor(10_000, () => world.leader?.peer?.zab.level === oldestCompatibleLevel))
    },
  },
  {
    title: 'the level of old stores with different tails rises, at whichever step the leader crashes',
    play: forSeeds(60, (seed) => {
      const [world, first] = serving(
        durable(3).map((spec) => ({ ...spec, features: 4 })),
        { seed },
      )
      const [early, late] = others(world, first) as [SimMember, SimMember]
      for (const stopped of [early, late]) {
        writeAt(world, first, 3)
        stopped.crash()
      }
      submitAt(world, first, 2)
      world.runFor(50)
      first.crash()
      for (const member of world.members) Object.assign(member.spec, { features: undefined })
      // The third member stays away, so its log is the longest or the shortest.
      const absent = seed % 2 === 0 ? first : early
      for (const member of others(world, absent)) member.start()
      const leading = () => world.running.find(({ peer }) => peer?.zab.role.name === 'leading')
      assert.ok(world.runFor(10_000, () => leading() !== undefined))
      const leader = leading() as SimMember
      leader.crashAfterSteps = 1 + Math.floor(seed / 2)
      const servesEarly = () =>
        world.running.some(({ status, peer }) => status?.serving && (peer?.zab.level ?? 0) < oldestCompatibleLevel)
      assert.ok(world.runFor(20_000, () => servesEarly() || !world.running.includes(leader)))
      assert.equal(servesEarly(), false)
      leader.start()
      assert.ok(world.runFor(20_000, () => servesEarly() || world.isServing()))
      for (const { peer } of world.running) assert.equal(peer?.zab.level, oldestCompatibleLevel)
      absent.start()
      assert.ok(world.runFor(20_000, () => world.members.every(({ peer }) => peer?.zab.level === featureLevel)))
      writeAt(world, absent)
      settle(world)
    }),
  },
  {
    origin: 'found by the seeded world',
    title: 'a sole voter can leave although it is the leader, because a remaining member is promoted first',
    mutants: ['Y7'],
    play: forSeeds(10, (seed) => {
      const [world, leader] = serving(volatile(3), { seed })
      writeAt(world, leader, 3)
      let answers = 0
      const answered = ({ code }: MembershipOutcome): void => {
        assert.equal(code, undefined)
        answers += 1
      }
      leader.ask({ kind: 'change', add: [], remove: [], seats: 1 }, answered)
      assert.ok(world.runFor(10_000, () => answers === 1 && votersOf(leader).length === 1))
      const voter = world.leader as SimMember
      assert.deepEqual(votersOf(voter), [voter.id])
      voter.ask({ kind: 'close' }, answered)
      assert.ok(world.runFor(10_000, () => answers === 2))
      voter.crash()
      const stay = others(world, voter)
      assert.ok(world.runFor(10_000, () => world.isServing(stay)))
      for (const member of stay) writeAt(world, member)
    }),
  },
]

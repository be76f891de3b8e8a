/** Scenarios for bootstrap and repeated bootstrap. */
import assert from 'node:assert/strict'
import { settle } from '../run-seed.ts'
import type { MemberSpec, SimMember } from '../sim-member.ts'
import { specsOf } from '../specs.ts'
import { durable, isolate, others, restart, startFounders, volatile, worldOf, writeAt } from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

export const founding: readonly Scenario[] = [
  {
    origin: 'ZooKeeper, two bootstraps',
    title: 'bootstrap creates exactly one ensemble if any bootstrap member crashes at any step',
    mutants: ['X39'],
    isLong: true,
    play() {
      for (const isDurable of [true, false]) {
        for (let steps = 1; steps <= 45; steps += 1) {
          const specs = specsOf(3, 0, () => isDurable)
          const world = worldOf(specs, { seed: steps, diskMs: 4, isChoppy: true })
          world.startAll()
          const victim = world.members[steps % 3] as SimMember
          victim.crashAfterSteps = steps
          world.runFor(300)
          victim.crashAfterSteps = undefined
          if (!isDurable && world.members.some(({ peer }) => peer?.zab.membershipState.presence === 'member')) continue
          victim.start()
          settle(world)
          assert.equal(new Set(world.members.map(({ peer }) => peer?.zab.membershipState.cluster)).size, 1)
        }
      }
    },
  },
  {
    title: 'bootstrap starts over if all bootstrap members but one lose their state',
    play() {
      let reached = 0
      for (let seed = 1; seed <= 20; seed += 1) {
        const world = worldOf(volatile(3), { seed, latencyMs: 20 })
        world.startAll()
        const survivor = world.members.find((_, index) => index === seed % 3) as SimMember
        world.runFor(3000, () => survivor.peer?.zab.membershipState.presence === 'founded')
        const isEarly = world.members.every(({ peer }) => {
          const role = peer?.zab.role
          return role?.name !== 'leading' || role.phase === 'discovery'
        })
        if (!isEarly) continue
        reached += 1
        for (const other of others(world, survivor)) other.crash()
        world.runFor(50)
        for (const other of others(world, survivor)) other.start()
        settle(world)
      }
      assert.ok(reached > 5)
    },
  },
  {
    shows: 'MB9',
    title: 'bootstrap fails if the bootstrap members have different peer lists',
    play() {
      const specs = durable(3).map((spec) =>
        spec.name === 'b'
          ? { ...spec, founders: spec.founders.filter((address) => !address.startsWith('host-c')) }
          : spec,
      )
      const world = worldOf(specs)
      world.startAll()
      assert.ok(!world.runFor(10_000, () => world.leader !== undefined))
      assert.ok(world.member('a').refusals.includes('COORD_FOUNDERS_DIFFER'))
    },
  },
  {
    origin: 'found by the lifetimes of ensembles',
    title: 'a bootstrap member that has only the initial configuration detects that a majority lost its state',
    mutants: ['X82'],
    play: forSeeds(5, (seed) => {
      const world = worldOf(
        specsOf(4, 0, (index) => index > 1),
        { seed },
      )
      const [a, b, c, d] = world.members as [SimMember, SimMember, SimMember, SimMember]
      world.startAll()
      assert.ok(world.runFor(5000, () => c.peer?.zab.membershipState.presence === 'founded'))
      isolate(world, c)
      world.runFor(100)
      c.crash()
      assert.ok(world.runFor(10_000, () => world.isServing([a, b, d])))
      writeAt(world, d, 2)
      for (const forgetful of [a, b]) forgetful.crash()
      assert.ok(world.runFor(10_000, () => d.status?.serving === false))
      world.network.heal()
      for (const member of [a, b, c]) member.start()
      assert.ok(world.runFor(10_000, () => world.members.every(({ status }) => status?.majorityLost === true)))
      assert.equal(c.peer?.zab.membershipState.presence, 'founded')
    }),
  },
  {
    origin: 'found by the lifetimes of ensembles',
    title:
      'acks from an abandoned ensemble do not make a bootstrap member appear to have lost data in the next ensemble',
    mutants: ['X81'],
    play() {
      let reached = 0
      for (let seed = 1; seed <= 6; seed += 1) {
        const world = worldOf(
          specsOf(5, 0, (index) => index === 1),
          { seed },
        )
        const voter = world.members[1] as SimMember
        for (const from of others(world, voter))
          for (const to of others(world, from)) world.network.hold(from, to, 'ackNewLeader')
        world.startAll()
        const knowsWhatItHas = (member: SimMember): boolean => member.peer?.zab.watermarks.of(voter.id) !== undefined
        world.runFor(3000, () => others(world, voter).some(knowsWhatItHas))
        const leader = others(world, voter).find(knowsWhatItHas)
        if (leader === undefined) continue
        const before = voter.peer?.zab.membershipState.cluster
        const forgetful = others(world, voter).filter((member) => member !== leader)
        for (const member of forgetful) member.crash()
        for (const from of world.members) for (const to of others(world, from)) world.network.release(from, to)
        world.runFor(100)
        for (const member of forgetful) member.start()
        const isOfNext = (): boolean => {
          const { membershipState } = voter.disk.image
          return membershipState?.presence === 'founded' && membershipState.cluster !== before
        }
        if (!world.runFor(10_000, isOfNext)) continue
        reached += 1
        restart(voter)
        settle(world)
      }
      assert.ok(reached > 1, `${reached} times`)
    },
  },
  {
    origin: 'a rule of this library',
    title: 'a bootstrap member that returns with the disk of a superseded ensemble does not disrupt the new ensemble',
    play() {
      const [one, two, old] = durable(3) as [MemberSpec, MemberSpec, MemberSpec]
      const blank = { ...old, name: 'x', alias: old.name }
      const world = worldOf([one, two, old, blank])
      const [a, b, c, x] = world.members as [SimMember, SimMember, SimMember, SimMember]
      startFounders(world, 3)
      for (const member of [a, b, c]) member.crash()
      // All disks are replaced.
      for (const member of [a, b]) member.wipe()
      for (const member of [a, b, x]) member.start()
      assert.ok(world.runFor(10_000, () => world.isServing([a, b, x])))
      writeAt(world, a)
      x.crash()
      c.start()
      assert.ok(world.runFor(5000, () => c.isSuperseded))
      world.runFor(1000)
      assert.ok(world.isServing([a, b]))
      writeAt(world, a)
    },
  },
]

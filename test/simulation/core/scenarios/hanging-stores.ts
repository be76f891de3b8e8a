/** Scenarios in which a member's store hangs. */

import assert from 'node:assert/strict'
import type { MembershipOutcome } from '../../../../lib/core/zab/membership/membership-request.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import { durable, epochIn, isolate, restart, serving, submitAt, writeAt } from '../stage.ts'
import type { Scenario } from './scenario.ts'
import { forSeeds } from './scenario.ts'

const slowMs = 30_000

export const hangingStores: readonly Scenario[] = [
  {
    title: 'LG18: a hung store on any one member delays no write from any member',
    mutants: ['C8', 'C9', 'C10'],
    play: forSeeds(12, (seed) => {
      const [world] = serving(durable(3), { seed })
      for (const member of world.members) writeAt(world, member)
      const epoch = epochIn(world)
      const slow = world.members[seed % 3] as SimMember
      slow.diskStalledUntil = world.now + slowMs
      for (let round = 0; round < 3; round += 1) {
        for (const writer of world.members) {
          submitAt(world, writer, 1)
          const isWritten = world.runFor(100, () => !writer.host.isWaiting)
          assert.ok(isWritten, `${writer.name} waits for the disk of ${slow.name}`)
        }
        world.runFor(3000)
      }
      assert.equal(epochIn(world), epoch)
      assert.ok(world.isServing())
      // The slow member loses entries that it has served, but the others have them on disk.
      restart(slow)
      settle(world)
    }),
  },
  {
    title: 'a member whose store falls far behind abandons its role unless it is needed for a quorum',
    mutants: ['C11', 'X84'],
    play() {
      const [world, leader, follower, gone] = serving(durable(3), { tail: { entries: 1000, bytes: 1 << 10 } })
      writeAt(world, follower)
      gone.crash()
      world.runFor(500)
      leader.diskStalledUntil = world.now + slowMs
      const data = new Uint8Array(1 << 13)
      while (follower.host.write({ type: 'create', path: '/s-', data, mode: 'persistent-sequential' })) {
        // Submit as many writes as the session may have in flight.
      }
      world.runFor(3000)
      assert.equal(leader.status?.role, 'leading')
      gone.start()
      assert.ok(world.runFor(5000, () => world.isServing([follower, gone])))
      assert.ok(world.marks.has('store.behind'))
      assert.ok(leader.diskStalledUntil > world.now)
      settle(world)
    },
  },
  {
    title: 'LG18: the ensemble recovers without a prospective leader whose store hangs',
    play: forSeeds(10, (seed) => {
      const [world, first, next, other] = serving(durable(3), { seed })
      for (const member of [next, other]) writeAt(world, member)
      first.crash()
      next.diskStalledUntil = world.now + 30_000
      first.start()
      assert.ok(world.runFor(20_000, () => world.isServing([first, other])))
      settle(world)
    }),
  },
  {
    title: 'a voter whose store already hangs is not elected',
    mutants: ['X35'],
    play: forSeeds(8, (seed) => {
      const [world, leader, ...followers] = serving(durable(5), { seed })
      const slow = followers[seed % 4] as SimMember
      const healthy = followers.filter((member) => member !== slow)
      writeAt(world, leader)
      slow.diskStalledUntil = world.now + slowMs
      // Only the slow voter receives the last write, so it has the best log.
      isolate(world, leader, healthy)
      submitAt(world, leader, 1)
      world.runFor(50)
      leader.crash()
      const isReplaced = world.runFor(10_000, () => {
        assert.notEqual(slow.status?.role, 'leading')
        return world.isServing(healthy)
      })
      assert.ok(isReplaced)
      for (const member of healthy) writeAt(world, member)
    }),
  },
  {
    origin: 'found by the core simulation',
    title: 'a leader whose store hangs yields to a quorum that only its follower can reach',
    play: forSeeds(6, (seed) => {
      const [world, leader, between, cutOff] = serving(durable(3), { seed })
      writeAt(world, between)
      isolate(world, cutOff, [leader])
      leader.diskStalledUntil = world.now + 4 * slowMs
      submitAt(world, between, 1)
      assert.ok(world.runFor(10_000, () => !between.host.isWaiting && world.isServing([between, cutOff])))
      assert.ok(world.marks.has('store.hangsInPartition'))
      writeAt(world, cutOff)
    }),
  },
  {
    title: 'a leader whose store hangs stays while its followers form a quorum, although a voter cannot reach it',
    play() {
      const [world, leader, first, second, third, cutOff] = serving(durable(5))
      writeAt(world, first)
      // No follower reaches every member, so leadership is not transferred either.
      isolate(world, cutOff, [leader, second, third])
      isolate(world, first, [second])
      const epoch = epochIn(world)
      leader.diskStalledUntil = world.now + slowMs
      for (let round = 0; round < 5; round += 1) {
        writeAt(world, first)
        world.runFor(3000)
      }
      assert.equal(epochIn(world), epoch)
    },
  },
  {
    title: 'a leader whose store hangs stays if only an observer cannot reach it',
    play() {
      const [world, leader, ...rest] = serving(durable(3, 1), { seats: 3 })
      const observer = world.member('d')
      const [follower, gone] = rest.filter((member) => member !== observer) as [SimMember, SimMember]
      writeAt(world, follower)
      gone.crash()
      isolate(world, observer, [leader])
      leader.diskStalledUntil = world.now + slowMs
      submitAt(world, follower, 1)
      assert.ok(!world.runFor(15_000, () => !world.isServing([leader, follower])))
    },
  },
  {
    origin: 'found by the seeded world',
    title: 'a leadership transfer that a hung store blocks fails with COORD_TIMEOUT',
    mutants: ['X85'],
    play: forSeeds(5, (seed) => {
      const [world, leader, follower, gone] = serving(durable(3), { seed })
      writeAt(world, leader)
      gone.crash()
      world.runFor(100)
      leader.diskStalledUntil = world.now + slowMs
      submitAt(world, leader, 1)
      // After this delay the store counts as hung.
      world.runFor(3_000)
      let outcome: MembershipOutcome | undefined
      leader.ask({ kind: 'transfer', name: follower.name }, (answer) => {
        outcome = answer
      })
      assert.ok(world.runFor(10_000, () => outcome !== undefined))
      assert.equal(outcome?.code, 'COORD_TIMEOUT')
      assert.equal(leader.status?.role, 'leading')
      assert.ok(world.isServing([leader, follower]))
      gone.start()
      settle(world)
    }),
  },
]

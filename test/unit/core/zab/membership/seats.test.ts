/** Property tests for seat assignment, over random configurations and sets of reachable members. */
import assert from 'node:assert/strict'
import {
  type Configuration,
  hasFounder,
  type MemberId,
  type MemberRecord,
  memberIdFrom,
  membersOf,
} from '../../../../../lib/core/zab/configuration.ts'
import { type Attendance, nextSeating, withoutVoter } from '../../../../../lib/core/zab/membership/seats.ts'
import type { PreferredRole } from '../../../../../lib/core/zab/message.ts'
import { Random } from '../../../../../lib/testing/random.ts'

type Presence = 'stable' | 'present' | 'absent' | 'failed'

interface Situation {
  readonly configuration: Configuration
  readonly attendance: Attendance
  readonly presence: ReadonlyMap<MemberId, Presence>
}

const letters = 'abcdefghi'.split('')

/** Generates one to nine members, including some voters and founders. The leader is the first voter. */
function situationOf(seed: number): Situation {
  const random = new Random(seed, 'seats')
  const count = random.between(1, letters.length)
  const members: MemberRecord[] = letters.slice(0, count).map((letter) => ({
    id: memberIdFrom(letter),
    name: letter,
    address: `host-${letter}`,
  }))
  const size = random.between(1, count)
  const founders = members.filter((_, index) => index === 0 || random.chance(0.4)).map(({ address }) => address)
  const pinned = members.filter(() => random.chance(0.1)).map(({ name }) => name)
  // The leader is not necessarily a founder.
  const voters = random.chance(0.5) ? members.slice(0, size) : members.slice(0, size).reverse()
  const presence = new Map<MemberId, Presence>(
    members.map(({ id }) => [id, random.pick(['stable', 'stable', 'present', 'absent', 'failed'])]),
  )
  const leader = voters[0]?.id as MemberId
  presence.set(leader, 'stable')
  const wishes = new Map(
    members.map(({ id }) => [id, random.pick<PreferredRole>(['auto', 'auto', 'voter', 'observer', 'leaving'])]),
  )
  const is = (id: MemberId, ...wanted: readonly Presence[]): boolean => wanted.includes(presence.get(id) as Presence)
  return {
    configuration: {
      voters,
      observers: members.slice(size),
      founders,
      seats: random.pick([1, 3, 5, 7]),
      features: 1,
      pinned,
      removed: [],
    },
    attendance: {
      leader,
      isPresent: (id) => is(id, 'stable', 'present'),
      isStable: (id) => is(id, 'stable'),
      hasFailed: (id) => is(id, 'failed'),
      preferredRoleOf: (id) => (is(id, 'stable', 'present') ? wishes.get(id) : undefined),
    },
    presence,
  }
}

const situations = Array.from({ length: 3000 }, (_, index) => situationOf(index + 1))
const without = (list: readonly MemberRecord[], other: readonly MemberRecord[]): MemberRecord[] =>
  list.filter((member) => !other.includes(member))

describe('automatic voter selection', () => {
  it('MB10: adds voters up to the configured count, and demotes a healthy voter only to promote a bootstrap member', () => {
    let passed = 0
    let filled = 0
    for (const { configuration, attendance, presence } of situations) {
      const next = nextSeating(configuration, attendance)
      if (next === undefined) continue
      const lost = without(configuration.voters, next.voters)
      const gained = without(next.voters, configuration.voters)
      if (lost.length === 0) {
        filled += 1
        assert.equal(next.voters.length % 2, 1)
        assert.ok(next.voters.length <= configuration.seats)
        continue
      }
      passed += 1
      assert.deepEqual([lost.length, gained.length], [1, 1])
      const [[loser], [winner]] = [lost, gained] as [[MemberRecord], [MemberRecord]]
      const isForFounder =
        configuration.founders.includes(winner.address) && !configuration.founders.includes(loser.address)
      assert.ok(presence.get(loser.id) === 'failed' || isForFounder)
    }
    assert.ok(passed > 100 && filled > 100, `${passed} passed on, ${filled} filled`)
  })

  it('never shrinks the voter set, and keeps the leader and at least one bootstrap member as voters', () => {
    for (const { configuration, attendance } of situations) {
      const next = nextSeating(configuration, attendance)
      if (next === undefined) continue
      assert.ok(next.voters.length >= configuration.voters.length)
      assert.ok(next.voters.some(({ id }) => id === attendance.leader))
      if (hasFounder(configuration)) assert.ok(hasFounder(next))
      assert.deepEqual(idsOf(next), idsOf(configuration), 'nobody gets lost')
    }
  })

  it('only promotes members that are up to date, are willing to vote and were not demoted by an operator', () => {
    for (const { configuration, attendance } of situations) {
      for (const { id, name } of without(nextSeating(configuration, attendance)?.voters ?? [], configuration.voters)) {
        assert.ok(attendance.isStable(id))
        assert.ok(['auto', 'voter'].includes(attendance.preferredRoleOf(id) as PreferredRole))
        assert.ok(!configuration.pinned.includes(name))
      }
    }
  })

  it('converges to a stable voter set when no member joins or leaves', () => {
    for (const { configuration, attendance } of situations) {
      let steps = 0
      for (let next: Configuration | undefined = configuration; next !== undefined; steps += 1)
        next = nextSeating(next, attendance)
      assert.ok(steps <= 2 * letters.length, `${steps} steps`)
    }
  })
})

describe('removing a voter', () => {
  it('promotes an observer in its place, or shrinks the voter set to an odd size', () => {
    for (const { configuration, attendance } of situations) {
      const leaver = configuration.voters.at(-1) as MemberRecord
      const next = withoutVoter(configuration, leaver.id, attendance)
      assert.ok(!idsOf(next).includes(leaver.id))
      assert.equal(idsOf(next).length, idsOf(configuration).length - 1)
      assert.ok(next.voters.length <= configuration.voters.length)
      assert.ok(next.voters.length === 0 || next.voters.length % 2 === 1)
    }
  })
})

function idsOf(configuration: Configuration): readonly MemberId[] {
  return membersOf(configuration)
    .map(({ id }) => id)
    .sort()
}

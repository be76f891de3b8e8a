/**
 * Heals the voter set of an ensemble with a bootstrap lease (rule R11 in core/lease/README.md). The rules in seats.ts
 * give a voter time to restart. With a lease, a stopped voter never returns, and a deploy may stop the next voter within
 * seconds.
 *
 * Each step is an ordinary configuration change, so a voter that is wrongly taken for dead costs no safety. That voter
 * becomes an observer, and can be promoted again.
 */
import { type Configuration, type MemberId, type MemberRecord, membersOf } from '../configuration.ts'
import { type Attendance, candidatesOf, oddUpTo, withVoters } from './seats.ts'

/** The leader's view of the members, with the distinctions that healing needs. */
export interface VoterHealth extends Attendance {
  /** Whether the member is absent, and has had the time to reconnect after a reset connection. */
  isDown(id: MemberId): boolean
  /** Whether the member could vote now: it is synced and responsive, and has neither diverged nor begun to leave. */
  isReady(id: MemberId): boolean
  /** Whether the member has been absent for so long that it is not expected back from a stall or a partition. */
  isGone(id: MemberId): boolean
}

/** Returns the configuration after the next step of healing, or undefined if there is nothing to do yet. */
export function healVoters(configuration: Configuration, health: VoterHealth): Configuration | undefined {
  const { voters, seats } = configuration
  const down = voters.filter(({ id }) => health.isDown(id))
  // An even voter set has a free seat: one more voter does not enlarge the quorum.
  const hasFreeSeat = voters.length % 2 === 0 && voters.length < seats
  if (down.length === 0 && !hasFreeSeat) return undefined
  const spare = findSpare(configuration, health)
  if (spare === undefined) return down.length === 0 ? undefined : shrink(configuration, down, health)
  // Append the new voter, because the order of the voters tells which are the youngest.
  const next = [...voters.filter((voter) => voter !== down[0]), spare]
  return { ...configuration, voters: next, observers: membersOf(configuration).filter((one) => !next.includes(one)) }
}

/**
 * Returns the observer to promote. Even an observer that has just joined is better than a dead voter. Among equals, the
 * youngest is best, because a deploy stops the oldest replicas first.
 */
function findSpare(configuration: Configuration, health: VoterHealth): MemberRecord | undefined {
  const youngestFirst = { ...configuration, observers: configuration.observers.toReversed() }
  const ready = candidatesOf(youngestFirst, { ...health, isStable: (id) => health.isReady(id) })
  return ready.find(({ id }) => health.isStable(id)) ?? ready[0]
}

/** Demotes the voters that are down, once that is better than waiting for them or for a new replica. */
function shrink(
  configuration: Configuration,
  down: readonly MemberRecord[],
  health: VoterHealth,
): Configuration | undefined {
  const { voters } = configuration
  const up = voters.filter((voter) => !down.includes(voter))
  // Never shrink to a single voter, which would acknowledge writes that have no second copy.
  const size = Math.max(2, oddUpTo(up.length))
  const isMoreTolerant = size - quorumSize(size) > up.length - quorumSize(voters.length)
  // Two voters tolerate no failure, so the third keeps its seat for as long as it might return.
  const isOverdue = down.every(({ id }) => (size === 2 ? health.isGone(id) : health.hasFailed(id)))
  if (up.length < size || !(isMoreTolerant || isOverdue)) return undefined
  const kept = withVoters(
    { ...configuration, voters: up },
    size,
    { ...health, isPresent: (id) => health.isReady(id) },
    [],
  )
  return { ...kept, observers: [...kept.observers, ...down] }
}

function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1
}

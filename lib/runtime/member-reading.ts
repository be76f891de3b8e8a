/** Collects the current values of a member's metrics. */
import type { MemberInfo, Status } from '../core/output.ts'
import type { ReplicatedState } from '../core/state/apply.ts'
import type { MemberReading } from '../ports/metrics.ts'
import type { MemberExplanation } from './explanation.ts'
import type { PeerNetwork } from './links/peer-network.ts'
import type { MemberMetrics } from './metrics.ts'
import type { SessionHost } from './sessions/session-host.ts'

interface ReadMember {
  readonly self: { readonly name: string }
  readonly status: Status | undefined
  readonly state: ReplicatedState
  readonly metrics: MemberMetrics
  readonly sessions: SessionHost
  readonly network: PeerNetwork | undefined
  explain(): MemberExplanation
}

/** The values that the member does not expose otherwise. */
type Measured = Pick<MemberReading, 'hasLeader' | 'stalledSeconds' | 'memory' | 'disk' | 'certificateExpiresAt'>

export function readingOf(member: ReadMember, members: readonly MemberInfo[], measured: Measured): MemberReading {
  const { metrics, sessions, state, network } = member
  const own = member.self.name
  const voters = members.filter(({ isVoter }) => isVoter)
  const lagEntries = new Map([[own, 0]])
  if (member.status?.role === 'leading') for (const { name } of members) lagEntries.set(name, 0)
  const { lagging, otherEnsembles = [], placement, busyLeader, storeStalledMs = 0 } = member.explain()
  // The number of entries by which a member lags is unknown while it is synchronizing. Default to 1, so that the
  // member does not appear to be caught up.
  for (const { name, entries = 1 } of lagging) lagEntries.set(name, entries)
  return {
    ...measured,
    voters: voters.length,
    votersReachable: voters.filter(({ isLinked }) => isLinked).length,
    otherEnsembles: otherEnsembles.length,
    isPlacementAtRisk: member.status?.role === 'leading' && placement?.risk !== undefined,
    isLeaderBusy: busyLeader !== undefined,
    storeStalledSeconds: storeStalledMs / 1000,
    leaderChanges: metrics.leaderChanges,
    lagEntries,
    callsOutstanding: sessions.outstandingCalls,
    sessions: sessions.sessionCount,
    sessionsLost: metrics.sessionsLost,
    deadLettersRemoved: state.deciders.jobs.removedDeadLetters,
    znodes: state.tree.nodeCount,
    dataBytes: state.tree.dataBytes,
    watches: sessions.watchCount,
    linkBufferedBytes: new Map([[own, 0], ...(network?.links.buffered() ?? [])]),
    durations: metrics.durations,
  }
}

/**
 * Builds the dashboard's status messages and warnings about the bootstrap lease, an external record that controls which
 * members may start a new ensemble.
 */
import type { PageOverview } from '../answers.ts'
import { duration } from './format.ts'

type LeaseOverview = Pick<PageOverview, 'bootstrapLease' | 'serving' | 'role' | 'at'>

/**
 * How long the dashboard shows a warning after this ensemble has replaced an earlier ensemble. The
 * `CoordEnsembleReplaced` Prometheus alert uses the same duration.
 */
const replacedMs = 3_600_000

/**
 * Returns warnings if the member cannot access the bootstrap lease (the external record that decides which members may
 * start an ensemble), or if this ensemble recently replaced an earlier ensemble.
 */
export function leaseWarnings({ bootstrapLease, serving, at }: LeaseOverview): readonly string[] {
  const { failure, predecessor, replacedAt = 0 } = bootstrapLease ?? {}
  const warnings: string[] = []
  // Warn only if there is a quorum. Without a quorum, the page's headline already reports this failure.
  if (serving && failure !== undefined) warnings.push(`This member cannot access the bootstrap lease: ${failure}`)
  const archiveFailure = bootstrapLease?.archive?.failure
  if (archiveFailure !== undefined) warnings.push(`Writes may not reach the archive: ${archiveFailure}`)
  const isComplete = predecessor?.ending === 'closed' && predecessor.keptZxid !== '0'
  if (predecessor !== undefined && !isComplete && at - replacedAt < replacedMs) {
    const loss = predecessor.keptZxid === '0' ? 'All previous data was lost' : 'The last writes may be missing'
    const age = duration(Math.max(0, at - replacedAt))
    warnings.push(`This ensemble replaced a ${predecessor.ending} ensemble ${age} ago. ${loss}`)
  }
  return warnings
}

/**
 * Describes when the bootstrap lease was last renewed, or returns undefined if the ensemble uses no such lease.
 * Followers and observers do not know the renewal time, so they report only that the leader renews the lease.
 */
export function leaseAgeText({ bootstrapLease, role }: LeaseOverview): string | undefined {
  if (bootstrapLease === undefined) return undefined
  if (role === 'follower' || role === 'observer') return 'renewed by the leader'
  const age = duration(bootstrapLease.ageMs)
  return role === 'leader' ? `renewed ${age} ago` : `no renewal seen for ${age}`
}

export function archiveLagText({ bootstrapLease }: LeaseOverview): string | undefined {
  return bootstrapLease?.archive && `${duration(bootstrapLease.archive.lagMs)} behind`
}

/** Finds the series, directory and keys under which a member's log is archived. */
import { epochOf } from '../../base/zxid.ts'
import type { ArchiveMark, LeaseRecord } from '../../core/lease/record.ts'
import type { Peer } from '../../core/peer.ts'
import { deriveKeys } from './layout.ts'

export interface Source extends Omit<ArchiveMark, 'zxid'> {
  readonly peer: Peer
  readonly firstEpoch: number
  readonly keys: readonly string[]
}

export const isLeading = ({ status }: Peer): boolean => status.serving && status.role === 'leading'

/** Returns undefined unless the core has applied an entry of the ensemble in the lease. */
export function findSource(peer: Peer, record: LeaseRecord, secrets: readonly string[]): Source | undefined {
  const { cluster, firstEpoch, archive } = record
  if (firstEpoch === undefined || cluster !== peer.status.cluster) return undefined
  if (epochOf(peer.state.lastZxid) < firstEpoch) return undefined
  const series = archive?.series ?? cluster
  const keys = deriveKeys(secrets, series)
  return { peer, firstEpoch, series, directory: `${series}/${cluster}`, origin: archive?.origin, keys }
}

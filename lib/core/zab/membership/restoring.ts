/** Bootstrap from a snapshot: a new ensemble starts with the state of an earlier ensemble. */

import { notRestoredRemedy } from '../../../base/ensemble-text.ts'
import { minEpochAt } from '../../../base/zxid.ts'
import { configurationText } from '../configuration.ts'
import { foundedConfigurations, type MembershipState } from '../membership-state.ts'
import type { MessageOf } from '../message.ts'
import type { BootstrapSnapshot, RestoredSnapshot } from '../state-machine.ts'
import type { Zab } from '../zab.ts'
import { isFounder, isWithoutQuorum } from './presence.ts'

/**
 * Whether an ensemble was restored from this snapshot. The cluster id of a restored ensemble ends with the snapshot's
 * id.
 */
export function isRestoredFrom(cluster: string, { id }: Pick<BootstrapSnapshot, 'id'>): boolean {
  return cluster.endsWith(`-${id}`)
}

/**
 * Returns a lower bound on the ensemble's first epoch if the ensemble was restored from a snapshot, or undefined
 * otherwise. Epoch numbers are derived from the time, so every member can compute the bound from the ensemble's
 * bootstrap time.
 */
export function restoredEpochOf({ cluster, since }: MembershipState): number | undefined {
  return /-[\da-f]{16}$/.test(cluster) ? minEpochAt(since) : undefined
}

/**
 * Whether joining the peer's ensemble would conflict with this process's `restoreFrom` option, because that ensemble
 * was not restored from the configured snapshot. On a conflict, also reports an error to the application, and the
 * process must not join.
 */
export function conflictsWithRestore(zab: Zab, { state, cluster }: MessageOf<'presence'>): boolean {
  if (zab.restoration === undefined || state !== 'member' || isRestoredFrom(cluster, zab.restoration)) return false
  if (isFounder(zab) && isWithoutQuorum(zab, cluster)) return false
  zab.cover('founding.notRestored')
  const reason = `the ensemble ${cluster} is already running and was not restored from this snapshot. ${notRestoredRemedy}`
  zab.outputs.push({ type: 'refused', code: 'COORD_NOT_RESTORED', reason })
  return true
}

export function isSameSnapshot(
  zab: Zab,
  restoring: readonly (readonly [address: string, snapshot: string])[],
): boolean {
  if (restoring.every(([, snapshot]) => snapshot === restoring[0]?.[1])) return true
  const given = restoring.map(([address, snapshot]) => `${address} ${snapshot}`).join(', ')
  const reason = `the founders were given different snapshots: ${given}. Give all of them the same file as restoreFrom`
  zab.outputs.push({ type: 'refused', code: 'COORD_FOUNDERS_DIFFER', reason })
  return false
}

/** Builds the initial state and configuration at the snapshot's zxid. All new entries belong to later epochs. */
export function restoredOf(
  zab: Zab,
  membershipState: MembershipState,
  restoration: BootstrapSnapshot,
): RestoredSnapshot {
  const { zxid, records } = restoration
  const configurations = foundedConfigurations(membershipState).map(({ configuration }) => ({
    zxid,
    configuration,
    settledAt: zxid,
  }))
  const text = configurations.map(({ configuration }) => configurationText(configuration, zxid)).join('')
  const installation = zab.machine.receive(restoration.begun?.take())
  for (const record of records) installation.add(record)
  return { head: { zxid, configurations, marks: [] }, state: installation.finish(zxid, text) }
}

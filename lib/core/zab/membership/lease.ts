/**
 * Enforces the bootstrap lease, an external record that identifies the current ensemble and prevents split brain. With
 * a lease, a quorum does not have to include a founding member. Instead, a leader may serve only while it holds an
 * unexpired lease renewal for its epoch. The lease protocol (core/lease) reports renewals to Zab as a `LeaseGrant`.
 */

import { becomeLooking } from '../role-changes.ts'
import type { Leading } from '../roles.ts'
import type { LeaseGrant, Zab } from '../zab.ts'
import { becomeBlank } from './presence.ts'

/**
 * Stores the latest status of the bootstrap lease. If the lease now belongs to a different ensemble and this member has
 * not received any data yet, the member leaves its current ensemble.
 */
export function onLeaseGrant(zab: Zab, grant: LeaseGrant): void {
  zab.lease = grant
  const { cluster, presence } = zab.membershipState
  if (presence === 'member' && zab.configurations.isEmpty && cluster !== grant.joinable) becomeBlank(zab)
  checkLease(zab)
}

function isRenewed({ lease, now }: Zab, { epoch }: Leading): boolean {
  return lease === undefined || (lease.renewedEpoch === epoch && now < lease.validUntil)
}

/**
 * Whether a prospective leader's epoch is recorded in the bootstrap lease. If not, requests a lease renewal that
 * records the epoch. The leader must not start synchronization until this function returns true (rule R3 in
 * core/lease/README.md).
 *
 * Call this function only after a quorum has promised the epoch. A renewal cancels any attempt by other processes to
 * replace the ensemble, so a candidate that kept renewing without a quorum would block the replacement forever.
 */
export function ensureEpochRecorded(zab: Zab, leading: Leading): boolean {
  if (zab.lease !== undefined && zab.leaseEpoch !== leading.epoch) {
    zab.leaseEpoch = leading.epoch
    zab.outputs.push({ type: 'renewLease' })
  }
  return isRenewed(zab, leading)
}

/**
 * Makes a leader step down once its last renewal of the bootstrap lease has expired (rule R4 in core/lease/README.md).
 * This check runs before every input, because a stalled process can read its pending messages before its timers fire.
 */
export function checkLease(zab: Zab): void {
  const { role, lease } = zab
  if (lease === undefined || role.name !== 'leading') return
  const isOutdated = role.epoch !== undefined && role.epoch < lease.minEpoch
  if (isOutdated) becomeLooking(zab, 'the bootstrap lease records a later epoch')
  else if (role.phase === 'discovery' ? !lease.hasAccess : !isRenewed(zab, role))
    becomeLooking(zab, 'the bootstrap lease could not be renewed')
}

/**
 * Stops this process if the ensemble uses a bootstrap lease but the process was started without the `bootstrap` option
 * (rule R2 in core/lease/README.md). Such a process cannot read the lease, so as leader it would keep serving after the
 * ensemble was replaced.
 */
export function rejectWithoutLease(zab: Zab): void {
  if (zab.configurations.latest?.configuration.founders.length !== 0) return
  zab.isOver = true
  const reason =
    'the ensemble uses a bootstrap lease: replace the peers option with the same bootstrap, archive and storage options as the other members, and remove share and role if you have set them'
  zab.outputs.push({ type: 'refused', code: 'COORD_FOUNDERS_DIFFER', reason })
}

/**
 * Presence messages, in which connected processes announce which ensemble they belong to. A process without an ensemble
 * uses them to find an ensemble to join (bootstrap.ts). A member that has no data yet uses them to detect that its
 * ensemble no longer exists.
 */

import { zxidZero } from '../../../base/zxid.ts'
import { offeredFeatureLevel } from '../../features.ts'
import { ConfigurationHistory } from '../configuration-history.ts'
import type { MembershipState } from '../membership-state.ts'
import type { MessageOf, PresenceState } from '../message.ts'
import { becomeLooking, becomeOutside } from '../role-changes.ts'
import type { Role } from '../roles.ts'
import { AckWatermarks } from '../watermarks.ts'
import type { Link, Zab } from '../zab.ts'
import { findReplacement, isForgotten, seesMajorityLost } from './memory-loss.ts'
import { proposesFounders } from './other-ensembles.ts'

/**
 * Sends a presence message, with this member's ensemble and offered feature level, to every connected process that has
 * not received the current values. Presence must be the first message on a link.
 */
export function announcePresence(zab: Zab): void {
  const { presence, cluster, since } = zab.membershipState
  const acceptedEpoch = presence === 'member' ? 0 : zab.epochs.accepted
  const majorityLost = seesMajorityLost(zab)
  const state = announcedState(zab)
  const features = offeredFeatureLevel(zab)
  const isProposed = proposesFounders(zab)
  for (const link of zab.links.values()) {
    // Other processes would take a list that is only proposed for the founders of this ensemble.
    const founders = isProposed && link.presence?.cluster !== cluster ? [] : zab.options.founders
    const announced = link.announcedPresence
    const isAnnounced =
      announced !== undefined &&
      announced.state === state &&
      announced.cluster === cluster &&
      announced.founders.length === founders.length &&
      announced.acceptedEpoch === acceptedEpoch &&
      announced.features === features &&
      announced.majorityLost === majorityLost
    if (isAnnounced) continue
    const restores = presence === 'blank' ? zab.restoration?.id : undefined
    const message = {
      type: 'presence',
      state,
      cluster,
      since,
      founders,
      acceptedEpoch,
      features,
      majorityLost,
      restores,
    } as const
    link.announcedPresence = message
    link.announcedNotification = undefined
    zab.send(link.peer.id, message)
  }
}

/**
 * Returns the membership state to announce to peers. Two kinds of process announce `joining` instead of their stored
 * state:
 * - A member that has not received the ensemble's data yet, so that other processes do not join the ensemble through
 *   it.
 * - A founding member that is waiting for a previous ensemble's locks to expire, so that the other founding members do
 *   not bootstrap a new ensemble yet.
 */
function announcedState(zab: Zab): PresenceState {
  const { presence } = zab.membershipState
  if (presence === 'blank' && zab.awaitsHolders) return 'joining'
  return presence === 'member' && zab.configurations.isEmpty ? 'joining' : presence
}

export function onPresence(zab: Zab, role: Role, from: Link, message: MessageOf<'presence'>): void {
  if (from.presence?.cluster !== message.cluster) {
    from.inEnsembleSince = zab.now
    resetElectionState(from)
    // The peer has switched ensembles, so it is no longer this member's leader or learner.
    if (role.name === 'leading') role.learners.delete(from.peer.id)
    if (role.name === 'following' && role.leader.id === from.peer.id) becomeLooking(zab, `${from.peer.name} has left`)
  }
  from.presence = message
  const { abandonedOwner, budget, place } = zab.options
  if (place !== undefined) zab.send(from.peer.id, { type: 'place', ...place })
  if (budget !== undefined) zab.send(from.peer.id, { type: 'budget', ...budget() })
  if (abandonedOwner !== undefined) zab.send(from.peer.id, { type: 'gaveUp', owner: abandonedOwner })
}

/**
 * Discards a link's election state after either end has switched ensembles, however briefly. Both ends resend their
 * notifications once they are in the same ensemble again.
 */
export function resetElectionState(link: Link): void {
  link.notification = undefined
  link.heldFollowerInfo = undefined
  link.announcedNotification = undefined
  link.isOutdated = undefined
  link.missingVoters = undefined
  link.announcedMissingVoters = undefined
}

/**
 * Handles the discovery that a newer ensemble has replaced this member's ensemble. A member without data joins the
 * newer ensemble; a member with data emits the `superseded` output.
 */
function yieldToLaterEnsemble(zab: Zab, message: MessageOf<'presence'>): void {
  if (zab.configurations.isEmpty) {
    if (!isWithoutQuorum(zab, message.cluster)) join(zab, message)
    return
  }
  reportSuperseded(zab, ` and bootstrapped the new ensemble ${message.cluster}`)
}

function reportSuperseded(zab: Zab, after: string): void {
  zab.cover('founding.superseded')
  const reason = `all founders restarted without their data${after}. This member still has the data of ensemble ${zab.membershipState.cluster}, which can no longer form a quorum`
  zab.isOver = true
  zab.outputs.push({ type: 'superseded', reason })
}

/**
 * Emits `superseded` to abandon this member's ensemble once all founding members have restarted without their state.
 * The founding members wait for this member's sessions to end before they bootstrap a new ensemble. Only a member
 * without a leader checks this, because an ensemble that was really replaced has no quorum.
 */
export function progressForgotten(zab: Zab): void {
  const replacement = findReplacement(zab)
  if (replacement !== undefined) yieldToLaterEnsemble(zab, replacement)
  else if (isForgotten(zab)) reportSuperseded(zab, '')
}

/** Remembers where a peer runs for as long as it is a member, so that the place of an absent voter is still known. */
export function onPlace(zab: Zab, _role: Role, from: Link, place: MessageOf<'place'>): void {
  for (const id of zab.places.keys())
    if (id !== zab.id && !zab.links.has(id) && !zab.configurations.isMember(id)) zab.places.delete(id)
  zab.places.set(from.peer.id, place)
}

export function onGaveUp(zab: Zab, _role: Role, _from: Link, { owner }: MessageOf<'gaveUp'>): void {
  zab.outputs.push({ type: 'gaveUp', owner })
}

/**
 * Marks a founding member as a full member of its newly bootstrapped ensemble once it has log entries or an established
 * leader. From then on, the member can no longer take part in another bootstrap.
 */
export function noteMembership(zab: Zab): void {
  if (zab.membershipState.presence !== 'founded') return
  const { role } = zab
  const hasLeader = (role.name === 'following' || role.name === 'leading') && role.phase === 'broadcast'
  if (hasLeader || zab.log.last > zxidZero) remember(zab, { presence: 'member' })
}

/**
 * Makes a member that has not received any data yet leave its ensemble, so that it can join or bootstrap another
 * ensemble. The member leaves in either of two cases:
 * - No connected peer has the ensemble's data.
 * - The member is a founding member, and a peer reports that the ensemble has permanently lost its quorum.
 */
export function progressWithoutQuorum(zab: Zab): void {
  const { presence, cluster } = zab.membershipState
  if (!zab.configurations.isEmpty || presence !== 'member') return
  if (isHeld(zab, cluster) && !(isFounder(zab) && isWithoutQuorum(zab, cluster))) return
  zab.cover('founding.blankAgain')
  becomeBlank(zab)
}

/**
 * Leaves the current ensemble, so that this process can join or bootstrap another. Only for a member that has no data.
 */
export function becomeBlank(zab: Zab): void {
  remember(zab, { presence: 'blank', cluster: '', since: 0, founders: zab.options.founders })
  becomeOutside(zab)
}

/** Whether any connected peer has a copy of the given ensemble's data. */
function isHeld(zab: Zab, cluster: string): boolean {
  const isHolder = (state: PresenceState): boolean => state === 'member' || state === 'founded'
  return [...zab.links.values()].some(({ presence }) => presence?.cluster === cluster && isHolder(presence.state))
}

/** Whether any linked member reports that the given ensemble has permanently lost its quorum. */
export function isWithoutQuorum(zab: Zab, cluster: string): boolean {
  return [...zab.links.values()].some(({ presence }) => presence?.cluster === cluster && presence.majorityLost)
}

export function isFounder(zab: Zab): boolean {
  return zab.options.founders.includes(zab.self.address)
}

export function join(zab: Zab, { cluster, since }: MessageOf<'presence'>): void {
  if (zab.membershipState.founded?.cluster === cluster) {
    // Rejoin the ensemble that this member originally helped to bootstrap. The member had suspended its membership to
    // take part in a new bootstrap attempt, but the other members kept the original ensemble running.
    remember(zab, { presence: 'member', cluster, since, preparation: undefined })
  } else {
    zab.cover('founding.joined')
    // Reset the current epoch, because the stored value belongs to a different ensemble.
    zab.epochs = { ...zab.epochs, current: 0 }
    zab.persist({ epochs: zab.epochs }, { kind: 'remember' })
    remember(zab, { presence: 'member', cluster, since, preparation: undefined, founded: undefined })
    zab.configurations = new ConfigurationHistory([])
    zab.watermarks = new AckWatermarks()
  }
  becomeLooking(zab, 'it has joined the ensemble')
}

export function remember(zab: Zab, change: Partial<MembershipState>): void {
  zab.membershipState = { ...zab.membershipState, ...change }
  zab.persist({ membershipState: zab.membershipState }, { kind: 'remember' })
}

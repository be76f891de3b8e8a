/**
 * Recognizes the members of other ensembles. Ensembles never merge: a member that starts beside another ensemble fails
 * (runtime/links/start-check.ts), and a member that already serves keeps serving and warns.
 *
 * A store that has gone back in time can split an ensemble into two histories with one cluster id. The leader of the
 * other history then counts as another ensemble.
 */
import { areSameFounders } from '../configuration.ts'
import type { MessageOf } from '../message.ts'
import { isServing } from '../roles.ts'
import type { Link, Zab } from '../zab.ts'

/** A different ensemble to which this member is connected. The two share neither locks nor data. */
export interface OtherEnsemble {
  /** The id of that ensemble. It is this ensemble's own id if an old copy of a store has split the ensemble. */
  readonly clusterId: string
  /** The addresses of its members to which this member is connected. */
  readonly addresses: readonly string[]
}

type Presence = MessageOf<'presence'>

/** Whether this member belongs to an ensemble, and the peer has the data of another. */
export function isForeign({ membershipState }: Zab, { presence }: Link): boolean {
  return (
    membershipState.presence === 'member' &&
    presence?.state === 'member' &&
    presence.cluster !== membershipState.cluster
  )
}

/** Notes which peers lead beside this member's leader. Runs after any step that may have changed a role. */
export function noteRivals(zab: Zab): void {
  const { role } = zab
  const leader = isServing(role) ? (role.name === 'following' ? role.leader.id : zab.id) : undefined
  for (const link of zab.links.values()) {
    const { notification, peer } = link
    const isRival = leader !== undefined && notification?.role === 'leading' && notification.epoch > 0
    link.rivalSince = isRival && peer.id !== leader ? (link.rivalSince ?? zab.now) : undefined
    // A peer that has joined this member's history may lead it again.
    if (leader !== undefined && !isRival) link.isOutdated = undefined
  }
}

/** Whether the peer leads another history of this ensemble. A deposed leader steps down within `syncLimitMs`. */
function isSplitOff({ now, options }: Zab, { isOutdated, rivalSince = now }: Link): boolean {
  return isOutdated === true || now - rivalSince > 2 * options.timing.syncLimitMs
}

/** Returns the other ensembles to which the given links lead. */
export function otherEnsemblesOf(zab: Zab, links: Iterable<Link>): readonly OtherEnsemble[] {
  const found = new Map<string, Set<string>>()
  for (const link of links) {
    if (link.presence === undefined || !(isForeign(zab, link) || isSplitOff(zab, link))) continue
    const { cluster } = link.presence
    found.set(cluster, (found.get(cluster) ?? new Set<string>()).add(link.peer.address))
  }
  return Array.from(found, ([clusterId, addresses]) => ({ clusterId, addresses: [...addresses].sort() }))
}

/** Whether this member was started with a list of founders that its ensemble has not adopted. */
export function proposesFounders({ membershipState, configurations, options }: Zab): boolean {
  const adopted = configurations.latest?.configuration.founders
  return membershipState.presence === 'member' && adopted !== undefined && !areSameFounders(adopted, options.founders)
}

/**
 * Whether a process without data can join the peer's ensemble before its other peers have answered. Otherwise the peer
 * may be a misconfigured process that runs alone, and a rolling restart would move one member after another to it.
 */
export function hasExpectedFounders({ options }: Zab, { founders }: Presence): boolean {
  return options.founders.length === 0 ? founders.length > 1 : areSameFounders(founders, options.founders)
}

/**
 * Returns the announcements of the peers that have an ensemble, in the order in which to try joining: the ensemble
 * with the expected founders, then the larger, then the older.
 */
export function rankEnsembles(zab: Zab): readonly Presence[] {
  const all = [...zab.links.values()].flatMap(({ presence }) =>
    presence?.state === 'founded' || presence?.state === 'member' ? [presence] : [],
  )
  const sizeOf = ({ cluster }: Presence): number => all.filter((other) => other.cluster === cluster).length
  const matchOf = (presence: Presence): number => Number(hasExpectedFounders(zab, presence))
  return all.toSorted((a, b) => matchOf(b) - matchOf(a) || sizeOf(b) - sizeOf(a) || a.since - b.since)
}

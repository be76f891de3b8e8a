/**
 * Detects permanent quorum loss caused by voters that restarted without their state (design D7). The ids of those
 * voters remain in the configuration, but no process will ever use those ids again. If too many voters are affected, no
 * quorum can form. The surviving members report the condition to all peers, and an operator must intervene.
 *
 * If all founders (bootstrap members) have lost their state, the old ensemble is dead, because every quorum must
 * include a founder. Each surviving member then ends its sessions and notifies the founders. The founders wait for
 * these notifications before they bootstrap a new ensemble (runtime/grace/grace-period.ts).
 */
import { areSameFounders, type MemberId } from '../configuration.ts'
import type { MessageOf } from '../message.ts'
import { isQuorum } from '../quorum.ts'
import { isServing } from '../roles.ts'
import type { Zab } from '../zab.ts'

/** Whether the quorum is permanently lost, as observed by this member or reported by a peer. */
export function isMajorityLost(zab: Zab): boolean {
  if (zab.role.name === 'outside') return isReportedByPeer(zab, () => true)
  if (isServing(zab.role)) return false
  // Also trust a peer's report that the quorum is lost. A founding member that knows only the initial configuration
  // cannot detect the loss of voters that were added later. Without the report, it would wait forever for the other
  // founding members.
  return seesMajorityLost(zab) || isReportedByPeer(zab, (cluster) => cluster === zab.membershipState.cluster)
}

/**
 * Whether this member itself observes that the quorum is permanently lost. Only first-hand observations are announced,
 * so that stale reports cannot circulate.
 */
export function seesMajorityLost(zab: Zab): boolean {
  const { active } = zab.configurations
  // An ensemble with a bootstrap lease is replaced automatically, so the loss is not permanent.
  if (zab.lease !== undefined) return false
  if (!isWithoutLeader(zab) || active.length === 0) return false
  const lost = lostVoters(zab)
  return lost.size > 0 && !isQuorum(active, (id) => !lost.has(id))
}

/**
 * Whether the quorum is permanently lost and all founders (bootstrap members) have reconnected without any state, which
 * means that they are about to bootstrap a new ensemble.
 */
export function isForgotten(zab: Zab): boolean {
  if (!seesMajorityLost(zab)) return false
  const blank = new Set<string>()
  for (const { peer, presence } of zab.links.values()) if (presence?.cluster === '') blank.add(peer.address)
  return ownFounders(zab).every((address) => blank.has(address))
}

function ownFounders({ configurations, options }: Zab): readonly string[] {
  return configurations.latest?.configuration.founders ?? options.founders
}

/**
 * Whether this member belongs to an ensemble but has no established leader, or has not yet caught up with the leader.
 */
function isWithoutLeader({ role, membershipState }: Zab): boolean {
  return role.name !== 'outside' && !isServing(role) && membershipState.presence === 'member'
}

function isReportedByPeer(zab: Zab, isOurs: (cluster: string) => boolean): boolean {
  return [...zab.links.values()].some(({ presence }) => presence?.majorityLost === true && isOurs(presence.cluster))
}

/** Returns the voters whose name and address now belong to a process with a different id. */
function lostVoters(zab: Zab): ReadonlySet<MemberId> {
  const lost = new Set<MemberId>()
  for (const { voters } of zab.configurations.active) {
    for (const voter of voters) {
      if (voter.id === zab.id || zab.links.has(voter.id)) continue
      for (const { peer } of zab.links.values()) {
        if (peer.name === voter.name && peer.address === voter.address) lost.add(voter.id)
      }
    }
  }
  return lost
}

/**
 * Returns the announcement of a newer ensemble that this ensemble's founders have bootstrapped to replace it. A
 * majority of the founders must announce it, because a single founder may have been started with the wrong store.
 */
export function findReplacement(zab: Zab): MessageOf<'presence'> | undefined {
  const { membershipState } = zab
  if (membershipState.presence !== 'member') return undefined
  const own = ownFounders(zab)
  const moved = new Map<string, MessageOf<'presence'>>()
  for (const { peer, presence } of zab.links.values()) {
    if (presence?.state !== 'founded' && presence?.state !== 'member') continue
    if (presence.cluster === membershipState.cluster) continue
    // A member without data may have joined through such a founder, so it also moves to an older ensemble.
    if (presence.since <= membershipState.since && !zab.configurations.isEmpty) continue
    if (own.includes(peer.address) && areSameFounders(presence.founders, own)) moved.set(peer.address, presence)
  }
  const all = [...moved.values()]
  return all.find(({ cluster }) => all.filter((other) => other.cluster === cluster).length * 2 > own.length)
}

/**
 * Decides which members need links to each other. Every member links to all voters, but observers do not link to each
 * other: they exchange no messages, and a full mesh would cost an idle ensemble quadratic work.
 */
import type { MemberId } from '../configuration.ts'
import type { Zab } from '../zab.ts'

/**
 * Whether this member is known to be an observer. A member that has no configuration yet does not count as an observer,
 * so that it connects to every peer: any peer may be able to direct it to the leader.
 */
function isObserver({ configurations, isVoter }: Zab): boolean {
  return !configurations.isEmpty && !isVoter
}

/**
 * Whether this member needs a link to the peer. Always true for a peer that is not in the configuration yet, because
 * that peer may depend on this member to find the leader.
 */
export function needsLinkTo(zab: Zab, id: MemberId): boolean {
  const { configurations } = zab
  return !isObserver(zab) || configurations.isVoter(id) || !configurations.isMember(id)
}

/**
 * Returns the addresses to dial: the members that this member needs a link to, and the leaders that its peers follow.
 */
export function contactsOf(zab: Zab): ReadonlySet<string> {
  const addresses = new Set<string>()
  for (const { id, address } of zab.configurations.members()) if (needsLinkTo(zab, id)) addresses.add(address)
  for (const { notification } of zab.ensembleLinks())
    if (notification?.leader !== undefined) addresses.add(notification.leader.address)
  addresses.delete(zab.self.address)
  addresses.delete('')
  return addresses
}

/** Returns the addresses of the members that this member does not need to connect to. */
export function needlessAddresses(zab: Zab): ReadonlySet<string> {
  const needless = zab.configurations.members().filter(({ id }) => !needsLinkTo(zab, id))
  return new Set(needless.map(({ address }) => address))
}

/** Whether this member has a link to any voter, from which an observer can learn the other members' addresses. */
export function reachesVoter({ configurations, links }: Zab): boolean {
  for (const id of links.keys()) if (configurations.isVoter(id)) return true
  return false
}

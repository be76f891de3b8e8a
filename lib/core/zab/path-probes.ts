/**
 * Finds out which voters can send large frames to a member that the leader cannot synchronize (reach.ts). Small frames
 * cannot show this. The voter that reports the member may be behind the same bad line, and would be a worse leader.
 *
 * A probe that is lost closes its link, so probes use only the links of the stranded member, never those between two
 * working voters. Each of the three steps is a `reach` message, which a release without probes ignores:
 *
 * 1. The leader sends the member's id to the other voters, in `stranded`.
 * 2. Each of them sends the member a probe, which has only padding.
 * 3. For each probe, the member sends its leader the sender's id in `members`, and its own id in `stranded`.
 *
 * A voter's first probe is small, because a lost probe is retransmitted and can fill a line that healthy members share.
 * If it arrives, the leader repeats step 1 with the voter's id in `members`, for a probe as large as a snapshot chunk.
 */
import type { MemberId } from './configuration.ts'
import type { MessageOf } from './message.ts'
import { isQuorum } from './quorum.ts'
import type { Following, Leading } from './roles.ts'
import type { Link, Zab } from './zab.ts'

/** The first probe is larger than a packet at the usual MTU. */
const smallProbeBytes = 2000

/** How long a round of probes stays valid, as a multiple of `syncLimitMs`. A voter may miss one, so it is repeated. */
const validFactor = 5

/** Forgets the entries of rounds that are no longer valid. */
function prune({ now, options }: Zab, entries: Map<MemberId, { readonly at: number }>): void {
  for (const [id, { at }] of entries) if (now - at > validFactor * options.timing.syncLimitMs) entries.delete(id)
}

/** Starts a round of probes, unless the member has had one recently. */
export function requestProbes(zab: Zab, { learners, pathProbes }: Leading, id: MemberId): void {
  prune(zab, pathProbes)
  if (pathProbes.has(id) || !learners.has(id)) return
  pathProbes.set(id, { at: zab.now, arrived: new Map() })
  for (const voter of learners.keys())
    if (voter !== id && zab.configurations.isVoter(voter))
      zab.send(voter, { type: 'reach', members: [], stranded: [id] })
}

/** Handles the leader's request for a probe, or a voter's probe. */
export function onProbeMessage(zab: Zab, { leader }: Following, from: Link, message: MessageOf<'reach'>): void {
  const { members, stranded } = message
  const bytes = members.length === 0 ? smallProbeBytes : zab.options.chunkBytesMax
  if (from.peer.id === leader.id) for (const id of stranded) sendProbe(zab, id, bytes)
  else if (stranded.length === 0) zab.send(leader.id, { type: 'reach', members: [from.peer.id], stranded: [zab.id] })
}

function sendProbe(zab: Zab, id: MemberId, bytes: number): void {
  const link = zab.links.get(id)
  if (link === undefined) return
  zab.sentProbes.set(id, { at: zab.now, strandedSince: link.strandedSince })
  const padding = Array.from({ length: Math.ceil(bytes / zab.id.length) }, () => zab.id)
  zab.send(id, { type: 'reach', members: padding, stranded: [] })
}

/**
 * Returns since when a recently probed member has been stranded. A lost probe must not interrupt this voter's reports.
 * Otherwise only the voters behind the bad line would report, and the rule for a link that is down would favour them.
 */
export function strandedSinceOfProbed(zab: Zab, id: MemberId): number | undefined {
  prune(zab, zab.sentProbes)
  return zab.sentProbes.get(id)?.strandedSince
}

/** Records that the member has received a probe from each of `senders`, and requests a large one after a small one. */
export function noteProbes(
  zab: Zab,
  { learners, pathProbes }: Leading,
  id: MemberId,
  senders: readonly MemberId[],
): void {
  const arrived = pathProbes.get(id)?.arrived
  if (arrived === undefined) return
  for (const sender of senders) {
    const isFirst = !arrived.has(sender)
    arrived.set(sender, isFirst ? 'small' : 'large')
    if (isFirst && learners.has(sender)) zab.send(sender, { type: 'reach', members: [sender], stranded: [id] })
  }
}

/**
 * Whether the member has received the successor's probes, and the voters whose probes are missing form no quorum. Such a
 * quorum may be on the leader's side of a bad line, and the leadership must stay on that side.
 */
export function isBetterPlaced(zab: Zab, { pathProbes }: Leading, successor: MemberId, id: MemberId): boolean {
  const isProven = (voter: MemberId): boolean => pathProbes.get(id)?.arrived.get(voter) === 'large'
  return isProven(successor) && !isQuorum(zab.configurations.active, (voter) => voter !== id && !isProven(voter))
}

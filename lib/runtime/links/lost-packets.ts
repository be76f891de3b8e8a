/**
 * Diagnoses a path to the leader that loses large packets, as with a wrong MTU. Nothing in the protocol depends on it.
 *
 * On such a path, handshakes succeed, but a large frame blocks its link until the link times out. The next link carries
 * the same data, and breaks too. An outage or a stall breaks a link only once, because the data arrives on the next one.
 */
import type { MemberId } from '../../core/zab/configuration.ts'
import type { Zab } from '../../core/zab/zab.ts'

/** A frame above this size may need a packet of the full MTU. */
export const packetBytes = 1200
const breaksMin = 3
/** The diagnosis ends this long after the last break, as a multiple of `syncLimitMs`. */
const keptFactor = 30

export class LostPackets {
  /** The leader from which a large frame may be due, and why. It sends a member's writes back in its proposals. */
  #awaited: { readonly from: MemberId; readonly isWrite: boolean } | undefined
  /** The consecutive links that broke meanwhile. */
  #breaks: { readonly id: MemberId; readonly name: string; readonly count: number; readonly until: number } | undefined

  onLargeRequest(to: MemberId): void {
    this.#awaited = { from: to, isWrite: true }
  }

  onSynchronizing(leader: MemberId): void {
    this.#awaited = { from: leader, isWrite: false }
  }

  onSynchronized(): void {
    if (this.#awaited?.isWrite === false) this.#awaited = undefined
  }

  onLargeFrame(from: MemberId): void {
    if (this.#awaited?.from === from) this.#awaited = undefined
    if (this.#breaks?.id === from) this.#breaks = undefined
  }

  /** Call this before the core forgets the link. Returns the leader's name when the diagnosis begins. */
  onLinkDown(id: MemberId, zab: Zab, now: number): string | undefined {
    const [awaited, link] = [this.#awaited, zab.links.get(id)]
    if (awaited?.from !== id || link === undefined) return undefined
    this.#awaited = undefined
    const { syncLimitMs } = zab.options.timing
    // A leader has other reasons to end a synchronization, but it is not silent before.
    if (!awaited.isWrite && now - (link.lastMessageAt ?? now) < 0.75 * syncLimitMs) return undefined
    const count = this.#breaks?.id === id && now < this.#breaks.until ? this.#breaks.count + 1 : 1
    this.#breaks = { id, name: link.peer.name, count, until: now + keptFactor * syncLimitMs }
    return count === breaksMin ? link.peer.name : undefined
  }

  /** Returns the name of the leader to which the link keeps breaking, unless another member leads by now. */
  leaderAt({ role }: Zab, now: number): string | undefined {
    const breaks = this.#breaks
    if (breaks === undefined || breaks.count < breaksMin || now >= breaks.until || role.name === 'leading')
      return undefined
    return role.name === 'following' && role.leader.id !== breaks.id ? undefined : breaks.name
  }
}

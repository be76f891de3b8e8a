/**
 * Keeps a member within the memory of its process, and announces its budget.
 *
 * The budget leaves room for only one tree. While a member loads another, from its store or from the leader, it
 * therefore frees the old ones that do not fit, the least useful first:
 *
 * 1. the states that its sessions saw before an outage, which only serve to name the missed changes;
 * 2. a replica's copy of a replaced ensemble;
 * 3. its own state, which the new tree is about to replace (core/zab/dropped-state.ts).
 */
import { zxidZero } from '../../base/zxid.ts'
import type { Peer } from '../../core/peer.ts'
import type { ReplicatedState } from '../../core/state/apply.ts'
import type { StateSize } from '../../core/zab/budgets.ts'
import type { HealthTracker } from '../health-tracker.ts'
import type { LeaseLoop } from '../lease/lease-loop.ts'
import type { PeerNetwork } from '../links/peer-network.ts'
import type { SessionFeed } from '../sessions/session-feed.ts'
import type { SessionHost } from '../sessions/session-host.ts'
import type { MemberStore } from '../store/member-store.ts'
import type { MemoryBudget } from './memory-budget.ts'

interface MemberParts {
  readonly budget: MemoryBudget
  readonly store: MemberStore
  readonly feed: SessionFeed
  readonly health: HealthTracker
  readonly member: {
    readonly peer: Peer | undefined
    readonly isVolatile: boolean
    readonly sessions: SessionHost
    readonly lease: LeaseLoop | undefined
    readonly network: PeerNetwork | undefined
  }
  scheduleTurn(): void
}

export class MemberMemory {
  /** The budgets for memory and disk space that the member has last announced. */
  announced: StateSize
  readonly #parts: MemberParts
  /** The size that was last compared with the budget. */
  #checked: StateSize | undefined

  constructor(parts: MemberParts) {
    this.#parts = parts
    this.announced = parts.budget.limit
  }

  announceBudget(): void {
    const { budget, store, member } = this.#parts
    this.announced = { ...budget.limit, disk: store.disk.bytes }
    for (const [id, { presence }] of member.peer?.zab.links ?? [])
      if (presence !== undefined) member.network?.send(id, { type: 'budget', ...this.announced })
    this.#parts.scheduleTurn()
  }

  /** Called at the end of each turn in which the state may have changed. */
  check(peer: Peer): void {
    const { budget, store } = this.#parts
    const { zab, status } = peer
    if (zab.reception !== undefined) this.makeRoomForTree(zab.reception.installation.estimateSize())
    const { state } = peer
    // While the log is replayed, the size is that of the past.
    if (status.serving) {
      const used = state.size
      const hasNewLimit = budget.measure(used.memory, zab.now)
      if (hasNewLimit) this.announceBudget()
      if (hasNewLimit || used !== this.#checked) {
        this.#checked = used
        budget.check(used)
        store.logRoom = budget.logRoomBeside(used)
      }
    }
    // During a mass deletion, a checkpoint copies every node that it has not read yet to the heap.
    if (!state.isWhole && !budget.fitsCopies(state.tree.frozen?.keptCount ?? 0)) store.restartCheckpoint()
  }

  /** Called repeatedly while a tree is loaded. `loaded` is its size so far, if that is known. */
  makeRoomForTree(loaded?: StateSize): void {
    const { budget, store, feed, health, member } = this.#parts
    const { peer, lease, sessions } = member
    if (peer === undefined || !peer.state.isWhole) return
    const own = peer.state.lastZxid === zxidZero ? undefined : peer.state
    const fits = (...states: (ReplicatedState | undefined)[]): boolean =>
      budget.fitsBeside(
        [...new Set(states)].flatMap((held) => held?.size ?? []),
        loaded,
        peer.zab.log.unpackedCount,
      )
    if (fits(own, lease?.fallback, feed.seen?.whole, health.lastSeen?.whole)) return
    if (!fits(own, lease?.fallback)) lease?.releaseFallback()
    if (!fits(own)) {
      feed.interrupt(peer.state)
      store.forgetState()
      peer.dropState(!member.isVolatile)
    }
    for (const seen of [feed.seen, health.lastSeen]) seen?.reduceTo(sessions.watches())
  }
}

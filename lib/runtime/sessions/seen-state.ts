import type { Zxid } from '../../base/zxid.ts'
import type { ReplicatedState } from '../../core/state/apply.ts'
import { type EarlierTree, TreeOutline } from '../../core/tree/missed-changes.ts'
import type { HistoryDigest } from '../../core/tree/operation.ts'

/** What a member needs of a replaced state, to find the events that its sessions have missed. */
export interface EarlierState {
  readonly lastZxid: Zxid
  readonly history: HistoryDigest | undefined
  readonly tree: EarlierTree
}

/** The state that a member's sessions have last seen, kept while the member loads another. */
export class SeenState implements EarlierState {
  readonly lastZxid: Zxid
  readonly history: HistoryDigest | undefined
  tree: EarlierTree
  /** Undefined after `reduceTo`. */
  whole: ReplicatedState | undefined

  constructor(state: ReplicatedState) {
    this.lastZxid = state.lastZxid
    this.history = state.history
    this.tree = state.tree
    this.whole = state
  }

  /** Frees all but the stats of the watched nodes. A recursive watch then gets only a gap for the other nodes. */
  reduceTo(watches: Iterable<{ readonly path: string }>): void {
    if (this.whole !== undefined) this.tree = new TreeOutline(this.whole.tree, watches)
    this.whole = undefined
  }
}

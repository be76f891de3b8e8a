/** Counts what makes a parent larger than other node objects, for the estimate of the heap. */
import { indexedLeavesMin, type Znode } from './znode.ts'

export class ParentCounts {
  /** The number of nodes that have both children and data. */
  withData = 0
  /** The number of children, up to `indexedLeavesMin` per parent. The index that replaces their names is as large. */
  firstChildren = 0

  /** Call this with 1 after a child was added, and with -1 before one is removed. */
  countChild({ numChildren, data }: Znode, change: 1 | -1): void {
    if (numChildren <= indexedLeavesMin) this.firstChildren += change
    if (numChildren === 1 && data !== undefined) this.withData += change
  }

  /** Call this before a node's data is replaced. */
  countData(node: Znode, data: Uint8Array | undefined): void {
    if ((data === undefined) !== (node.data === undefined) && node.numChildren > 0)
      this.withData += data === undefined ? -1 : 1
  }
}

/**
 * Estimates the size of the state from counters. No entry's evaluation reads the estimate, so any release may change
 * the weights. benchmarks/sizing.ts compares them with measurements.
 */
import type { DataTree } from '../tree/data-tree.ts'
import type { StateSize } from '../zab/budgets.ts'
import type { Deciders } from './deciders.ts'

interface Counted {
  readonly tree: DataTree
  readonly deciders: Deciders
}

export function estimateSize(state: Counted): StateSize {
  const { tree, deciders } = state
  const { nodeCount, packedCount, indexedCount, extrasCount, pathBytes, dataBytes, parents } = tree
  const { keyCount } = deciders.limit
  const { jobs, others } = deciders.jobs.indexSize
  const objects = nodeCount - packedCount
  const indexes = (140 + pathBytes / nodeCount) * (indexedCount + extrasCount) + 200 * jobs
  const heap = Math.ceil(500 * (objects + keyCount) + indexes)
  // `memory` has a flat allowance per object instead. Raising it would reject data that fits a user's `memoryBudget`.
  const nesting = 200 * (parents.withData + others) + 40 * parents.firstChildren
  // A listing caches the names of a folder's packed nodes on the heap (core/tree/sorted-names.ts).
  const names = Math.ceil((32 + pathBytes / nodeCount) * packedCount)
  return {
    heap: heap + nesting + names,
    names,
    memory: heap + 64 * packedCount + 200 * objects + pathBytes + dataBytes,
    disk: estimateDiskBytes(state),
  }
}

/** Estimates the size of a checkpoint. */
export function estimateDiskBytes({ tree, deciders }: Counted): number {
  return tree.pathBytes + tree.dataBytes + 48 * (tree.nodeCount + deciders.limit.keyCount)
}

/**
 * Estimates the size of the state from counters. No entry's evaluation reads the estimate, so any release may change
 * the weights. benchmarks/sizing.ts compares them with measurements.
 */
import type { StateSize } from '../zab/budgets.ts'
import type { ReplicatedState } from './apply.ts'

export function estimateSize({ tree, deciders }: ReplicatedState): StateSize {
  const { nodeCount, packedCount, indexedCount, extrasCount, pathBytes, dataBytes } = tree
  const { keyCount } = deciders.limit
  const objects = nodeCount - packedCount
  const indexes = (140 + pathBytes / nodeCount) * (indexedCount + extrasCount) + 200 * deciders.jobs.indexSize
  const heap = Math.ceil(500 * (objects + keyCount) + indexes)
  const bytes = pathBytes + dataBytes
  return { heap, memory: heap + 64 * packedCount + 200 * objects + bytes, disk: bytes + 48 * (nodeCount + keyCount) }
}

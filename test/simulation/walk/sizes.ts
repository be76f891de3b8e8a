/** Measures a state for the walks that check the budgets. */
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { median } from '../../../benchmarks/statistics.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import type { DataTree } from '../../../lib/core/tree/data-tree.ts'
import { encodeSlice, readRecords } from '../../../lib/wire/stored.ts'
import { walk } from '../../unit/core/tree/state.ts'

/** One state is too small to be measured. */
const copies = 14

export function checkpointOf(state: ReplicatedState): Uint8Array[] {
  const [frozen, chunks] = [state.freeze(), [] as Uint8Array[]]
  while (!frozen.isDone) chunks.push(encodeSlice(frozen, 0x1_0000))
  frozen.release()
  return chunks
}

export function restore(chunks: readonly Uint8Array[]): ReplicatedState {
  const restoration = new TreeRestoration()
  for (const chunk of chunks) readRecords(chunk, restoration)
  return new ReplicatedState(restoration.finish())
}

/** Returns the heap that is freed with a state. The median of three rounds ignores what V8 happens to free in one. */
export async function heapOf(create: () => ReplicatedState): Promise<number> {
  const states = Array.from({ length: 3 * copies }, create)
  const freed: number[] = []
  let { heap } = await memoryHeld()
  while (states.length > 0) {
    const before = heap
    states.length -= copies
    heap = (await memoryHeld()).heap
    freed.push(before - heap)
  }
  return (median(freed) * 2 ** 20) / copies
}

/** The dispatcher's nodes are limited by the workers' capacity. */
const ofDispatcher = /^\/jobs\/.\/(inbox\/.+\/|items\/.+\/run$)|zookeeper_stats$/

interface Size {
  bytes: number
  failedChildren: number
  unusedContainers: number
  readonly ephemerals: Map<bigint, number>
}

/** Measures the nodes without the library's counters. */
export function measure(tree: DataTree, leftOut = ofDispatcher): Size {
  const size = { bytes: 0, failedChildren: 0, unusedContainers: 0, ephemerals: new Map<bigint, number>() }
  for (const { path, node } of walk(tree, '/')) {
    const { mode, ephemeralOwner, dataLength, acl = [] } = node
    if (/\/steps\/[^/]+\/\+/.test(path) && Buffer.from(node.copyOfData() ?? []).includes('"failedAt"'))
      size.failedChildren += 1
    if (mode === 'ephemeral') size.ephemerals.set(ephemeralOwner, 1 + (size.ephemerals.get(ephemeralOwner) ?? 0))
    else if (leftOut.test(path)) continue
    else if (mode !== 'container')
      size.bytes += acl.reduce((sum, { id }) => sum + Buffer.byteLength(id), 512 + path.length + dataLength)
    else {
      size.bytes += dataLength
      size.unusedContainers += Number(node.creates === 0)
    }
  }
  return size
}

export function lowered(limits: object, values: object): Disposable {
  const usual = { ...limits }
  Object.assign(limits, values)
  return { [Symbol.dispose]: () => void Object.assign(limits, usual) }
}

/**
 * The rules for the quota nodes that a confined client writes, from feature level 10. They run in the state machine,
 * because the client's member may not have applied the application's quota, or the client's earlier writes, yet.
 */
import type { DataTree } from './data-tree.ts'
import type { EntryStamp } from './operation.ts'
import { joinPath } from './path.ts'
import { type Quota, quotaFolderOf, quotaNodeAt, tightened } from './quota.ts'

/** A quota takes a folder, a limits node and a stats node. */
const nodesPerQuota = 3

/** Whether `path` is the limits or stats node of a quota that the application has set. */
export function isOfApplication(tree: DataTree, path: string): boolean {
  const limited = quotaNodeAt(path)?.path
  const quota = limited === undefined ? undefined : tree.quotasOf(limited).at(-1)
  return quota !== undefined && quota.path === limited && !quota.terms.isInner
}

/** Returns the data to store when a client overwrites a node. The application's limits stay in force. */
export function dataFromClient(tree: DataTree, path: string, data: Uint8Array | undefined): Uint8Array | undefined {
  return isOfApplication(tree, path) ? tightened(tree.existing(path).data, data) : data
}

/**
 * Whether `count` new nodes, which end at `path`, would give a client more quotas than it may have nodes. Quotas outlive
 * their nodes and are stored outside the client's root, so nothing else limits them.
 */
export function hasTooManyQuotas(tree: DataTree, path: string, count: number, stamp: EntryStamp): boolean {
  const limited = quotaNodeAt(path)?.path
  const [outer] = limited === undefined ? [] : tree.quotasOf(limited)
  if (outer === undefined || outer.terms.isInner) return false
  const hardCount = outer.hardLimit('hardCount', stamp)
  if (!Number.isFinite(hardCount)) return false
  const room = nodesPerQuota * Math.max(hardCount, outer.usage.count) - count
  return tree.countBelow(quotaFolderOf(outer.path), room) > room && countQuotaNodes(tree, outer) > room
}

/** Counts the nodes in a quota's folder, without the folders of the application's nested quotas. */
function countQuotaNodes(tree: DataTree, outer: Quota): number {
  let count = 0
  const open = [{ path: outer.path, node: tree.existing(quotaFolderOf(outer.path)) }]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    count += next.node.numChildren
    for (const [name, node] of next.node.parentsBelow()) {
      const path = joinPath(next.path, name)
      if (tree.quotasOf(path)[0] === outer) open.push({ path, node })
      else count -= 1
    }
  }
  return count
}

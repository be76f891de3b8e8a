/**
 * Quota exemptions, which ensure that a hard quota never blocks a call that would free space. Deletions are always
 * allowed; this file exempts the helper nodes that such a call has to create first, for example to consume a queue
 * item. Exemptions are derived from the tree rather than from a flag in the request, so a client cannot abuse them to
 * store data beyond its quota.
 */
import { featureLevel } from '../features.ts'
import { featureLevels } from '../old-rules/levels.ts'
import type { DataTree } from './data-tree.ts'
import type { CreateOperation, EntryStamp } from './operation.ts'
import { joinPath, nameOf, parentOf } from './path.ts'
import type { Quota, QuotaUsage } from './quota.ts'
import type { Znode } from './znode.ts'

const hasExemptions = ({ level = featureLevel }: EntryStamp): boolean => level >= featureLevels['0.3.0']

/**
 * Maps the name of each container node that a queue consumer creates to the name of the sibling node that the consumer
 * takes items from (recipes/queues/). A container is exempt from quotas only while that sibling has children.
 */
const sourceOfContainer: ReadonlyMap<string, string> = new Map([
  ['taken', 'items'],
  ['items', 'delayed'],
  ['receipts', 'offers'],
])

/** The size of the data with which a consumer claims a queue item: a 32-digit nonce encoded as a JSON string. */
const claimBytesMax = 34

/**
 * Whether a new node is exempt from hard quotas because a consumer needs it to take an item from a queue. At most two
 * such nodes per item and two containers per queue are exempt.
 */
export function isQuotaExempt(
  tree: DataTree,
  stamp: EntryStamp,
  path: string,
  { mode, data }: CreateOperation,
): boolean {
  if (!hasExemptions(stamp) || !mayBeExempt(path, mode)) return false
  const [name, parent, bytes] = [nameOf(path), parentOf(path), data?.length ?? 0]
  const childrenAt = (at: string): number => tree.find(at)?.numChildren ?? 0
  if (mode === 'container')
    return bytes === 0 && childrenAt(joinPath(parent, sourceOfContainer.get(name) as string)) > 0
  // The node is `<queue>/items/<item>/taken`, which a consumer creates to claim the item.
  if (name === 'taken') return bytes <= claimBytesMax
  // The node is `<queue>/taken/<item>`, which is exempt only if the item exists and has been claimed.
  const items = joinPath(parentOf(parent), 'items')
  return bytes === 0 && childrenAt(joinPath(items, name)) > 0 && childrenAt(parent) < childrenAt(items)
}

/** Whether a node's path and mode match the pattern of a quota-exempt node. */
function mayBeExempt(path: string, mode: string): boolean {
  if (mode === 'container') return sourceOfContainer.has(nameOf(path))
  const parent = parentOf(path)
  if (mode !== 'ephemeral' || parent === '/') return false
  if (nameOf(path) !== 'taken') return nameOf(parent) === 'taken'
  return parentOf(parent) !== '/' && nameOf(parentOf(parent)) === 'items'
}

/**
 * Tracks the quota space that a multi has freed by deleting nodes. The same multi may reuse this space even if the
 * quota is already exceeded, so that it can move or replace a node.
 */
export class QuotaCredit {
  /** The space that the multi has freed so far, keyed by quota path. */
  readonly #freed = new Map<string, QuotaUsage>()

  /**
   * Creates a tracker for the quota space that one multi frees. Returns undefined if the entry's feature level predates
   * quota exemptions.
   */
  static at(stamp: EntryStamp): QuotaCredit | undefined {
    return hasExemptions(stamp) ? new QuotaCredit() : undefined
  }

  /**
   * Records the quota space freed by deleting a node, so that later operations in the same multi can reuse the space.
   * Quota-exempt nodes are ignored, because a client could otherwise exceed its quota without bound by repeatedly
   * creating an exempt node and swapping it for an ordinary node.
   */
  earn(tree: DataTree, path: string, node: Znode): void {
    if (mayBeExempt(path, node.mode)) return
    for (const quota of tree.quotasOf(path)) {
      const { count, bytes } = this.#freed.get(quota.path) ?? { count: 0, bytes: 0 }
      this.#freed.set(quota.path, { count: count + 1, bytes: bytes + node.dataLength })
    }
  }

  /**
   * Offsets additional usage against the freed space, and returns the usage that must still be checked against the
   * quota.
   */
  spend(quota: Quota, more: QuotaUsage): QuotaUsage {
    const freed = this.#freed.get(quota.path)
    if (freed === undefined) return more
    const [count, bytes] = [freed.count - more.count, freed.bytes - more.bytes]
    this.#freed.set(quota.path, { count: Math.max(0, count), bytes: Math.max(0, bytes) })
    return { count: count >= 0 ? 0 : more.count, bytes: bytes >= 0 ? 0 : more.bytes }
  }
}

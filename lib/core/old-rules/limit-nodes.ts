/**
 * Rate-limit permits in the legacy format: one TTL node per key, `/limits/<name>/<key>`
 * (adapters/zookeeper/recipes). While such a node exists, it records every permit of its key, including the
 * permits that the state machine grants, so legacy and current clients share one limit. The node is deleted once no
 * legacy client has written it for a full period.
 *
 * Stores and snapshots of release 0.2.0-alpha.2 contain these nodes, and clients behind the ZooKeeper gateway write them.
 */
import { isPermitted } from '../tree/acl.ts'
import { type EvaluationContext, noteChange, removeNode } from '../tree/evaluate.ts'
import { joinPath } from '../tree/path.ts'
import type { Znode } from '../tree/znode.ts'

/** Pairs of an expiry time on the log clock and the number of permits that expire then. */
type Counting = readonly (readonly [end: number, uses: number])[]

export interface LegacyUses {
  /**
   * Returns the unexpired permits in the key's legacy node (the TTL node in which older clients record permits), or
   * undefined if there is no such node.
   */
  of(key: string, now: number, perMs: number): Counting | undefined
  /**
   * Writes all of a key's consumed permits to its legacy node, so that older clients count them too. Returns false if
   * there is no such node, or if the node was obsolete and this call deleted it.
   */
  note(key: string, uses: Counting, now: number, perMs: number): boolean
  reset(key: string): void
  /**
   * Whether an older client has recorded this key's permits in a TTL node that the session lacks permission to write.
   */
  isProtected(key: string): boolean
}

/**
 * Returns an accessor for the TTL nodes in which older clients record a rate limit's permits, or undefined if there are
 * no such nodes.
 *
 * From feature level 5 on, the caller passes `period`, and nodes that were written for a different period are ignored.
 * At feature level 4, `period` is undefined, and nodes are ignored if the session may not write and delete them.
 */
export function legacyUses(
  context: EvaluationContext,
  path: string,
  period: number | undefined,
): LegacyUses | undefined {
  const { tree, stamp, identities } = context
  const folder = tree.find(path)
  if (folder === undefined || folder.numChildren === 0) return undefined
  if (period === undefined && !isPermitted(folder.acl, 'd', identities)) return undefined
  const ttlNodeOf = (key: string): Znode | undefined => {
    const node = tree.childOf(folder, key)
    return node?.mode === 'ttl' && node.numChildren === 0 ? node : undefined
  }
  const writableNodeOf = (key: string): Znode | undefined => {
    const node = ttlNodeOf(key)
    return node !== undefined && isPermitted(node.acl, 'w', identities) ? node : undefined
  }
  const nodeOf = (key: string): Znode | undefined => {
    const node = writableNodeOf(key)
    if (node === undefined || period === undefined) return node
    return (contentOf(node.data).perMs ?? period) === period ? node : undefined
  }
  const remove = (key: string, node: Znode): void =>
    removeNode(context, { path: joinPath(path, key), node, parent: folder })
  return {
    of: (key, now, perMs) => {
      const node = nodeOf(key)
      return node === undefined ? undefined : usesIn(node.data, node.mtime, perMs + now - stamp.timeMs, now)
    },
    note: (key, uses, now, perMs) => {
      const node = nodeOf(key)
      if (node === undefined) return false
      const { earlierUntil = now + perMs } = contentOf(node.data)
      // Delete the node if older clients have stopped using it. Also delete it if the rate limit's period is now longer
      // than the node's TTL, because the node would expire before its permits do.
      if (now >= earlierUntil || node.ttlMs < perMs) {
        remove(key, node)
        return false
      }
      const slices = uses.map(([end, count]) => {
        const at = end - perMs + stamp.timeMs - now
        return [at, at, count]
      })
      const data = new TextEncoder().encode(JSON.stringify({ perMs, slices, last: [0, 0], earlierUntil }))
      tree.setData({ path: joinPath(path, key), node }, data, stamp)
      noteChange(context, { type: 'changed', path: joinPath(path, key), acl: node.acl, parentAcl: undefined, data })
      return true
    },
    reset: (key) => {
      const node = writableNodeOf(key)
      if (node !== undefined) remove(key, node)
    },
    isProtected: (key) => ttlNodeOf(key) !== undefined && writableNodeOf(key) === undefined,
  }
}

interface Content {
  readonly slices: readonly (readonly number[])[]
  readonly last: readonly number[]
  readonly perMs?: unknown
  /**
   * The time until which older clients may still read this rate-limit node. Only the state machine writes this field.
   * Do not rename it, because the name is part of the stored format.
   */
  readonly earlierUntil?: number
}

/**
 * The maximum number of time slices (groups of permits) accepted in a rate-limit node from an older client. Those
 * clients write about 20, and a much longer list would slow down every request.
 */
const slicesMax = 100
/**
 * The upper bound for counts and times read from an older client's rate-limit node, so that arithmetic on them stays
 * within the safe integer range.
 */
const numberMax = 2 ** 46

/** Parses the JSON data of an older client's rate-limit node. Malformed data is treated as containing no permits. */
function contentOf(data: Uint8Array | undefined): Content {
  try {
    const { slices, last, perMs, earlierUntil } = JSON.parse(new TextDecoder().decode(data))
    const isList = (value: unknown): boolean =>
      Array.isArray(value) && value.length <= 4 && value.every((part) => Number.isFinite(part))
    if (Array.isArray(slices) && slices.length <= slicesMax && slices.every(isList) && isList(last))
      return { slices, last, perMs, ...(Number.isSafeInteger(earlierUntil) ? { earlierUntil } : {}) }
  } catch {
    // Invalid JSON is read as having no permits.
  }
  return { slices: [], last: [0, 0] }
}

/**
 * Extracts the unexpired permits from an older client's rate-limit node, as pairs of expiry time and count. The node
 * stores when permits were consumed, in fractional milliseconds on the leader's wall clock. Adding `shift` converts
 * such a time into an expiry time on the replicated log clock.
 */
function usesIn(data: Uint8Array | undefined, mtime: number, shift: number, now: number): [number, number][] {
  const { slices, last } = contentOf(data)
  return [...slices, [mtime, mtime + (last[0] ?? 0), last[1] ?? 0]]
    .map(([, until = 0, uses = 0]): [number, number] => [Math.ceil(until + shift), uses])
    .filter(([end, uses]) => end > now && end <= numberMax && Number.isSafeInteger(uses) && uses > 0)
    .map(([end, uses]) => [end, Math.min(uses, numberMax)])
}

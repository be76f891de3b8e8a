/** The quota API. As in ZooKeeper, quotas are stored in nodes below `/zookeeper/quota`. */

import { hasCode } from '../base/errors.ts'
import { shown } from '../base/foreign-text.ts'
import { anyVersion, type SubOperation } from '../core/tree/operation.ts'
import { parentOf } from '../core/tree/path.ts'
import {
  formatLimits,
  limitedBy,
  limitsPathOf,
  mayHaveQuota,
  parseLimits,
  type QuotaLimits,
  statsPathOf,
} from '../core/tree/quota.ts'
import { isObject, isPlain } from './options/checks.ts'

export { limitedBy, limitsPathOf, type QuotaLimits }

/** The limits of a quota and its current usage. */
export interface Quota extends QuotaLimits {
  /** The current number of nodes and bytes of data in the subtree. */
  readonly used: { readonly count: number; readonly bytes: number }
}

/** The znode calls that the quota functions need. Paths are absolute. */
export interface QuotaNodes {
  /** Reads the data of several nodes atomically, and converts it with `settle`. Missing nodes yield `undefined`. */
  read<T>(paths: readonly string[], settle: (data: readonly (Uint8Array | undefined)[]) => T): Promise<T>
  /**
   * Sends several transactions at once, so that no later call runs between them. `settle` receives the error of each
   * transaction, or undefined for a success.
   */
  write(
    transactions: readonly (readonly SubOperation[])[],
    settle: (errors: readonly (Error | undefined)[]) => void,
  ): Promise<void>
}

const limitNames: readonly (keyof QuotaLimits)[] = ['count', 'bytes', 'hardCount', 'hardBytes']

export function getQuota(nodes: Pick<QuotaNodes, 'read'>, path: string): Promise<Quota | undefined> {
  return nodes.read([limitsPathOf(path), statsPathOf(path)], ([limits, stats]) => {
    if (limits === undefined) return undefined
    const used = parseLimits(quotaNodeText(stats))
    return { ...parseLimits(quotaNodeText(limits)), used: { count: used.count ?? 0, bytes: used.bytes ?? 0 } }
  })
}

export function setQuota(nodes: QuotaNodes, path: string, limits: QuotaLimits): Promise<void> {
  checkLimits(path, limits)
  const data = new TextEncoder().encode(formatLimits(limits))
  const limitsPath = limitsPathOf(path)
  const check = { type: 'check', path, version: anyVersion } as const
  const created = { type: 'create', mode: 'persistent', parents: true } as const
  const create = [
    check,
    { ...created, path: limitsPath, data },
    { ...created, path: statsPathOf(path), data: new Uint8Array(0) },
  ]
  const update = [check, { type: 'setData', path: limitsPath, data, version: anyVersion } as const]
  return nodes.write([create, update], ([notCreated, notUpdated]) => {
    if (notCreated !== undefined && notUpdated !== undefined)
      throw hasCode(notCreated, 'COORD_NODE_EXISTS') ? notUpdated : notCreated
  })
}

export function deleteQuota(nodes: QuotaNodes, path: string): Promise<void> {
  const remove = (at: string): SubOperation => ({ type: 'delete', path: at, version: anyVersion })
  const transactions = [[remove(limitsPathOf(path)), remove(statsPathOf(path))]]
  // Delete the empty ancestors too. That fails for those that still contain another quota.
  for (let at = parentOf(limitsPathOf(path)); at !== '/zookeeper/quota'; at = parentOf(at))
    transactions.push([remove(at)])
  return nodes.write(transactions, ([error]) => {
    if (error !== undefined) throw error
  })
}

function checkLimits(path: string, limits: unknown): void {
  if (!mayHaveQuota(path)) throw new TypeError(`${path} cannot have a quota`)
  if (!isObject(limits)) throw new TypeError('quota limits must be { count?, bytes?, hardCount?, hardBytes? }')
  for (const name of isPlain(limits) ? Object.keys(limits) : [])
    if (!limitNames.includes(name as keyof QuotaLimits)) throw new TypeError(`unknown quota limit '${name}'`)
  for (const name of limitNames) {
    const value = (limits as QuotaLimits)[name]
    if (value !== undefined && (!Number.isSafeInteger(value) || value < 0))
      throw new TypeError(`${name} must be a non-negative integer, not ${shown(value)}`)
  }
  if (limitNames.every((name) => limits[name] === undefined))
    throw new TypeError('a quota needs at least one limit: use deleteQuota to remove a quota')
}

function quotaNodeText(data: Uint8Array | undefined): string {
  return new TextDecoder().decode(data)
}

/**
 * Quotas limit the number of nodes and data bytes in a subtree. They are stored in the tree with ZooKeeper's layout and
 * formats: the client that sets a quota writes `/zookeeper/quota<path>/zookeeper_limits`, and `…/zookeeper_stats`
 * reports the usage.
 *
 * A node counts only towards its nearest enclosing quota, which may be set on the node itself. The exception is an
 * *inner quota*, meaning a quota that a client has set inside its chroot. Nodes under an inner quota also count towards
 * the next enclosing quota, so the client cannot use a quota of its own to bypass the application's quota.
 *
 * From feature level 12, a quota of the application that omits a hard limit has that of its enclosing quota. Its nodes
 * count towards no other quota, so they would otherwise have no limit at all.
 *
 * Usage is derived from the tree and updated with each change, so hard limits are enforced for every operation inside a
 * multi. (ZooKeeper checks a multi only against the previously committed usage.)
 */
import { featureLevel, hasLevel12 } from '../features.ts'
import { joinPath, parentOf } from './path.ts'
import { PathIndex } from './path-index.ts'

const quotaRoot = '/zookeeper/quota'
const belowQuotaRoot = `${quotaRoot}/`
const limitsName = 'zookeeper_limits'
const statsName = 'zookeeper_stats'

export const quotaFolderOf = (path: string): string => quotaRoot + path
export const limitsPathOf = (path: string): string => joinPath(quotaRoot + path, limitsName)
export const statsPathOf = (path: string): string => joinPath(quotaRoot + path, statsName)

/**
 * Maps a path below `/zookeeper/quota` to the corresponding path in the application's tree. Returns undefined for any
 * other path.
 */
export function limitedBy(path: string): string | undefined {
  if (!path.startsWith(belowQuotaRoot)) return undefined
  return path.slice(quotaRoot.length).replace(/\/zookeeper_(?:limits|stats)$/, '')
}

/**
 * The limits of a quota. A write that would exceed a hard limit is rejected, and exceeding a soft limit causes a
 * warning. `undefined` means no limit.
 */
export interface QuotaLimits {
  /** The soft limit on the number of nodes. */
  readonly count?: number | undefined
  /** The soft limit on the total data size in bytes. */
  readonly bytes?: number | undefined
  /** The hard limit on the number of nodes. */
  readonly hardCount?: number | undefined
  /** The hard limit on the total data size in bytes. */
  readonly hardBytes?: number | undefined
}

interface QuotaTerms {
  readonly limits: QuotaLimits
  /** The limits that the application has set, if a client has tightened them since. */
  readonly ofApplication?: QuotaLimits
  /** Whether the quota's nodes also count towards the next enclosing quota. */
  readonly isInner: boolean
}

/** The nodes and bytes that count towards a quota. */
export interface QuotaUsage {
  /** The number of nodes. */
  readonly count: number
  /** The total data size in bytes. */
  readonly bytes: number
}

/** Describes a soft limit that a write has exceeded. */
export interface QuotaWarning {
  readonly path: string
  /** Which soft limit was exceeded. */
  readonly kind: 'count' | 'bytes'
  /** The usage after the write. */
  readonly used: number
  /** The value of the soft limit. */
  readonly limit: number
}

/**
 * If `path` is a `zookeeper_limits` or `zookeeper_stats` node, returns which of the two it is and the path that its
 * quota applies to. `/zookeeper` and its descendants cannot have a quota, because such a quota would count its own
 * stats node.
 */
export function quotaNodeAt(path: string): { readonly path: string; readonly kind: 'limits' | 'stats' } | undefined {
  if (!path.startsWith(belowQuotaRoot)) return undefined
  const kind = path.endsWith(`/${limitsName}`) ? 'limits' : path.endsWith(`/${statsName}`) ? 'stats' : undefined
  const quota = parentOf(path).slice(quotaRoot.length)
  return kind === undefined || !mayHaveQuota(quota) ? undefined : { path: quota, kind }
}

/** Whether a path may have a quota. The root (`/` or the empty string) and the `/zookeeper` subtree may not. */
export function mayHaveQuota(path: string): boolean {
  return path !== '' && path !== '/' && path !== '/zookeeper' && !path.startsWith('/zookeeper/')
}

/**
 * Formats quota limits as ZooKeeper does. The extra `=` after the soft byte limit keeps the string compatible with old
 * ZooKeeper parsers, which understand only `count=…,bytes=…`.
 */
export function formatLimits({ count, bytes, hardCount, hardBytes }: QuotaLimits): string {
  const hard = [
    ...(hardBytes === undefined ? [] : [`byteHardLimit=${hardBytes}`]),
    ...(hardCount === undefined ? [] : [`countHardLimit=${hardCount}`]),
  ]
  const soft = `count=${count ?? -1},bytes=${bytes ?? -1}`
  return hard.length === 0 ? soft : `${soft}=;${hard.join(';')}`
}

const keysOfLimits: { readonly [K in keyof QuotaLimits]-?: string } = {
  count: 'count',
  bytes: 'bytes',
  hardCount: 'countHardLimit',
  hardBytes: 'byteHardLimit',
}

/**
 * The suffix of a limits string that marks an inner quota, which is a quota that a client set inside its chroot. Nodes
 * under an inner quota also count towards the enclosing quota, so a client cannot bypass the enclosing quota by setting
 * its own. ZooKeeper clients ignore the `inner` key.
 */
const innerSuffix = ';inner=1'

export const withInnerSuffix = (limits: Uint8Array | undefined): Uint8Array =>
  new TextEncoder().encode(new TextDecoder().decode(limits) + innerSuffix)

/** Precedes each of the application's limits, in the limits string of a quota that a client has tightened. */
const outerPrefix = ';outer_'

/**
 * Combines a client's limits with the application's on the same path. The lower value of each limit applies. The
 * application's values are kept as well, so that the client can raise its limits up to them again.
 */
export function tightened(stored: Uint8Array | undefined, requested: Uint8Array | undefined): Uint8Array {
  const { limits: current, ofApplication: outer = current } = termsIn(stored)
  const inner = termsIn(requested).limits
  const names = Object.keys(keysOfLimits) as (keyof QuotaLimits)[]
  const lower = (a?: number, b?: number): number | undefined => (a === undefined ? b : Math.min(a, b ?? a))
  const limits = Object.fromEntries(names.map((name) => [name, lower(outer[name], inner[name])]))
  const suffix = names.map((name) => `${outerPrefix}${keysOfLimits[name]}=${outer[name] ?? -1}`).join('')
  return new TextEncoder().encode(formatLimits(limits) + suffix)
}

/** Parses the data of a quota's limits node. */
export function termsIn(data: Uint8Array | undefined): QuotaTerms {
  const text = new TextDecoder().decode(data)
  const terms = { limits: parseLimits(text), isInner: text.endsWith(innerSuffix) }
  const kept = text.split(outerPrefix).slice(1)
  return kept.length === 0 ? terms : { ...terms, ofApplication: parseLimits(kept.join(';')) }
}

/** Parses a limits string. Malformed parts are ignored and set no limit. */
export function parseLimits(text: string): QuotaLimits {
  const values = new Map<string, number>()
  for (const part of text.split(/[,;]/)) {
    const match = /^(\w+)=(\d{1,15})=?$/.exec(part)
    if (match !== null) values.set(match[1] as string, Number(match[2]))
  }
  const limits: { -readonly [K in keyof QuotaLimits]: QuotaLimits[K] } = {}
  for (const [name, key] of Object.entries(keysOfLimits) as [keyof QuotaLimits, string][]) {
    const value = values.get(key)
    if (value !== undefined) limits[name] = value
  }
  return limits
}

export function formatUsage({ count, bytes }: QuotaUsage): string {
  return `count=${count},bytes=${bytes}`
}

/** The quotas of a tree, with their usage. */
export class QuotaTable {
  readonly #quotas = new PathIndex<Quota>()

  get isEmpty(): boolean {
    return this.#quotas.size === 0
  }

  get(path: string): Quota | undefined {
    return this.#quotas.get(path)
  }

  /** Returns the quotas that `path` counts towards, from outermost to innermost. */
  enclosing(path: string): readonly Quota[] {
    const above = this.#quotas.above(path)
    const first = above.findLastIndex(({ terms }) => !terms.isInner)
    return first > 0 ? above.slice(first) : above
  }

  /**
   * Adds a quota at `path`. The quota's initial usage is `whole`, the usage of the entire subtree, minus the usage of
   * the nested quotas whose nodes do not count towards an enclosing quota.
   */
  begin(path: string, terms: QuotaTerms, whole: QuotaUsage): Quota {
    const others = this.#quotas.below(path).filter((quota) => !quota.terms.isInner)
    const usage = others.reduce((rest, { usage: used }) => sum(rest, minus(used)), whole)
    return this.resume(new Quota(path, terms, usage))
  }

  /**
   * Removes a quota. Its usage is added to the enclosing quota, unless the enclosing quota already includes that usage.
   */
  end({ path, terms, usage }: Quota): void {
    this.#quotas.delete(path)
    if (!terms.isInner) this.#move(path, usage)
  }

  /** Inserts a quota whose usage is already known, for example to undo its removal by `end`. */
  resume(quota: Quota): Quota {
    if (!quota.terms.isInner) this.#move(quota.path, minus(quota.usage))
    this.#quotas.set(quota.path, quota)
    quota.table = this.#quotas
    return quota
  }

  /**
   * Adds `more` (which may be negative) to the usage of the quotas that enclose `path`. Each quota also caches how many
   * rate-limiter keys count towards it, and this method invalidates that cache.
   */
  #move(path: string, more: QuotaUsage): void {
    for (const quota of this.use(path, more)) quota.keys = undefined
  }

  /** Adds usage to the quotas that `path` counts towards, and returns those quotas. */
  use(path: string, more: QuotaUsage): readonly Quota[] {
    const quotas = this.enclosing(path)
    for (const quota of quotas) quota.usage = sum(quota.usage, more)
    return quotas
  }
}

const sum = (a: QuotaUsage, b: QuotaUsage): QuotaUsage => ({
  count: a.count + b.count,
  bytes: a.bytes + b.bytes,
})
export const minus = ({ count, bytes }: QuotaUsage): QuotaUsage => ({ count: -count, bytes: -bytes })

/** The stamp of the log entry that is being evaluated. */
interface Leveled {
  readonly level?: number | undefined
}

const hasOwnLimit = ({ limits, ofApplication = limits }: QuotaTerms, name: keyof QuotaLimits): boolean =>
  ofApplication[name] !== undefined

export class Quota {
  readonly path: string
  readonly terms: QuotaTerms
  usage: QuotaUsage
  /**
   * The cached number of rate-limit keys that count towards this quota (core/rate-limits/key-table.ts). Undefined if
   * they must be recounted.
   */
  keys: number | undefined
  /** All quotas of the tree. */
  table: PathIndex<Quota> | undefined

  constructor(path: string, terms: QuotaTerms, usage: QuotaUsage, keys?: number) {
    this.path = path
    this.terms = terms
    this.usage = usage
    this.keys = keys
  }

  /**
   * Returns the application's hard limit for this quota, or else for the nearest enclosing quota that has one. A limit
   * that a client has added to one of those quotas applies only if it is lower.
   */
  hardLimit(name: 'hardCount' | 'hardBytes', { level = featureLevel }: Leveled): number {
    let limit = this.terms.limits[name] ?? Number.POSITIVE_INFINITY
    if (this.terms.isInner || hasOwnLimit(this.terms, name) || !hasLevel12(level)) return limit
    for (const { terms } of this.table?.above(this.path).toReversed() ?? []) {
      if (terms.isInner) continue
      limit = Math.min(limit, terms.limits[name] ?? limit)
      if (hasOwnLimit(terms, name)) break
    }
    return limit
  }

  /**
   * Whether this additional usage would exceed `factor` times a hard limit. Adding zero is always allowed, even above
   * the limit.
   */
  rejects(more: QuotaUsage, stamp: Leveled, factor = 1): boolean {
    return (
      (more.count !== 0 && this.usage.count + more.count > factor * this.hardLimit('hardCount', stamp)) ||
      (more.bytes !== 0 && this.usage.bytes + more.bytes > factor * this.hardLimit('hardBytes', stamp))
    )
  }

  /**
   * Returns the soft limits that the usage exceeds. A soft limit is ignored if there is a hard limit of the same kind.
   */
  warnings(): QuotaWarning[] {
    const { count, bytes, hardCount, hardBytes } = this.terms.limits
    const warnings: QuotaWarning[] = []
    const warn = (kind: QuotaWarning['kind'], limit: number | undefined, hard: number | undefined): void => {
      const used = this.usage[kind]
      if (limit !== undefined && hard === undefined && used > limit)
        warnings.push({ path: this.path, kind, used, limit })
    }
    warn('count', count, hardCount)
    warn('bytes', bytes, hardBytes)
    return warnings
  }
}

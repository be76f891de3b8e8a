/**
 * Evaluates one batch of rate-limit requests (a `limit` operation). At feature level 4, the results must match those of
 * release 0.2.0 exactly, or replicas running different releases would diverge.
 */

import { featureLevel } from '../features.ts'
import { featureLevels } from '../old-rules/levels.ts'
import { type LegacyUses, legacyUses } from '../old-rules/limit-nodes.ts'
import { carriedList, withCarriedList } from '../old-rules/limits-level-5.ts'
import { isPermitted } from '../tree/acl.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import type { EvaluationContext } from '../tree/evaluate.ts'
import { failure } from '../tree/failure.ts'
import type { ErrorResult } from '../tree/operation.ts'
import { isSpent } from '../tree/overdraft.ts'
import { isNodeName } from '../tree/path.ts'
import { isShared } from '../tree/shared-acl.ts'
import { fullUntil, isCarried, ownList, withOwnList } from './key-periods.ts'
import type { KeyTable } from './key-table.ts'
import {
  bounded,
  countingAt,
  countOf,
  endOf,
  firstAt,
  indexOf,
  merged,
  moreAt,
  type PermitList,
  pairsOf,
  serialOf,
  withMore,
  withOneEndLess,
  without,
  withoutFirst,
} from './permit-list.ts'

/** Once the reserve is spent, a list grows only to this many expiry times. Some permits then count a little longer. */
const endsIfSpent = 8

type Request = DecisionRequest<'limit'>
type ItemAnswer = DecisionAnswer<'limit'>['items'][number]

/**
 * The number of exact expiry times that a permit list can hold. Additional expiry times are rounded up to a multiple of
 * 1/32 of the rate limit's period, so that they merge and the list stays short.
 */
const exactMax = 16
const partsOfPeriod = 32
/**
 * The latest allowed expiry time. It must remain a safe integer after it is rounded up and shifted by another period.
 */
const endMax = 2 ** 50

export class LimitOperation {
  /** When the permits that this operation grants expire. */
  readonly end: number
  readonly #keys: KeyTable
  readonly #context: EvaluationContext
  readonly #path: string
  readonly #request: Request
  readonly #serial: number
  readonly #now: number
  readonly #roundedTo: number
  readonly #isLevel4: boolean
  readonly #isLevel5: boolean
  readonly #legacy: LegacyUses | undefined

  constructor(keys: KeyTable, context: EvaluationContext, path: string, request: Request, serial: number) {
    const { clockMs, level = featureLevel } = context.stamp
    this.#keys = keys
    this.#context = context
    this.#path = path
    this.#request = request
    this.#serial = serial
    this.#now = clockMs
    this.#roundedTo = Math.ceil(request.perMs / partsOfPeriod)
    this.#isLevel4 = level < featureLevels['0.3.0']
    this.#isLevel5 = level === featureLevels['0.3.0']
    this.#legacy = legacyUses(context, path, this.#isLevel4 ? undefined : request.perMs)
    this.end = clockMs + request.perMs + request.lateMs
  }

  /**
   * Returns the error that rejects the whole operation, if any. The caller has already checked the permission to create
   * nodes.
   */
  rejection(): ErrorResult | undefined {
    const { perMs, items, back } = this.#request
    if (perMs === 0 || this.end > endMax) return failure('COORD_BAD_ARGUMENTS', this.#path)
    if (this.#isLevel4) return undefined
    const keys = [...items, ...back].map(({ key }) => key)
    if (!keys.every(isNodeName)) return failure('COORD_BAD_ARGUMENTS', this.#path)
    const mayRemove = back.length === 0 || this.#mayRemove()
    const isAllowed = mayRemove && !keys.some((key) => this.#legacy?.isProtected(key) === true)
    return isAllowed ? undefined : failure('COORD_NO_AUTH', this.#path)
  }

  /**
   * Refunds and resets require delete permission, because they remove permits that other sessions may have consumed. A
   * shared ancestor does not withhold it: its ACL belongs to another recipe, and the session could create the limit's
   * node itself.
   */
  #mayRemove(): boolean {
    const context = this.#context
    const { path, node } = context.tree.findNearest(this.#path)
    return isPermitted(node.acl, 'd', context.identities) || (path !== this.#path && isShared(context, node.acl))
  }

  /** Whether the key has no unexpired permits. Granting a permit would then add a key, which counts towards quotas. */
  isNew(key: string): boolean {
    return this.#live(key).length === 0
  }

  refund({ key, serial, end, uses }: Request['back'][number]): void {
    if (end === 0 && uses === 0) {
      this.#keys.delete(this.#path, key, this.#context.tree)
      this.#legacy?.reset(key)
      return
    }
    const live = this.#live(key)
    const counting = this.#counting(key, live)
    if (counting === undefined || fullUntil(live, this.#request.perMs) !== undefined) return
    if (end === 0) this.#store(key, live, withoutFirst(counting, uses))
    else if (end > this.#now && serial >= serialOf(counting)) {
      const at = this.#request.isFixed ? this.#windowAt(counting) : indexOf(counting, end, this.#roundedTo)
      this.#store(key, live, this.#withoutGrant(counting, at, end, uses))
    }
  }

  /**
   * Removes a grant's permits, starting at the entry `at`. If the grant's expiry time was rounded up, that entry may
   * belong to another grant and have too few permits. The rest is then in the rounded entry, where the other grant's
   * refund finds its permits too. Both refunds together never remove more than was granted.
   */
  #withoutGrant(list: PermitList, at: number, end: number, uses: number): PermitList {
    const { level = featureLevel } = this.#context.stamp
    const rest = without(list, at, uses)
    if (at === -1 || this.#request.isFixed || level < featureLevels['0.10.0']) return rest
    const missing = uses - (list[at + 1] as number)
    return missing > 0 ? without(rest, indexOf(rest, this.#roundedUp(end), 1), missing) : rest
  }

  #roundedUp(end: number): number {
    return Math.ceil(end / this.#roundedTo) * this.#roundedTo
  }

  /**
   * Grants permits for as many of the `calls` as the limit allows. Grants nothing if `hasRoom` is false, meaning that
   * adding the key would exceed a quota.
   */
  grant(key: string, calls: number, hasRoom: boolean): ItemAnswer {
    const { limit, perMs, uses } = this.#request
    const now = this.#now
    const live = this.#live(key)
    const deniedUntil = fullUntil(live, perMs)
    if (deniedUntil !== undefined) return { granted: 0, left: 0, moreMs: deniedUntil - now }
    const carried = this.#isLevel5 && live.length > 0 ? carriedList(live, now, perMs) : undefined
    let own = this.#counting(key, live) ?? [this.#serial, perMs]
    let free = limit - countOf(own) - (carried === undefined ? 0 : countOf(carried))
    const granted = uses === 0 || !hasRoom ? 0 : Math.max(0, Math.min(calls, Math.floor(free / uses)))
    if (granted > 0) {
      const lengthIfSpent = Math.max(firstAt + 2 * endsIfSpent, own.length)
      own = withMore(own, this.#endOfGrant(own), granted * uses)
      if (own.length > lengthIfSpent && isSpent(this.#context.stamp)) own = withOneEndLess(own)
      const others = this.#isLevel5
        ? withCarriedList(live, perMs, carried && bounded(carried))
        : live.filter((list) => !isCarried(list))
      this.#store(key, others, own)
      free -= granted * uses
    }
    const missing = granted < calls ? uses - free : 1
    const all = merged(own, carried && pairsOf(carried))
    return { granted, left: Math.max(0, free), moreMs: Math.max(0, moreAt(all, missing) - now) }
  }

  #live(key: string): readonly PermitList[] {
    return this.#keys.live(this.#path, key, this.#now)
  }

  /**
   * Returns the key's unexpired permits for the requested period, including those that older clients recorded in a TTL
   * node.
   */
  #counting(key: string, live: readonly PermitList[]): PermitList | undefined {
    const { perMs } = this.#request
    const own = countingAt(this.#isLevel4 ? live[0] : ownList(live, perMs), this.#now, perMs)
    const noted = this.#legacy?.of(key, this.#now, perMs)
    return noted === undefined ? own : merged(own ?? [this.#serial, perMs], noted)
  }

  /**
   * Returns the index of the expiry time in `list` that marks the end of the current fixed window. The list normally
   * has a single expiry time, but can have several if a sliding-window limit shares the key. Feature level 4 picks the
   * earliest expiry time. Feature level 5 picks the latest, so that new permits do not expire almost immediately.
   */
  #windowAt(list: PermitList): number {
    return this.#isLevel4 ? firstAt : Math.max(firstAt, list.length - 2)
  }

  #endOfGrant(list: PermitList): number {
    const { end } = this
    if (this.#request.isFixed) return list[this.#windowAt(list)] ?? end
    const isExact = list.length < firstAt + exactMax * 2
    return isExact ? end : this.#roundedUp(end)
  }

  #store(key: string, live: readonly PermitList[], permits: PermitList): void {
    const { tree } = this.#context
    const { perMs } = this.#request
    const list = this.#isLevel4 ? permits : bounded(permits)
    const isNoted = this.#legacy?.note(key, pairsOf(list), this.#now, perMs) === true
    if (list.length === firstAt) {
      if (this.#isLevel4) this.#keys.delete(this.#path, key, tree)
      return
    }
    // If the permits were written to the TTL node that older clients use, store only a zero-count placeholder list in
    // the state machine's own rate-limit state. The placeholder preserves the list's serial number, which is needed to
    // validate refunds and which the TTL node's format cannot store.
    const own = isNoted ? [serialOf(list), perMs, endOf(list), 0] : list
    this.#keys.set(this.#path, key, this.#isLevel4 ? [own] : withOwnList(live, own), tree)
  }
}

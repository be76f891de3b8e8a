/**
 * The rate limit of an ensemble. The state machine grants or denies each call (limit-calls.ts), and the client remembers
 * its grants for refunds.
 */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { untilAborted } from '../../system/bounded-waits.ts'
import { isOutage } from '../common/failures.ts'
import type { LimitBackend, LimitDefinition } from './limit-backend.ts'
import {
  allUses,
  firstUse,
  type Grant,
  type LimitAnswer,
  LimitCalls,
  type LimitKind,
  type RateLimitAnswer,
} from './limit-calls.ts'

/**
 * How long the client remembers a granted permit after it has expired, in milliseconds. A slow request may call
 * `giveBack(key)` after its permit has expired. If the client had forgotten that permit, the call would wrongly refund
 * a newer permit.
 */
const keptMs = 600_000
const keptPerKey = 100
const keptKeysMax = 10_000

/**
 * The minimum number of cached request batchers at which idle batchers are evicted. Each rate limit definition has its
 * own batcher, and an application may define a limit per customer, so without eviction the cache could grow without
 * bound.
 */
const callsMin = 1_000
const sweepIntervalMs = 5_000

interface KeptGrant {
  readonly grant: Grant
  readonly until: number
  isBack: boolean
}

/**
 * The request batchers and granted permits of one client. All of the client's `RateLimit` objects share them, because
 * an application may call `rateLimit` for every request.
 */
class RateLimitCache {
  readonly calls = new Map<string, LimitCalls>()
  /** The size of `calls` that triggers the next eviction of idle entries. */
  callsMax = callsMin
  /**
   * The permits granted to this client, kept so that they can be refunded. The map key combines the rate limit's
   * period, its path and the application's key. Each list is ordered oldest first.
   */
  readonly kept = new Map<string, KeptGrant[]>()
  #sweepAt = 0

  keep(key: string, kept: KeptGrant, now: number): void {
    if (now >= this.#sweepAt) this.#dropExpired(now)
    const all = this.kept.get(key) ?? []
    // Reinsert the key to keep the map in LRU order.
    this.kept.delete(key)
    this.kept.set(key, all)
    all.push(kept)
    if (all.length > keptPerKey) all.shift()
    if (this.kept.size > keptKeysMax) this.kept.delete(this.kept.keys().next().value as string)
  }

  #dropExpired(now: number): void {
    this.#sweepAt = now + sweepIntervalMs
    for (const [key, all] of this.kept) {
      const expired = all.findIndex(({ until }) => until > now)
      if (expired === -1) this.kept.delete(key)
      else if (expired > 0) this.kept.set(key, all.slice(expired))
    }
  }

  /** Returns the oldest refundable grant of a key. */
  first(key: string, now: number): KeptGrant | undefined {
    const all = (this.kept.get(key) ?? []).filter(({ until, isBack }) => until > now && !isBack)
    if (all.length === 0) this.kept.delete(key)
    else this.kept.set(key, all)
    return all[0]
  }
}

const knownOf = new WeakMap<object, RateLimitCache>()

export class EnsembleRateLimit implements LimitBackend {
  readonly #context: RecipeContext
  readonly #kind: LimitKind
  readonly #known: RateLimitCache

  constructor(context: RecipeContext, { path, limit, perMs, isFixed }: LimitDefinition) {
    this.#context = context
    this.#kind = { path, limit, perMs, uses: 1, isFixed }
    this.#known = knownOf.get(context.owner) ?? new RateLimitCache()
    knownOf.set(context.owner, this.#known)
  }

  async use(name: string, uses: number, limit: number, signal: AbortSignal | undefined): Promise<RateLimitAnswer> {
    const requested = this.#callsOf({ ...this.#kind, uses, limit }).request(name)
    try {
      return this.#answerOf(name, await untilAborted(requested, signal))
    } catch (error) {
      // Refund any permits that are granted after the call was aborted.
      requested.then(({ grant }) => grant && this.#callsOf(this.#kind).giveBack(name, grant)).catch(() => {})
      throw error
    }
  }

  async take(name: string, signal: AbortSignal | undefined): Promise<void> {
    const calls = this.#callsOf(this.#kind)
    const taken = calls.take(name, signal)
    try {
      this.#keep(name, await untilAborted(taken, signal))
    } catch (error) {
      // The abort may have come between the grant and this function's next step.
      taken.then((grant) => calls.giveBack(name, grant)).catch(() => {})
      throw error
    }
  }

  async giveBack(name: string): Promise<void> {
    // Look up the oldest permits granted to this client. A fixed window skips the lookup, because its permits all
    // expire together and are interchangeable.
    const now = this.#context.clock.now()
    const kept = this.#kind.isFixed ? undefined : this.#known.first(this.#grantsKey(name), now)
    await (kept === undefined ? this.#callsOf(this.#kind).giveBack(name, firstUse) : this.#refund(name, kept))
  }

  async reset(name: string): Promise<void> {
    this.#known.kept.delete(this.#grantsKey(name))
    await this.#callsOf(this.#kind).giveBack(name, allUses)
  }

  status(name: string): Promise<LimitAnswer> {
    return this.#callsOf(this.#kind).peek(name)
  }

  #callsOf(kind: LimitKind): LimitCalls {
    const { calls } = this.#known
    const name = `${kind.limit} ${kind.perMs} ${kind.uses} ${kind.isFixed} ${kind.path}`
    const known = calls.get(name)
    if (known !== undefined) return known
    if (calls.size >= this.#known.callsMax) {
      for (const [other, cached] of calls) if (cached.isIdle) calls.delete(other)
      this.#known.callsMax = Math.max(callsMin, 2 * calls.size)
    }
    const made = new LimitCalls(this.#context, kind)
    calls.set(name, made)
    return made
  }

  /**
   * Returns the key under which the permits granted for `name` are cached. The cache key includes the rate limit
   * period, because limits with the same name but different periods count and refund their permits separately.
   */
  #grantsKey(name: string): string {
    return `${this.#kind.perMs} ${this.#kind.path}/${name}`
  }

  #keep(name: string, grant: Grant): KeptGrant {
    const now = this.#context.clock.now()
    const until = now + this.#kind.perMs + keptMs
    const kept = { grant, until, isBack: false }
    if (!this.#kind.isFixed) this.#known.keep(this.#grantsKey(name), kept, now)
    return kept
  }

  async #refund(name: string, kept: KeptGrant): Promise<void> {
    if (kept.isBack) return
    kept.isBack = true
    try {
      await this.#callsOf(this.#kind).giveBack(name, kept.grant)
    } catch (error) {
      // Allow a retry only if the refund was definitely not applied. A duplicate would refund another call's permit.
      if (isOutage(error) && error.notApplied) kept.isBack = false
      throw error
    }
  }

  #answerOf(name: string, { remaining, resetMs, grant }: LimitAnswer): RateLimitAnswer {
    const kept = grant && this.#keep(name, grant)
    const refund = async (): Promise<void> => {
      if (kept !== undefined) await this.#refund(name, kept)
    }
    return { isGranted: grant !== undefined, remaining, resetMs, giveBack: refund }
  }
}

/**
 * The client-side rate limiter, used on ZooKeeper servers.
 *
 * Each key has a TTL node, `/limits/<name>/<key>`, that records permit usage (limit-record.ts). If the window has room, a
 * process takes permits by updating that node with compare-and-set. One write obtains permits for all waiting callers
 * in the process.
 *
 * Under load, a sliding window also prefetches permits for future callers. Prefetched permits count against the limit
 * until they leave the window, even if they are never used. A fixed window prefetches nothing, because
 * express-rate-limit reads its permits as the exact number of requests.
 */

import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import { Limiter } from '../../../lib/api/waiting/limiter.ts'
import { backoffMs } from '../../../lib/base/backoff.ts'
import { CoordError, ignoring } from '../../../lib/base/errors.ts'
import { isOutage } from '../../../lib/recipes/common/failures.ts'
import { hasEnded } from '../../../lib/recipes/common/lifetime.ts'
import { deleteIfExists, readNode, type Stat } from '../../../lib/recipes/common/nodes.ts'
import { createIn } from '../../../lib/recipes/common/parents.ts'
import { below, nameOf, parentOf } from '../../../lib/recipes/common/paths.ts'
import { noQuorumError } from '../../../lib/recipes/common/quorum.ts'
import { retryAcrossSessions } from '../../../lib/recipes/common/retries.ts'
import { replaceData, replaceNode } from '../../../lib/recipes/common/rewrite.ts'
import { backOff } from '../../../lib/recipes/common/waiting.ts'
import type { LimitBackend, LimitDefinition } from '../../../lib/recipes/rate-limits/limit-backend.ts'
import type { RateLimitAnswer } from '../../../lib/recipes/rate-limits/limit-calls.ts'
import { isSwitching, untilSwitched } from '../../../lib/recipes/rate-limits/switching.ts'
import { throwIfAborted } from '../../../lib/system/aborts.ts'
import { untilAborted } from '../../../lib/system/bounded-waits.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import {
  countingAt,
  encodeRecord,
  type LastGrant,
  resetMsAt,
  type Slice,
  type Usage,
  usageIn,
  usesOf,
  validMsMax,
  without,
  withoutFuture,
} from './limit-record.ts'

/**
 * The safety margin by which a node's TTL exceeds the rate limit period, to tolerate adjustments of the leader's clock.
 */
const keptMsMore = 10_000
/**
 * How long a sample of the leader's clock stays valid, in milliseconds. Samples expire because the leader's clock may
 * be adjusted. A rate limit whose period is shorter than this value discards samples after one period.
 */
const timeMsMax = 10_000

const nothing: LastGrant = { validMs: 0, uses: 0 }

type Change = Pick<Stat, 'mtime' | 'mzxid'>

type Status = Pick<RateLimitAnswer, 'remaining' | 'resetMs'>

interface Answer extends Omit<RateLimitAnswer, 'giveBack'> {
  /** When the permit was recorded, on the leader's clock. A denial has none. */
  readonly grantedAt?: number
}

/** Estimates the leader's clock from the mtime of this client's last write. */
class LeaderTime {
  #shown: Change | undefined
  #at = 0

  note(shown: Change, now: number): void {
    this.#shown = shown
    this.#at = now
  }

  /**
   * Returns a lower bound on the leader's current time, or undefined if it is unknown. `seen` is the mtime and mzxid of
   * the node that the caller has just read.
   */
  now(now: number, seen: Change | undefined, perMs: number): number | undefined {
    const shown = this.#shown
    if (shown === undefined || now - this.#at >= Math.min(timeMsMax, perMs)) return undefined
    if (seen === undefined) return shown.mtime + now - this.#at
    // The leader's clock went backwards, or a new leader's clock is behind. Discard the estimate, because it would make
    // recent permits look expired.
    if (seen.mzxid > shown.mzxid && seen.mtime < shown.mtime) return undefined
    return Math.max(seen.mtime, shown.mtime + now - this.#at)
  }
}

/**
 * The rate limiter state of one client. All of the client's limiter objects share it, because an application may call
 * `rateLimit` for every request.
 */
interface Known {
  readonly time: LeaderTime
  readonly keys: Map<string, Key>
  sweptAt: number
}

const knownOf = new WeakMap<object, Known>()

/** A key's node as it was read. */
interface Found {
  readonly stat: Stat | undefined
  readonly usage: Usage
}

/** A client's state for one key, period and limit: its prefetched permits and the calls that are waiting for more. */
class Key {
  readonly #context: RecipeContext
  readonly #path: string
  readonly #time: LeaderTime
  #left = 0
  /** When the prefetched permits expire, on the local monotonic clock. */
  #until = 0
  /** When the last batch was recorded, on the leader's clock. */
  #grantedAt = 0
  /** The number of permits used from the last batch that this client obtained. */
  #used = 0
  /** The number of pending `use` calls. */
  #requesting = 0
  /** The number of pending `waitForUse` calls. The first call in the queue requests permits for all of them. */
  #queued = 0
  readonly #limiter = new Limiter(1)
  /** The permits in the window, including the last batch, and when the first expire, on the local monotonic clock. */
  #window = { uses: 0, resetAt: 0 }
  /** The node as this client last wrote it. */
  #written: Found | undefined
  /** Whether the last read found the node as this client had written it, so that the next write can skip its read. */
  #isOnlyWriter = false
  #refilling: Promise<number | undefined> | undefined
  /** The times at which the permits of the pending refunds were recorded. */
  #refunded: number[] = []
  #refunding: Promise<void> | undefined
  /**
   * The minimum lifetime of the next batch of permits. It is raised when writes are slow, so that the permits do not
   * expire before the write's reply arrives.
   */
  #validMs = 0

  constructor(context: RecipeContext, path: string, time: LeaderTime) {
    this.#context = context
    this.#path = path
    this.#time = time
  }

  isIdle(now: number): boolean {
    return this.#requesting === 0 && this.#queued === 0 && this.#refunded.length === 0 && this.#until < now
  }

  /** Takes a permit if one is available. */
  async use(options: LimitDefinition, signal: AbortSignal | undefined): Promise<Answer> {
    this.#requesting += 1
    try {
      for (;;) {
        throwIfAborted(signal)
        if (this.#useLeft()) {
          const remaining = Math.max(0, options.limit - this.#window.uses + this.#left)
          const resetMs = Math.max(1, Math.ceil(this.#window.resetAt - this.#context.clock.now()))
          return { isGranted: true, remaining, resetMs, grantedAt: this.#grantedAt }
        }
        if (isSwitching(this.#context)) {
          await untilSwitched(this.#context, signal)
          // The wait also ends if nothing advances a virtual clock. Waiting again would then loop forever.
          if (!isSwitching(this.#context)) continue
        }
        if (this.#context.state === 'suspended') throw noQuorumError(this.#context)
        this.#refilling ??= this.#refill(options).finally(() => {
          this.#refilling = undefined
        })
        const resetMs = await untilAborted(this.#refilling, signal)
        if (resetMs !== undefined) return { isGranted: false, remaining: 0, resetMs }
      }
    } finally {
      this.#requesting -= 1
    }
  }

  /** Waits for a permit. Callers within one process are served in FIFO order. */
  async waitForUse(options: LimitDefinition, signal: AbortSignal | undefined): Promise<void> {
    this.#queued += 1
    const wait = async (): Promise<void> => {
      for (let failures = 0; ; ) {
        throwIfAborted(signal)
        try {
          const { isGranted, resetMs: waitMs } = await this.use(options, signal)
          if (isGranted) return
          failures = 0
          // Add jitter, because other processes would otherwise retry at the same moment.
          await sleep(this.#context.clock, waitMs + this.#context.random() * Math.min(options.perMs / 10, 100), signal)
        } catch (error) {
          if (!isOutage(error) || hasEnded(this.#context)) throw error
          failures += 1
          await backOff(this.#context, failures, signal)
        }
      }
    }
    await this.#limiter.run(wait, signal).finally(() => {
      this.#queued -= 1
    })
  }

  /** Refunds one permit. Concurrent refunds are batched into one write. */
  async giveBack({ perMs }: LimitDefinition, grantedAt: number): Promise<void> {
    this.#refunded.push(grantedAt)
    this.#refunding ??= this.#forgetUses(perMs).finally(() => {
      this.#refunding = undefined
      // Forget the pending refunds. None is left if the write succeeded. If the write failed, every caller receives
      // the error and may retry, so keeping them could refund those permits twice.
      this.#refunded = []
    })
    await this.#refunding
  }

  async reset(): Promise<void> {
    this.#left = 0
    await deleteIfExists(this.#context, this.#path, {})
  }

  async #forgetUses(perMs: number): Promise<void> {
    while (this.#refunded.length > 0) {
      const times = [...this.#refunded]
      const found = await this.#read()
      const slices = found.usage.get(perMs) ?? []
      const left = without(slices, times)
      const count = usesOf(slices) - usesOf(left)
      if (count > 0 && (await this.#write(left, nothing, perMs, found)) === undefined) continue
      this.#refunded.splice(0, times.length)
      this.#window.uses = Math.max(this.#left, this.#window.uses - count)
    }
  }

  async #read(): Promise<Found> {
    const node = await retryAcrossSessions(this.#context, (session) => readNode(session, this.#path, {}))
    this.#isOnlyWriter = node !== undefined && node.stat.mzxid === this.#written?.stat?.mzxid
    return { stat: node?.stat, usage: usageIn(node?.data, node?.stat.mtime ?? 0) }
  }

  /**
   * Returns the key's remaining permits and reset delay. If there is no recent sample of the leader's clock, this
   * method uses the local clock, and so compares the wall clocks of two machines. Clock skew can then distort the
   * reported status, but cannot violate the limit, because this method grants no permits.
   */
  async status({ limit, perMs, isFixed }: LimitDefinition): Promise<Status> {
    const found = await this.#read()
    const now = this.#context.clock.now()
    const mtime = found.stat?.mtime ?? 0
    const leaderNow = this.#time.now(now, found.stat, perMs) ?? Math.max(mtime, this.#context.clock.wallNow())
    const counting = countingAt(found.usage.get(perMs) ?? [], leaderNow, perMs, isFixed)
    const own = now < this.#until ? this.#left : 0
    const remaining = Math.max(0, limit - usesOf(counting)) + own
    return { remaining, resetMs: resetMsAt(counting, leaderNow, perMs, isFixed) }
  }

  #useLeft(): boolean {
    if (this.#left === 0 || this.#context.clock.now() >= this.#until) return false
    this.#left -= 1
    this.#used += 1
    return true
  }

  /** Obtains a batch of permits. If none is free, resolves with the milliseconds to wait. */
  async #refill({ limit, perMs, isFixed }: LimitDefinition): Promise<number | undefined> {
    const { clock } = this.#context
    for (let conflicts = 0; ; conflicts += 1) {
      if (conflicts > 1) await sleep(clock, this.#context.random() * backoffMs({ first: 1, max: 100 }, conflicts))
      const began = clock.now()
      // The write fails if the assumed node is out of date. A denial writes nothing, so it needs a read.
      const assumed = this.#isOnlyWriter ? this.#written : undefined
      const found = assumed && usesOf(assumed.usage.get(perMs) ?? []) < limit ? assumed : await this.#read()
      const known = found.usage.get(perMs) ?? []
      const leaderNow = this.#time.now(began, found.stat, perMs)
      const now = leaderNow ?? found.stat?.mtime ?? 0
      const demand = Math.max(this.#requesting, this.#queued)
      const write = (slices: readonly Slice[], last = nothing): Promise<Stat | undefined> =>
        this.#write(slices, last, perMs, found)
      if (leaderNow === undefined && known.length > 0 && (isFixed || usesOf(known) + demand > limit)) {
        // The leader's time is needed to determine which recorded permits have expired. Write the node once to sample
        // that time from its mtime.
        await write(known)
        continue
      }
      const counting = countingAt(known, now, perMs, isFixed)
      const free = limit - usesOf(counting)
      const corrected = isFixed || free < 1 ? withoutFuture(counting, now) : undefined
      if (corrected !== undefined) {
        await write(corrected)
        continue
      }
      if (free < 1) return resetMsAt(counting, now, perMs, isFixed)
      const ahead = this.#left === 0 && !isFixed ? Math.min(this.#used, Math.floor(Math.max(0, free - demand) / 4)) : 0
      const uses = Math.min(free, demand + ahead)
      const validMs = Math.min(validMsMax, Math.max(this.#validMs, Math.min(1_000, Math.max(perMs / 10, 100))))
      const from = isFixed ? counting[0]?.from : undefined
      const stat = await (from === undefined
        ? write(counting, { validMs, uses })
        : write([{ from, until: now + validMs, uses: usesOf(counting) + uses }]))
      if (stat === undefined) continue
      const ended = clock.now()
      this.#validMs = (ended - began) * 4 > validMs ? (ended - began) * 4 : 0
      this.#left = uses
      this.#used = 0
      // In a fixed window, a late reply must not make its calls count twice.
      this.#until = (isFixed ? ended : began) + validMs
      this.#grantedAt = stat.mtime
      // The write has shown the leader's time, by which more permits of a sliding window may have expired.
      const earlier = isFixed ? counting : countingAt(counting, stat.mtime, perMs)
      const slices = [...earlier, { from: stat.mtime, until: stat.mtime + validMs, uses }]
      this.#window = { uses: usesOf(slices), resetAt: ended + resetMsAt(slices, stat.mtime, perMs, isFixed) }
      return undefined
    }
  }

  /** Writes the key's node with compare-and-set. Resolves with undefined on conflict. */
  async #write(slices: readonly Slice[], last: LastGrant, perMs: number, found: Found): Promise<Stat | undefined> {
    const { stat, usage } = found
    const path = this.#path
    const data = encodeRecord(slices, last, perMs, usage, stat?.mtime)
    const ttlMs = perMs + keptMsMore
    const written = await retryAcrossSessions(this.#context, async (session) => {
      if (stat === undefined) {
        const options = { mode: 'persistent-ttl', ttlMs } as const
        const created = createIn(this.#context, session, parentOf(path), nameOf(path), data, options)
        return (await created.catch(ignoring('COORD_NODE_EXISTS')))?.stat
      }
      // A period that is longer than all stored periods needs a longer TTL. A TTL cannot be changed in place, so
      // recreate the node in that case.
      return [...usage.keys()].some((storedMs) => storedMs >= perMs)
        ? replaceData(session, path, stat, data)
        : replaceNode(session, path, stat, data, ttlMs)
    })
    this.#written = written && { stat: written, usage: usageIn(data, written.mtime) }
    if (written !== undefined) this.#time.note(written, this.#context.clock.now())
    return written
  }
}

/** A rate limit implemented on plain znodes: `limit` permits per key and window of `perMs`, across all processes. */
export class ZooKeeperRateLimit implements LimitBackend {
  readonly #context: RecipeContext
  readonly #definition: LimitDefinition

  constructor(context: RecipeContext, definition: LimitDefinition) {
    this.#context = context
    this.#definition = definition
  }

  /** Only one permit per call is supported. */
  async use(name: string, uses: number, limit: number, signal: AbortSignal | undefined): Promise<RateLimitAnswer> {
    if (uses > 1) throw new CoordError('COORD_UNIMPLEMENTED', 'the uses option must be 1 on ZooKeeper servers')
    const options = { ...this.#definition, limit: Math.max(1, limit) }
    const key = this.#keyOf(name, options)
    const { isGranted, remaining, resetMs, grantedAt }: Answer =
      limit > 0 ? await key.use(options, signal) : { ...(await key.status(options)), isGranted: false, remaining: 0 }
    let isBack = false
    const refund = async (): Promise<void> => {
      if (isBack || grantedAt === undefined) return
      isBack = true
      await this.#keyOf(name, options).giveBack(options, grantedAt)
    }
    return { isGranted, remaining, resetMs, giveBack: refund }
  }

  take(name: string, signal: AbortSignal | undefined): Promise<void> {
    return this.#keyOf(name).waitForUse(this.#definition, signal)
  }

  /** Refunds the newest permit of a key. */
  giveBack(name: string): Promise<void> {
    return this.#keyOf(name).giveBack(this.#definition, Number.POSITIVE_INFINITY)
  }

  reset(name: string): Promise<void> {
    return this.#keyOf(name).reset()
  }

  /** Returns the status of a key from the local replica, which may be slightly stale. */
  status(name: string): Promise<Status> {
    return this.#keyOf(name).status(this.#definition)
  }

  #keyOf(name: string, { path: parent, limit, perMs, isFixed } = this.#definition): Key {
    const path = below(parent, name)
    const { clock, owner } = this.#context
    const known = knownOf.get(owner) ?? { time: new LeaderTime(), keys: new Map<string, Key>(), sweptAt: clock.now() }
    knownOf.set(owner, known)
    const now = clock.now()
    if (now - known.sweptAt > validMsMax) {
      known.sweptAt = now
      for (const [id, state] of known.keys) if (state.isIdle(now)) known.keys.delete(id)
    }
    // Calls share their batches of permits only if the same limit applies to them.
    const id = `${limit} ${perMs} ${isFixed} ${path}`
    const state = known.keys.get(id) ?? new Key(this.#context, path, known.time)
    known.keys.set(id, state)
    return state
  }
}

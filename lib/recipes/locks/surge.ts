/**
 * Admission to a wait queue, which keeps it serving while a surge of callers times out or aborts.
 *
 * The first waiter has the least time left. If waiters give up more often than once per commit, the first node nearly
 * always belongs to a caller that has just left, and nobody is served. In a surge, a session's impatient callers therefore
 * wait outside the queue. Those with most of their time left are admitted if either of these holds:
 *
 * - The queue is not crowded. This bounds how often its waiters can give up, however many sessions share it.
 * - The session has fewer waiters than its window. As in TCP, the window grows with each success, and is halved by each
 *   waiter that gives up. This keeps a resource busy that serves many callers at once.
 *
 * Invariant: admission only delays a call, so it affects order but not safety. A call that has no limit, or a much longer
 * one than the calls that have given up, is never delayed.
 */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { isImmediate } from '../../api/waiting/wait-options.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import { abortError, onAbort } from '../../system/aborts.ts'
import { limitsOf } from '../../system/bounded-waits.ts'
import { childCount, listChildren } from '../common/parents.ts'
import { Shared } from '../common/shared.ts'
import { isShared, plain, type WaiterKind } from './contenders.ts'
import { longQueueMin } from './wait-queue-order.ts'

/** Each caller that gives up adds 1 to the pressure, and each success takes `relief` away. A surge begins at `surge`. */
const pressures = { surge: 3, highest: 16, relief: 0.25 } as const
/** How long a give-up is remembered. It is also the longest time for which a session stays out of a crowded queue. */
const surgeMs = 2000
const togetherMs = 5
/** Nothing else tells the callers outside that the queue has drained, or that the surge is over. */
const pollMsMax = 250
/** A queue is crowded if it has this many waiters, and they could give up more often than once per `giveUpGapMs`. */
const crowdMin = 4
/** It must exceed a hand-over on a slow disk or a busy machine, which takes several commits. */
const giveUpGapMs = 500
/** A caller with this much time left is always worth admitting. */
const ampleMs = 1000

/** A wait queue, as its admission sees it. */
export interface AdmittingQueue {
  /** The absolute path of the waiters' parent. */
  readonly path: string
  readonly kind: WaiterKind
  /** Set if a caller that is about to give up should not be served after a later caller of its session. */
  readonly keepsCallOrder: boolean
}

/** An impatient caller in a surge. */
interface Caller {
  readonly context: RecipeContext
  readonly queue: AdmittingQueue
  readonly number: number
  readonly since: number
  /** How long the caller is expected to wait before it gives up. */
  readonly limitMs: number
  /** When the caller has proved patient, and joins the queue regardless of the surge. */
  readonly patientAt: number
  admit: () => void
  admittedAt: number | undefined
}

/** The recent give-ups of one session in one wait queue, and its callers that wait outside. */
class Admission {
  readonly #clock: Clock
  #pressure = 0
  #gaveUpAt = Number.NEGATIVE_INFINITY
  #abortedAt = Number.NEGATIVE_INFINITY
  /** When a caller has last given up inside the queue. */
  #wastedAt = Number.NEGATIVE_INFINITY
  /** The longest recent wait of a caller that has given up. */
  #patience = { ms: 0, at: Number.NEGATIVE_INFINITY }
  #callCount = 0
  #callCountAtGiveUp = -1
  /** The number of the latest call that has joined the queue. */
  #joined = 0
  #window = 0
  #admittedCount = 0
  /** All callers that wait outside, in call order. Those in neither of the next two sets are too late to be admitted. */
  readonly #outside = new Set<Caller>()
  readonly #fresh = new Set<Caller>()
  readonly #stale = new Set<Caller>()
  /** When the queue's length may be read again. It is infinite during a read. */
  #readAt = 0
  #timer: Timer | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a give-up is still remembered, or a caller of a surge has not ended. */
  get isWorthKeeping(): boolean {
    return this.#clock.now() < this.#gaveUpAt + surgeMs || this.#outside.size > 0 || this.#admittedCount > 0
  }

  /** Notes a new call. Returns a caller if it must wait for its admission. */
  arrive(context: RecipeContext, queue: AdmittingQueue, signal: AbortSignal | undefined): Caller | undefined {
    const [number, since] = [++this.#callCount, context.clock.now()]
    if (this.isSurge(since) || this.#outside.size > 0) {
      const { timeoutMs = Number.POSITIVE_INFINITY, signal: own } = limitsOf(signal)
      const { ms } = this.#patience
      const mayAbort = own !== undefined && since < this.#abortedAt + surgeMs
      if (mayAbort || timeoutMs < 2 * ms) {
        const limitMs = mayAbort ? Math.min(ms, timeoutMs) : timeoutMs
        return { context, queue, number, since, limitMs, patientAt: since + 2 * ms, admit() {}, admittedAt: undefined }
      }
    }
    this.#joined = number
    return undefined
  }

  admitted(caller: Caller, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        for (const callers of [this.#outside, this.#fresh, this.#stale]) callers.delete(caller)
        release()
        stop()
        if (this.#outside.size > 0) return
        this.#timer?.cancel()
        this.#timer = undefined
      }
      const release = onAbort(signal, () => {
        leave()
        reject(abortError(signal))
      })
      // The wait queue reports the end of the client or of its session.
      const stop = caller.context.onState((state) => {
        if (state === 'lost' || state === 'closed') this.#admit(caller)
      })
      caller.admit = () => {
        leave()
        resolve()
      }
      this.#outside.add(caller)
      this.#fresh.add(caller)
      this.#advance()
    })
  }

  noteGiveUp(now: number, waitedMs: number, isAbort: boolean, wasInside: boolean): void {
    if (now >= this.#gaveUpAt + surgeMs) this.#pressure = 0
    if (this.#pressure < pressures.surge) this.#window = 0
    // Callers that give up together, as with one signal, count once.
    if (this.#callCountAtGiveUp !== this.#callCount || now >= this.#gaveUpAt + togetherMs)
      this.#pressure = Math.min(this.#pressure + 1, pressures.highest)
    this.#callCountAtGiveUp = this.#callCount
    this.#gaveUpAt = now
    if (isAbort) this.#abortedAt = now
    if (wasInside) this.#wastedAt = now
    if (waitedMs >= 0.9 * this.#patience.ms || now >= this.#patience.at + surgeMs)
      this.#patience = { ms: waitedMs, at: now }
  }

  noteSuccess(): void {
    if (this.#outside.size === 0) this.#pressure = Math.max(0, this.#pressure - pressures.relief)
  }

  /** Adapts the window to the outcome of a caller that has been admitted. */
  noteEnded({ context, limitMs, admittedAt }: Caller, isServed: boolean): void {
    if (admittedAt === undefined) return
    const now = context.clock.now()
    if (!isServed) this.#window = Math.min(this.#window, this.#admittedCount) / 2
    else if (now - admittedAt < limitMs / 4) this.#window += 1
    // After a long wait, more waiters would probably give up, unless none has done so recently.
    else if (now >= this.#wastedAt + 2 * limitMs) this.#window += 1 / Math.max(1, this.#window)
    this.#admittedCount -= 1
    if (isServed && Number.isFinite(this.#readAt)) this.#readAt = 0
    // The signal that has aborted this caller may be about to abort the others too.
    if (isServed) this.#advance()
  }

  isSurge(now: number): boolean {
    return this.#pressure >= pressures.surge && now < this.#gaveUpAt + surgeMs
  }

  /** Admits the callers that may join now, and keeps checking while others remain outside. */
  #advance(): void {
    const [oldest] = this.#outside
    if (oldest === undefined) return
    const { clock } = oldest.context
    const now = clock.now()
    for (const caller of this.#outside) {
      if (now < caller.patientAt && this.isSurge(now)) break
      this.#admit(caller)
    }
    // A crowded queue may still be fast enough, which only a waiter can find out.
    const window = Math.max(Math.floor(this.#window), now >= this.#wastedAt + surgeMs ? 1 : 0)
    this.#admitNext(window - this.#admittedCount, () => this.#nextFresh(now))
    if (this.#outside.size === 0) return
    const pollMs = Math.max(5, Math.min(this.#patience.ms / 8, pollMsMax))
    const next = this.#next(now)
    // It never rejects.
    if (next !== undefined && now >= this.#readAt) void this.#admitIfShort(next, pollMs)
    this.#timer ??= clock.setTimer(pollMs, () => {
      this.#timer = undefined
      this.#advance()
    })
  }

  async #admitIfShort({ context, queue }: Caller, pollMs: number): Promise<void> {
    this.#readAt = Number.POSITIVE_INFINITY
    const crowd = Math.max(crowdMin, this.#patience.ms / giveUpGapMs)
    // After an error, admit callers: the wait queue outlasts an outage, and meets any lasting error again.
    const count = await countWaiters(context, queue, crowd).catch(() => 0)
    const now = context.clock.now()
    this.#readAt = count < crowd ? 0 : now + pollMs / 2
    // Other sessions may have found the same room. A caller with little time left needs a nearly empty queue.
    this.#admitNext((crowd - count) / 2, () => (count <= crowd / 4 ? this.#next(now) : this.#nextFresh(now)))
  }

  #admitNext(count: number, next: () => Caller | undefined): void {
    for (let left = count; left > 0; left -= 1) {
      const caller = next()
      if (caller === undefined) return
      this.#admit(caller)
    }
  }

  #admit(caller: Caller): void {
    caller.admittedAt = caller.context.clock.now()
    this.#admittedCount += 1
    this.#joined = Math.max(this.#joined, caller.number)
    caller.admit()
  }

  #isPassed({ queue, number }: Caller): boolean {
    return queue.keepsCallOrder && number < this.#joined
  }

  /** Returns the oldest caller that has most of its time left. */
  #nextFresh(now: number): Caller | undefined {
    for (const caller of this.#fresh) {
      if (now - caller.since <= caller.limitMs / 4 && !this.#isPassed(caller)) return caller
      this.#fresh.delete(caller)
      this.#stale.add(caller)
    }
    return undefined
  }

  /** Returns a fresh caller or, without one, the oldest caller that is not too late. */
  #next(now: number): Caller | undefined {
    const fresh = this.#nextFresh(now)
    if (fresh !== undefined) return fresh
    for (const caller of this.#stale) {
      const neededMs = this.#isPassed(caller) ? ampleMs : Math.min(ampleMs, caller.limitMs / 4)
      if (caller.since + caller.limitMs - now >= neededMs) return caller
      this.#stale.delete(caller)
    }
    return undefined
  }
}

/** Estimates the waiters that are served one after another. Readers are served together, and may be holders. */
async function countWaiters(
  { session }: RecipeContext,
  { path, kind }: AdmittingQueue,
  crowd: number,
): Promise<number> {
  const count = await childCount(session, path)
  if (count < crowd || kind === plain) return count
  const sample = await listChildren(session, path, { limit: longQueueMin })
  return (count * sample.filter((name) => kind.waitsFor(name) && !isShared(name)).length) / Math.max(1, sample.length)
}

/** By session and path. An entry is created when a caller first gives up. */
const admissions = new Shared<object, Admission>(({ isWorthKeeping }) => isWorthKeeping)

export const isInSurge = ({ session, clock }: RecipeContext, path: string): boolean =>
  admissions.find(session.identity, path)?.isSurge(clock.now()) === true

/**
 * Calls `wait`, which joins the queue and resolves once the caller is served. Outside a surge, that happens before
 * anything is awaited. `signal` must be the call's own signal, or the one that applies its `timeoutMs`.
 */
export function throughSurge<T>(
  context: RecipeContext,
  queue: AdmittingQueue,
  signal: AbortSignal | undefined,
  wait: () => Promise<T>,
): Promise<T> {
  if (signal !== undefined && (signal.aborted || isImmediate(signal))) return wait()
  const caller = admissions.find(context.session.identity, queue.path)?.arrive(context, queue, signal)
  return signal === undefined ? wait() : waitWithLimit(context, queue.path, signal, caller, wait)
}

async function waitWithLimit<T>(
  { clock, session: { identity } }: RecipeContext,
  path: string,
  signal: AbortSignal,
  caller: Caller | undefined,
  wait: () => Promise<T>,
): Promise<T> {
  const since = clock.now()
  const admission = admissions.find(identity, path)
  let isServed = false
  try {
    if (caller !== undefined) await admission?.admitted(caller, signal)
    const result = await wait()
    isServed = true
    admission?.noteSuccess()
    return result
  } catch (error) {
    if (signal.aborted) {
      const { value, leave } = admissions.enter(identity, path, () => new Admission(clock))
      const [now, wasInside] = [clock.now(), caller === undefined || caller.admittedAt !== undefined]
      value.noteGiveUp(now, now - since, limitsOf(signal).signal?.aborted === true, wasInside)
      leave()
    }
    throw error
  } finally {
    if (caller !== undefined) admission?.noteEnded(caller, isServed)
  }
}

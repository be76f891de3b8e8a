/**
 * Rejects the calls that a surge would delay until their callers give up.
 *
 * Calls are served in order, so in a surge the next call is the one whose caller is about to give up, and no caller gets
 * a result. A signal does not reveal its deadline, so the callers' patience is learned from those that give up. Once
 * most do, only as many calls may be in progress as finish well within that patience. The limit ends with the surge.
 */
import { CoordError } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import { throwIfAborted, whenAborted } from '../../system/aborts.ts'

/** A surge begins when the callers that gave up outnumber twice the answered calls by this much. */
const surgeScore = 5
/** A caller that gives up sooner has another reason than a queue. */
const patienceMsMin = 50
/** A surge ends when no call has been rejected or delayed for this long, or for twice the patience. */
const calmMs = 2000

export class Admission {
  readonly #clock: Pick<Clock, 'now'>
  #inProgress = 0
  #score = 0
  /** Calls that share a signal count as one caller. */
  #lastAborted: WeakRef<AbortSignal> | undefined
  /** The calls that began before this time were not subject to the current limit, and say nothing about it. */
  #since = Number.NEGATIVE_INFINITY
  #surgeEndsAt = Number.NEGATIVE_INFINITY
  #limit = 1
  #patienceMs = 0
  /** The duration of a call without a queue. */
  #fastestMs = 0

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  /** In an outage, all calls are admitted, and callers that give up show no surge. */
  setOutage(isOutage: boolean): void {
    this.#since = isOutage ? Number.POSITIVE_INFINITY : this.#clock.now()
  }

  /**
   * Admits a call whose caller may give up, or throws `COORD_THROTTLED`. Returns the function to call when it has ended.
   * The caller has given up if `signal` has aborted by then, or with `hasTimedOut`.
   */
  enter(signal: AbortSignal | undefined): (hasTimedOut?: boolean) => void {
    const startedAt = this.#clock.now()
    if (startedAt < this.#surgeEndsAt && startedAt >= this.#since && this.#inProgress >= this.#limit) {
      this.#extendSurge(startedAt)
      const message = `overloaded: earlier callers gave up after ${Math.round(this.#patienceMs)} ms, and this call would wait as long, so it was not started. Retry later`
      throw new CoordError('COORD_THROTTLED', message)
    }
    this.#inProgress += 1
    return (hasTimedOut) => {
      this.#inProgress -= 1
      if (startedAt < this.#since) return
      const now = this.#clock.now()
      if (hasTimedOut === true || signal?.aborted === true) this.#onGivenUp(signal, now - startedAt, now)
      else this.#onAnswered(now - startedAt, now)
    }
  }

  /** Like `enter`, for a call that also ends when its signal aborts. */
  enterUntilAborted(signal: AbortSignal): () => void {
    const leave = this.enter(signal)
    const release = whenAborted(signal, leave)
    return () => {
      release()
      if (!signal.aborted) leave()
    }
  }

  /** Makes a call if it is admitted. */
  async run<T>(signal: AbortSignal, call: () => Promise<T>): Promise<T> {
    throwIfAborted(signal)
    const leave = this.enterUntilAborted(signal)
    try {
      return await call()
    } finally {
      leave()
    }
  }

  #onGivenUp(signal: AbortSignal | undefined, waitedMs: number, now: number): void {
    if (waitedMs < patienceMsMin || (signal !== undefined && signal === this.#lastAborted?.deref())) return
    this.#lastAborted = signal && new WeakRef(signal)
    this.#score += 1
    if (this.#score < surgeScore) return
    this.#score = 0
    this.#since = now
    this.#limit = 1
    this.#patienceMs = waitedMs
    this.#fastestMs = waitedMs
    this.#extendSurge(now)
  }

  /** Steers the duration of calls to a third of the way from the fastest to the patience. */
  #onAnswered(tookMs: number, now: number): void {
    this.#score = Math.max(0, this.#score - 2)
    if (now >= this.#surgeEndsAt) return
    // If even lone calls are slow, the cause may be latency, and the limit must be able to grow again.
    if (this.#limit === 1) this.#fastestMs += (tookMs - this.#fastestMs) / 16
    this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    const targetMs = this.#fastestMs + Math.max(this.#patienceMs - this.#fastestMs, this.#fastestMs / 3) / 3
    this.#limit = Math.max(1, this.#limit + Math.max(-0.5, 1 - tookMs / targetMs))
    if (tookMs > (this.#fastestMs + targetMs) / 2) this.#extendSurge(now)
  }

  #extendSurge(now: number): void {
    this.#surgeEndsAt = now + Math.max(calmMs, 2 * this.#patienceMs)
  }
}

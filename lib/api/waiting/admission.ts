/**
 * Starts only as many calls in a surge as can finish before their callers give up.
 *
 * Calls are served in order, so in a surge the next call is the one whose caller is about to give up, and no caller gets
 * a result. A signal does not reveal its deadline, so the callers' patience is learned from those that give up. Once
 * most do, only as many callers may have a call in progress as finish well within that patience. The others are passed
 * over until they give up too, or have proved more patient. The limit ends with the surge.
 *
 * Callers also give up while the ensemble stalls, or because a newer call replaces theirs. A surge therefore needs a call
 * that was answered, but slowly, and callers that still give up afterwards. If no call is answered, a probe stands in.
 *
 * A signal stands for a caller, and only its first call counts. A long-lived signal is therefore never held up, and
 * neither is the rest of a request that has begun.
 */
import { allSettled } from '../../base/all-settled.ts'
import { CoordError } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import { abortNow, isLongLived, throwIfAborted, whenAborted } from '../../system/aborts.ts'
import { untilAborted } from '../../system/bounded-waits.ts'

/** A surge begins when the callers that gave up outnumber twice the answered calls by this much. */
const surgeScore = 5
/** A caller that gives up sooner has another reason than a queue. */
const patienceMsMin = 50
/** A surge ends when no call has been passed over or delayed for this long, or for twice the patience. */
const calmMs = 2000
/** A call that is answered sooner has met no queue. A member does not hold writes back for less. */
const queueMsMin = 250
/** A silence of this length starts a probe. After a stall, the calls behind the probe are answered sooner. */
const silenceMs = 100
/** A probe may delay reads for this long. In a stall, they would otherwise wait until its end. */
const probeMsMax = 1000

interface Prober {
  /** Makes a call that waits behind all earlier ones. The session's later calls wait behind it in turn. */
  probe(signal: AbortSignal): Promise<unknown>
  /** Whether a read is pending beside the probe. */
  hasReads(): boolean
}

const nothing = (): void => {}

export class Admission {
  readonly #clock: Pick<Clock, 'now' | 'setTimer'>
  readonly #prober: Prober | undefined
  /** The signals of the callers that have been admitted, or have proved patient. */
  readonly #known = new WeakSet<AbortSignal>()
  /** The callers whose writes are being passed over. */
  readonly #passedOver = new Map<AbortSignal, { readonly failed: Promise<never>; readonly fail: () => void }>()
  #inProgress = 0
  #enteredAt = 0
  #score = 0
  /** Whether a caller has arrived since the last one gave up. Callers that give up together, as in a shutdown, count once. */
  #hasArrival = false
  /** The calls that began before this time were not subject to the current limit, and say nothing about it. */
  #since = Number.NEGATIVE_INFINITY
  #surgeEndsAt = Number.NEGATIVE_INFINITY
  #limit = 1
  #patienceMs = 0
  /** The duration of a call without a queue, as measured during the surge. */
  #fastestMs = 0
  /** The shortest duration of any call. A caller that gives up sooner would also have done so without a queue. */
  #latencyMs: number | undefined
  /** From when callers that give up do so because of a queue. Undefined until a call has met one. */
  #queuedFrom: number | undefined
  /** When the next probe may start. It is infinite during a probe. */
  #probesFrom = Number.NEGATIVE_INFINITY
  /** Since when calls have been in progress, and none has been answered. */
  #silentSince = 0

  /** Without `prober`, callers that give up suffice for a surge. */
  constructor(clock: Pick<Clock, 'now' | 'setTimer'>, prober?: Prober) {
    this.#clock = clock
    this.#prober = prober
  }

  /** How many callers may have a call in progress. It is infinite outside a surge. */
  get limit(): number {
    if (this.#patienceMs === 0) return Number.POSITIVE_INFINITY
    const now = this.#clock.now()
    return now < this.#surgeEndsAt && now >= this.#since ? this.#limit : Number.POSITIVE_INFINITY
  }

  /** A caller that waits for this long is more patient than those of the surge. */
  get patientMs(): number {
    return 2 * this.#patienceMs
  }

  /** In an outage, all calls are admitted, and callers that give up show no surge. */
  setOutage(isOutage: boolean): void {
    this.#since = isOutage ? Number.POSITIVE_INFINITY : this.#clock.now()
    this.#latencyMs = undefined
    this.#queuedFrom = undefined
    for (const { fail } of this.#passedOver.values()) fail()
  }

  /** Whether the signal may belong to a new, impatient caller. */
  isNew(signal: AbortSignal): boolean {
    return !this.#known.has(signal) && !isLongLived(signal)
  }

  /** Admits the caller of a deletion, which may be a clean-up, unless the deletion would pass that caller's earlier write. */
  noteDeletion(signal: AbortSignal): void {
    if (!this.#passedOver.has(signal)) this.#known.add(signal)
  }

  /** Whether a new caller must be passed over, which prolongs the surge. */
  passesOver(): boolean {
    if (this.#inProgress < this.limit) return false
    const now = this.#clock.now()
    // The calls in progress may hang, and their callers may never give up.
    if (now >= this.#enteredAt + this.patientMs) return false
    this.#extendSurge(now)
    return true
  }

  /**
   * Returns the outcome of a write that must not be sent, or undefined if it may. Such a write cannot be sent later,
   * because the session's later calls pass it. The writes of one signal share their fate, so that they leave no gap.
   */
  refusalOf(signal: AbortSignal): Promise<never> | undefined {
    if (!this.isNew(signal)) return undefined
    const failed = this.#passedOver.get(signal)?.failed ?? (this.passesOver() ? this.#passOver(signal) : undefined)
    return failed && untilAborted(failed, signal)
  }

  /**
   * Counts a new caller's call. Returns the function to call when it has ended. The caller has given up if `signal` has
   * aborted by then, or with `hasTimedOut`.
   */
  enter(signal: AbortSignal | undefined): (hasTimedOut?: boolean) => void {
    const startedAt = this.#clock.now()
    if (signal !== undefined) this.#known.add(signal)
    if (this.#inProgress === 0) this.#silentSince = startedAt
    // A probe that waited for callers to give up would have a much longer queue ahead. It never rejects.
    else if (startedAt >= this.#silentSince + silenceMs) void this.#probeQueue(startedAt)
    this.#inProgress += 1
    this.#enteredAt = startedAt
    this.#hasArrival = true
    return (hasTimedOut) => {
      this.#inProgress -= 1
      if (startedAt < this.#since) return
      const now = this.#clock.now()
      if (hasTimedOut === true || signal?.aborted === true) this.#onGivenUp(now - startedAt, now)
      else this.#onAnswered(now - startedAt, now)
    }
  }

  /** Like `enter`, for a write that also ends when its signal aborts. */
  enterUntilAborted(signal: AbortSignal): () => void {
    if (!this.isNew(signal)) return nothing
    const leave = this.enter(signal)
    const release = whenAborted(signal, leave)
    return () => {
      release()
      if (!signal.aborted) leave()
    }
  }

  /** Makes a write unless it is passed over. */
  async run<T>(signal: AbortSignal, write: () => Promise<T>): Promise<T> {
    throwIfAborted(signal)
    const refusal = this.refusalOf(signal)
    if (refusal !== undefined) return await refusal
    const leave = this.enterUntilAborted(signal)
    try {
      return await write()
    } finally {
      leave()
    }
  }

  /** Rejects once the caller has proved patient. A caller that gives up first sees only its abort. */
  #passOver(signal: AbortSignal): Promise<never> {
    const patienceMs = Math.round(this.#patienceMs)
    let reject!: (error: CoordError) => void
    const failed = new Promise<never>((_, onError) => {
      reject = onError
    })
    const end = (): void => {
      this.#passedOver.delete(signal)
      timer.cancel()
      release()
    }
    const fail = (): void => {
      end()
      this.#known.add(signal)
      const message = `overloaded: earlier callers gave up after ${patienceMs} ms, so this write was not sent. A retry with the same signal will be sent`
      reject(new CoordError('COORD_THROTTLED', message))
    }
    const timer = this.#clock.setTimer(this.patientMs, fail)
    const release = whenAborted(signal, end)
    this.#passedOver.set(signal, { failed, fail })
    return failed
  }

  #onGivenUp(waitedMs: number, now: number): void {
    // A lone caller, such as a debounced one, has not waited in a queue.
    if (waitedMs < Math.max(patienceMsMin, this.#latencyMs ?? 0) || this.#inProgress === 0 || !this.#hasArrival) return
    this.#hasArrival = false
    this.#score = Math.min(this.#score + 1, surgeScore)
    const isQueued = this.#prober === undefined || now >= (this.#queuedFrom ?? Number.POSITIVE_INFINITY)
    if (this.#score < surgeScore || !isQueued) return
    this.#score = 0
    this.#since = now
    this.#limit = 1
    this.#patienceMs = waitedMs
    this.#fastestMs = waitedMs
    this.#extendSurge(now)
  }

  /** The probe is cancelled in an outage, once no caller is left, or if it has delayed reads for too long. */
  async #probeQueue(startedAt: number): Promise<void> {
    const [clock, prober] = [this.#clock, this.#prober]
    if (prober === undefined || this.#queuedFrom !== undefined || startedAt < Math.max(this.#since, this.#probesFrom))
      return
    this.#probesFrom = Number.POSITIVE_INFINITY
    const cancellation = new AbortController()
    let pauseMs = 0
    const check = (): void => {
      const now = clock.now()
      const isIdle = this.#inProgress === 0 && now >= this.#enteredAt + queueMsMin
      if (now >= startedAt + probeMsMax && prober.hasReads()) pauseMs = calmMs
      if (isIdle || pauseMs > 0 || startedAt < this.#since) abortNow(cancellation)
      else timer = clock.setTimer(silenceMs, check)
    }
    let timer = clock.setTimer(silenceMs, check)
    const [{ status }] = await allSettled([prober.probe(cancellation.signal)])
    timer.cancel()
    this.#probesFrom = clock.now() + pauseMs
    if (status === 'fulfilled' && startedAt >= this.#since) this.#noteIfQueued(clock.now() - startedAt)
  }

  #noteIfQueued(tookMs: number): void {
    if (tookMs >= queueMsMin) this.#queuedFrom ??= this.#clock.now() + silenceMs
  }

  /** Steers the duration of calls to a third of the way from the fastest to the patience. */
  #onAnswered(tookMs: number, now: number): void {
    this.#silentSince = now
    if (this.#score === 0 && now >= this.#surgeEndsAt + calmMs) this.#queuedFrom = undefined
    this.#noteIfQueued(tookMs)
    this.#score = Math.max(0, this.#score - 2)
    this.#latencyMs = Math.min(this.#latencyMs ?? tookMs, tookMs)
    if (now >= this.#surgeEndsAt) return
    // If even lone calls are slow, the cause may be latency, and the limit must be able to grow again.
    if (this.#limit === 1) this.#fastestMs += (tookMs - this.#fastestMs) / 16
    this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    const targetMs = this.#fastestMs + Math.max(this.#patienceMs - this.#fastestMs, this.#fastestMs / 3) / 3
    this.#limit = Math.max(1, this.#limit + Math.max(-0.5, 1 - tookMs / targetMs))
    if (tookMs > (this.#fastestMs + targetMs) / 2) this.#extendSurge(now)
  }

  #extendSurge(now: number): void {
    this.#surgeEndsAt = now + Math.max(calmMs, this.patientMs)
  }
}

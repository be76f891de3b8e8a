/**
 * Chooses the route of a semaphore's `acquire` call: a lease at once, or the wait queue. The choice affects only
 * fairness and speed, because semaphore.ts validates the leases of every route.
 *
 * The calls that a session makes together, as in `Promise.all`, form a burst and take the same route. Each call may
 * begin an attempt to take a lease at once. Its `Burst` (burst.ts) then decides: it calls `skip` on every call if all
 * can keep their leases, and `join` otherwise.
 *
 * Invariant: the calls of one session that find no room enqueue in the order of the calls.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import type { Clock } from '../../ports/clock.ts'
import { abortError, throwIfAborted, whenAborted } from '../../system/aborts.ts'
import { inContext } from '../../system/ambient.ts'
import { Shared } from '../common/shared.ts'
import { Burst, type BurstCall } from './burst.ts'
import type { Lock } from './held.ts'
import { longQueueMin } from './wait-queue-order.ts'

/**
 * A semaphore is roomy if it has at least this many permits for each call that a burst makes on it.
 *
 * A burst that also requests a lock enters the lock's wait queue immediately. If its attempt to take a lease then
 * fails, it may get the lock while later waiters for that lock hold all permits, which is a deadlock. Such a burst
 * therefore skips the wait queues only of roomy semaphores. The deadlock is unlikely there, because the later waiters
 * would have to take at least this many permits during that one attempt.
 */
const roomyPermitsMin = 16

/** For how long after its last call a session expects a contended semaphore to stay contended. */
const contentionMs = 2000

/** The permits that a session needs on one path, up to the end of a burst. */
export interface Demand {
  readonly burst: Burst
  /** How many of the session's unfinished calls had enqueued when the burst began, and how many had not. */
  readonly queued: number
  readonly unqueued: number
  /** The number of the burst's own calls. */
  size: number
}

interface LeaseRequest {
  readonly permits: number
  readonly signal: AbortSignal | undefined
  readonly takeAtOnce: (demand: Demand) => Promise<Lock | undefined>
  readonly enqueue: (calls: Contention, listsAtOnce: boolean) => Promise<Lock>
}

/** What a session's waiters on one path know about each other and about the semaphore. */
export interface Contention {
  /** The number of unfinished calls. */
  readonly count: number
  /** The unused permits that the session's latest first waiter has found. */
  readonly free: number
  /** Records what a waiter finds when it becomes first. `waiters` includes itself. */
  noteFirst(free: number, waiters: number): void
}

/** A session's unfinished calls on one path. */
class SessionCalls implements Contention {
  count = 0
  free = 0
  /** Whether calls enqueue without trying first. It outlasts the calls, because contention usually does. */
  mustEnqueue = false
  /** The demand of the most recent burst on this path. */
  latest: Demand | undefined
  #queued = 0
  #endedAt = 0

  noteStarted(burst: Burst, clock: Clock): Demand {
    if (this.mustEnqueue && this.count === 0 && clock.now() - this.#endedAt > contentionMs) this.mustEnqueue = false
    if (this.latest?.burst !== burst)
      this.latest = { burst, queued: this.#queued, unqueued: this.count - this.#queued, size: 0 }
    this.latest.size += 1
    this.count += 1
    return this.latest
  }

  noteQueued(): void {
    this.#queued += 1
    this.mustEnqueue = true
  }

  noteFirst(free: number, waiters: number): void {
    this.free = free
    this.mustEnqueue = waiters > free
  }

  noteEnded(wasQueued: boolean, { state, clock }: RecipeContext): void {
    this.count -= 1
    if (wasQueued) this.#queued -= 1
    if (this.count > 0) return
    // This object may stay cached, and the burst's promise would then leak the memory of its caller's async context.
    this.latest = undefined
    // A wait that ends in an outage says nothing about contention.
    if (state !== 'connected') this.mustEnqueue = false
    if (this.mustEnqueue) this.#endedAt = clock.now()
  }
}

const sessionCalls = new Shared<RecipeSession, SessionCalls>(({ mustEnqueue }) => mustEnqueue)

export const isAcquiring = (session: RecipeSession, path: string): boolean =>
  (sessionCalls.find(session, path)?.count ?? 0) > 0

export async function acquireLease(context: RecipeContext, path: string, request: LeaseRequest): Promise<Lock> {
  throwIfAborted(request.signal)
  const { value: calls, leave } = sessionCalls.enter(context.session, path, () => new SessionCalls())
  const [burst, previous] = [Burst.of(context.session), calls.latest?.burst]
  const call = new AcquireCall(calls, calls.noteStarted(burst, context.clock), request)
  try {
    burst.add(call, previous)
    return await call.result
  } finally {
    calls.noteEnded(call.state === 'queued', context)
    leave()
  }
}

/** One `acquire` call. Only its `Burst` calls `noteNoRoom`, `skip` and `join`. */
class AcquireCall implements BurstCall {
  /** A call leaves `undecided` once, when its burst is decided or its signal aborts. */
  state: 'undecided' | 'skipped' | 'queued' | 'aborted' = 'undecided'
  readonly attempt: Promise<Lock | undefined> | undefined
  readonly isRoomy: boolean
  readonly result: Promise<Lock>
  readonly #calls: SessionCalls
  readonly #enqueue: LeaseRequest['enqueue']
  readonly #unsubscribe: () => void
  #resolve: (lease: Lock | Promise<Lock>) => void = () => {}
  /** The lease that the attempt has taken. The caller receives it only if the burst skips the wait queues. */
  #lease: Lock | undefined

  constructor(calls: SessionCalls, demand: Demand, { permits, signal, takeAtOnce, enqueue }: LeaseRequest) {
    this.#calls = calls
    this.#enqueue = inContext(enqueue)
    this.isRoomy = permits >= roomyPermitsMin * demand.size
    this.result = new Promise((resolve) => {
      this.#resolve = resolve
    })
    // If the session has many concurrent calls, make no attempt, because enqueueing needs fewer outstanding requests.
    if (demand.burst.isTrying && !calls.mustEnqueue && calls.count <= Math.min(permits, longQueueMin))
      this.attempt = takeAtOnce(demand).then(
        (lease) => (this.#lease = lease),
        // After an error, enqueue: the wait queue outlasts an outage, and meets any lasting error again.
        () => undefined,
      )
    this.#unsubscribe = whenAborted(signal, () => this.#resolve(this.#abort(signal as AbortSignal)))
  }

  get mustJoin(): boolean {
    return this.state === 'undecided' && (this.#lease === undefined || this.#calls.mustEnqueue)
  }

  /** Called if a burst of several calls must enqueue. The session's other calls on this path then enqueue too. */
  noteNoRoom(): void {
    if (this.attempt !== undefined) this.#calls.mustEnqueue = true
  }

  /** Skips the wait queue: the caller receives the lease that the attempt has taken. */
  skip(): void {
    if (this.#enter('skipped')) this.#resolve(this.#lease as Lock)
  }

  /** Joins the wait queue, and releases any lease that the attempt takes. */
  join(listsAtOnce = false): void {
    if (!this.#enter('queued')) return
    // The attempt may still be in flight. It never rejects, and neither does a release.
    void (this.#lease?.release() ?? this.attempt?.then((lease) => lease?.release()))
    this.#calls.noteQueued()
    this.#resolve(this.#enqueue(this.#calls, listsAtOnce))
  }

  async #abort(signal: AbortSignal): Promise<never> {
    this.state = 'aborted'
    // The attempt has the same signal, so it ends at once. A release never rejects.
    void (await this.attempt)?.release()
    throw abortError(signal)
  }

  /** Returns false if the call is already decided or aborted. */
  #enter(state: 'skipped' | 'queued'): boolean {
    if (this.state !== 'undecided') return false
    this.state = state
    this.#unsubscribe()
    return true
  }
}

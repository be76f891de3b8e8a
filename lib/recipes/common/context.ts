/** Helpers shared by all recipes: retries across sessions and outages, error classification, and JSON node data. */

import { textOfError, warnOf } from '../../api/events/emit.ts'
import { yieldIfNeeded } from '../../api/events/slices.ts'
import type { DeleteOptions, ReadOptions, WatchListener } from '../../api/options/call-options.ts'
import { checkOptions, namesOf } from '../../api/options/checks.ts'
import { consumerContextOf, type RecipeContext, type RecipeSession } from '../../api/recipe-context.ts'
import { abortError } from '../../api/results.ts'
import type { Session } from '../../api/session.ts'
import { toJsonText } from '../../api/values/json.ts'
import { atMost } from '../../api/waiting/at-most.ts'
import { noteBlocked, type WaitOptions } from '../../api/waiting/wait-options.ts'
import { withDeadline } from '../../api/waiting/waiting.ts'
import { onAbort, whenAborted } from '../../base/aborts.ts'
import { valueOfText } from '../../base/bytes.ts'
import { CoordError, type ErrorCode, hasCode, ignoring } from '../../base/errors.ts'
import type { WarningCode } from '../../base/warnings.ts'
import { backOff, type Limiter, throwIfAborted } from './waiting.ts'

export { checkWaitOptions, waitOptions, waitWithin, warnOfIgnoredOptions } from '../../api/waiting/wait-options.ts'
export { consumerContextOf, hasCode, ignoring, type RecipeContext, type RecipeSession, type WaitOptions }

export type Stat = NonNullable<Awaited<ReturnType<Session['exists']>>>

const outages: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'COORD_CONNECTION_LOSS',
  'COORD_NO_QUORUM',
  'COORD_TIMEOUT',
  'COORD_SESSION_EXPIRED',
  'COORD_SESSION_MOVED',
  'COORD_THROTTLED',
])

/** Whether an error is caused by a temporary outage, so that the call may succeed later. */
export function isOutage(error: unknown): error is CoordError {
  return error instanceof CoordError && outages.has(error.code)
}

/**
 * Like {@link isOutage}, but also returns true for `COORD_CLOSED`. While the client is open, that code means that the
 * application closed the current session, and that a new session will replace it.
 */
export function isTransient(error: unknown): boolean {
  return isOutage(error) || hasCode(error, 'COORD_CLOSED')
}

/** Options accepted by every recipe method that waits. */
export interface HandleOptions {
  /** Cancels the call, which then rejects with an `AbortError` and cleans up its temporary nodes. */
  readonly signal?: AbortSignal | undefined
}

/** The option names of {@link HandleOptions}, for `checkOptions`. */
export const handleOptions: readonly string[] = namesOf<HandleOptions>({ signal: true })

/**
 * Validates an options object whose only allowed key is `signal`, and returns the signal. Throws a `TypeError` for
 * unknown options.
 */
export function signalOf(call: string, options: HandleOptions): AbortSignal | undefined {
  checkOptions(call, options, handleOptions)
  return options.signal
}

/** Calls `run` with a signal that also aborts after `timeoutMs`. `late` then creates the error. */
export function withinTimeout<T>(
  { clock }: Pick<RecipeContext, 'clock'>,
  { timeoutMs, signal }: WaitOptions,
  late: () => Error,
  run: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  return timeoutMs === undefined ? run(signal) : withDeadline({ clock, timeoutMs, signal, late }, run)
}

/**
 * Emits a single warning for a recurring error. Warns again only after `reset` or for a different error. Intended for
 * errors that a retry does not fix, such as a missing permission.
 */
export class DeduplicatedWarning {
  readonly #code: WarningCode
  readonly #description: string
  #reported: string | undefined

  constructor(code: WarningCode, description: string) {
    this.#code = code
    this.#description = description
  }

  warn(error: unknown): void {
    const code = error instanceof CoordError ? error.code : textOfError(error)
    if (this.#reported === code) return
    this.#reported = code
    warnOf(this.#code, this.#description, error)
  }

  reset(): void {
    this.#reported = undefined
  }
}

const decoder = new TextDecoder()

/**
 * Encodes a recipe's internal node data as JSON, regardless of the application's codec. The data can include values
 * from the application, such as a service's `meta`, so a value that does not round-trip through JSON causes a
 * `TypeError`.
 */
export function toJson(value: unknown): Uint8Array {
  return valueOfText(value === undefined ? '' : toJsonText(value))
}

/** Decodes node data as JSON. Returns undefined for invalid JSON, which another program may have written. */
export function fromJson(data: Uint8Array | undefined): unknown {
  if (data === undefined) return undefined
  try {
    return JSON.parse(decoder.decode(data))
  } catch {
    return undefined
  }
}

export const isClosed = (context: Pick<RecipeContext, 'state'>): boolean => context.state === 'closed'

/** Builds the error for a pending call whose session has ended and will not be replaced. */
export function sessionEndedError(context: Pick<RecipeContext, 'state'>): CoordError {
  return new CoordError(isClosed(context) ? 'COORD_CLOSED' : 'COORD_SESSION_EXPIRED')
}

/**
 * Whether a recipe can no longer make calls. This is the case if its client is closed, or if the recipe was created on
 * a specific session and that session has ended.
 */
export function hasEnded(context: Pick<RecipeContext, 'state' | 'session'>): boolean {
  return isClosed(context) || !isAlive(context.session)
}

export function isAlive({ state }: RecipeSession): boolean {
  return state !== 'lost' && state !== 'closed'
}

/**
 * Starts a long-lived recipe, such as a worker, that runs until the client closes. Applications often do not await the
 * result, so if the client closes during startup, the `COORD_CLOSED` rejection is marked as handled and cannot crash
 * the process. Other errors still surface as unhandled rejections.
 */
export function startLongLived<T>(context: Pick<RecipeContext, 'state'>, begin: () => Promise<T>): Promise<T> {
  const wasClosed = isClosed(context)
  const begun = begin().catch((error: unknown) => {
    if (!wasClosed && hasCode(error, 'COORD_CLOSED')) begun.catch(() => {})
    throw error
  })
  return begun
}

/** Throws `COORD_CLOSED` if the client is closed or draining, and so accepts no new work. */
export function requireAcceptingWork(context: RecipeContext): void {
  if (isClosed(consumerContextOf(context))) throw new CoordError('COORD_CLOSED')
}

/**
 * Returns the client's current session. Throws `COORD_CLOSED` if the client is closed. The session itself may still be
 * alive in that case, because several clients can share one session.
 */
export function openSession(context: RecipeContext): RecipeSession {
  if (isClosed(context)) throw new CoordError('COORD_CLOSED')
  return context.session
}

/**
 * Runs `read` and, if it finds nothing, syncs with the leader and reads again. Reads are served by the local member,
 * which may be lagging or partitioned, so a miss is conclusive only after a sync. Rejects if there is no quorum.
 */
export async function findNow<T>(
  session: RecipeSession,
  read: () => Promise<T | undefined>,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  const found = await read()
  if (found !== undefined) return found
  await session.sync('/', { signal })
  return read()
}

/**
 * Runs `attempt` with the current session. If the session ends and the attempt is known to have had no effect, retries
 * with the next session. Each retry first waits for a quorum, and all of these waits share one request timeout.
 */
export async function retryAcrossSessions<T>(
  context: RecipeContext,
  attempt: (session: RecipeSession) => Promise<T>,
): Promise<T> {
  const deadline = context.clock.now() + context.requestTimeoutMs
  for (;;) {
    const session = openSession(context)
    try {
      return await attempt(session)
    } catch (error) {
      if (!isOutage(error) || !error.notApplied || session === context.session || hasEnded(context)) throw error
      if (!(await isServedBy(context, deadline))) throw error
    }
  }
}

/**
 * Runs `call` through a concurrency limiter. Time spent in the limiter's queue counts towards the request timeout, so
 * that during an outage the queued calls fail together instead of each waiting a full timeout in turn.
 */
export function runQueued<T>(
  context: RecipeContext,
  limiter: Limiter,
  call: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  const begun = context.clock.now()
  return limiter.run(async () => {
    const hasWaited = context.clock.now() > begun
    if (hasWaited && !(await isServedBy(context, begun + context.requestTimeoutMs))) throw noQuorumError(context)
    return call()
  }, signal)
}

/** The error of a call that was never sent, because the client is not connected. */
export const noQuorumError = ({ session }: Pick<RecipeContext, 'session'>): CoordError =>
  new CoordError('COORD_NO_QUORUM', `the request was not sent: ${session.describeDelay()}`)

/**
 * Awaits a promise, but rejects with `COORD_NO_QUORUM` if the client is not connected when the request timeout expires.
 */
export function withRequestTimeout<T>(context: RecipeContext, waited: Promise<T>): Promise<T> {
  let timer: { cancel(): void } | undefined
  const late = new Promise<never>((_resolve, reject) => {
    timer = context.clock.setTimer(context.requestTimeoutMs, () => {
      if (context.state !== 'connected') reject(noQuorumError(context))
    })
  })
  return Promise.race([waited, late]).finally(() => timer?.cancel())
}

/**
 * Waits until the client is connected to a quorum, the client closes or the deadline passes. Returns whether the client
 * is connected. Rejects if the signal aborts.
 */
export async function isServedBy(context: RecipeContext, deadline: number, signal?: AbortSignal): Promise<boolean> {
  const { clock } = context
  let isLate = deadline <= clock.now()
  while (context.state !== 'connected' && !isLate && !hasEnded(context)) {
    let stop = (): void => {}
    const changed = new Promise<true>((resolve) => {
      stop = context.onState(() => resolve(true))
    })
    const leftMs = Number.isFinite(deadline) ? Math.max(0, deadline - clock.now()) : undefined
    let release = (): void => {}
    const aborted = new Promise<void>((resolve) => {
      release = whenAborted(signal, resolve)
    })
    isLate = (await atMost(clock, leftMs, Promise.race([changed, aborted]))) !== true
    stop()
    release()
    throwIfAborted(signal)
  }
  return context.state === 'connected'
}

/**
 * Waits until the client of a suspended session is connected, and rejects after the request timeout.
 *
 * Call it before a write that needs cleanup if it fails. A cleanup is retried for as long as its session lives, and a
 * session that has yet to open lives through the whole outage, so the cleanups would accumulate without limit.
 */
export async function untilResumed(
  context: RecipeContext,
  session: RecipeSession,
  path: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (await isServedBy(context, context.clock.now() + context.requestTimeoutMs, signal)) return
  if (hasEnded(context)) throw sessionEndedError(context)
  throw new CoordError(isAlive(session) ? 'COORD_NO_QUORUM' : 'COORD_SESSION_EXPIRED', undefined, { path })
}

/** A write that a recipe has queued for its next batch, and has not sent yet. */
interface QueuedWrite {
  /** The time at which the write was queued. */
  readonly since: number
  readonly reject: (error: unknown) => void
}

/**
 * Waits for a quorum. Meanwhile, removes and rejects each write that has been in `queue` for longer than the request
 * timeout. If such a write stayed queued, it would be sent with the next batch and could wait for another full timeout.
 */
export async function awaitQuorum(context: RecipeContext, queue: () => QueuedWrite[]): Promise<void> {
  while (queue().length > 0 && !hasEnded(context)) {
    if (await isServedBy(context, (queue()[0] as QueuedWrite).since + context.requestTimeoutMs)) return
    if (!hasEnded(context)) queue().shift()?.reject(noQuorumError(context))
  }
}

/**
 * Resolves once the session has learned the ensemble's feature level (its cluster-wide protocol version). Rejects with
 * `COORD_NO_QUORUM` after the request timeout.
 *
 * An `await` defers the caller even if the level is already known, which could reorder the caller's requests. To
 * preserve their order, call this function only while `session.level` is undefined.
 */
export async function untilFeatureLevelKnown(context: RecipeContext, signal?: AbortSignal): Promise<void> {
  if (context.session.level === undefined && !hasEnded(context))
    await isServedBy(context, context.clock.now() + context.requestTimeoutMs, signal)
  if (context.session.level !== undefined) return
  throw hasEnded(context) ? sessionEndedError(context) : noQuorumError(context)
}

/**
 * Calls `read` until it returns a value. `read` runs again whenever a watch that it set fires, a new session starts or
 * an outage ends. There is no timeout; use the signal to cancel.
 */
export async function watchUntil<T>(
  context: RecipeContext,
  read: (session: RecipeSession, watch: () => void) => Promise<T | undefined>,
  signal?: AbortSignal,
): Promise<T> {
  for (let failures = 0; ; ) {
    throwIfAborted(signal)
    let wake = (): void => {}
    let isWoken = false
    const woken = new Promise<void>((resolve) => {
      wake = () => {
        isWoken = true
        resolve()
      }
    })
    const stop = context.onState((next) => {
      if (next === 'lost' || next === 'closed') wake()
    })
    const release = signal && onAbort(signal, wake)
    const session = context.session
    try {
      if (isClosed(context)) throw new CoordError('COORD_CLOSED')
      const found = await read(session, wake)
      if (found !== undefined) return found
      if (!isWoken) noteBlocked(signal)
      await woken
      // One signal may abort thousands of waiters. Yield, so that their cleanup does not block the event loop.
      if (signal?.aborted === true) await yieldIfNeeded(context.clock)
      else if (hasEnded(context)) throw sessionEndedError(context)
      failures = 0
    } catch (error) {
      if (signal?.aborted === true) {
        await yieldIfNeeded(context.clock)
        throw abortError(signal)
      }
      if (!isOutage(error) || hasEnded(context)) throw error
      if (session !== context.session) continue
      failures += 1
      await backOff(context, failures, signal)
    } finally {
      stop()
      release?.()
      void stopWatching(context, wake)
    }
  }
}

/** Removes a listener's remaining watches, which would otherwise leak until the session ends. */
export async function stopWatching(
  context: Pick<RecipeContext, 'session' | 'clock'>,
  listener: WatchListener,
): Promise<void> {
  const { session } = context
  for (const path of session.watchedBy(listener)) {
    // Yield if necessary, because thousands of listeners may be removed at once.
    await yieldIfNeeded(context.clock)
    session.removeWatches(path, 'any', listener).catch(() => {})
  }
}

/** The result of {@link retryThroughOutages}. */
export interface RetryOutcome {
  /**
   * `done`: an attempt succeeded. `refused`: the ensemble rejected the attempt. `over`: the session has ended or
   * accepts no more calls.
   */
  readonly outcome: 'done' | 'refused' | 'over'
  /** Whether any attempt had an unknown outcome. Such an attempt may have succeeded even if a retry was rejected. */
  readonly isUnknown: boolean
  /** The error of the last attempt. */
  readonly error?: unknown
}

/** Runs `attempt` and retries it with backoff after each outage, for as long as the session lives. Never rejects. */
export async function retryThroughOutages(
  context: RecipeContext,
  session: RecipeSession,
  attempt: () => Promise<unknown>,
): Promise<RetryOutcome> {
  let isUnknown = false
  let error: unknown
  for (let failures = 1; isAlive(session); failures += 1) {
    try {
      await attempt()
      return { outcome: 'done', isUnknown }
    } catch (reason) {
      error = reason
      // Treat `COORD_CLOSED` as final. A namespaced client that was closed rejects all calls, although the session that
      // it shares is still alive.
      if (!isOutage(error)) return { outcome: hasCode(error, 'COORD_CLOSED') ? 'over' : 'refused', isUnknown, error }
      isUnknown ||= !error.notApplied
      await backOff(context, failures)
    }
  }
  return { outcome: 'over', isUnknown, error }
}

/** The data and stat of a node. */
export interface NodeContent {
  readonly data: Uint8Array | undefined
  readonly stat: Stat
}

/** Reads a node. Returns undefined if it does not exist. */
export async function readNode(
  session: RecipeSession,
  path: string,
  options: ReadOptions,
): Promise<NodeContent | undefined> {
  return session.getData(path, options).catch(ignoring('COORD_NO_NODE'))
}

/** Deletes a node, ignoring `COORD_NO_NODE`. */
export async function deleteIfExists(context: RecipeContext, path: string, options: DeleteOptions): Promise<void> {
  await retryAcrossSessions(context, (session) => session.delete(path, options)).catch(ignoring('COORD_NO_NODE'))
}

/** Deletes an ephemeral node of this session, retrying until it is gone or the session ends. Never rejects. */
export async function deleteOwn(context: RecipeContext, session: RecipeSession, path: string): Promise<void> {
  await retryThroughOutages(context, session, () => session.delete(path))
}

/** Whether a write failed because another process changed the nodes first. The caller should read them again. */
export function isConflict(error: unknown): error is CoordError {
  return hasCode(error, 'COORD_NODE_EXISTS', 'COORD_NO_NODE', 'COORD_BAD_VERSION', 'COORD_LOCK_LOST', 'COORD_NOT_EMPTY')
}

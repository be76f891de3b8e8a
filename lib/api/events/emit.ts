/** Emits events to application listeners, and reports background errors that no caller is awaiting. */

import type { EventEmitter } from 'node:events'
import { inContext } from '../../system/ambient.ts'
import { callListener } from '../../system/call-listener.ts'
import { emitWarning, type WarningCode } from '../../system/warnings.ts'
import { stackOfError, textOfError } from '../errors/error-text.ts'

export { textOfError }

/** The maximum length of the stack traces in a warning. */
const detailLengthMax = 16_000

/**
 * Wraps a callback that the application passed as an option, such as `onWaiting`. The callback runs in the async
 * context that was active when it was wrapped, and its exceptions do not propagate into the library.
 */
export function asListener<A extends readonly unknown[]>(
  callback: ((...args: A) => void) | undefined,
): ((...args: A) => void) | undefined {
  if (callback === undefined) return undefined
  const bound = inContext(callback)
  return (...args) => callListener(bound, ...args)
}

/**
 * Whether a function that was told to stop has thrown only because of that. Libraries wrap the signal's reason, or throw
 * their own error for it.
 */
export function isAbort(error: unknown, depth = 0): boolean {
  const { cause, errors, code, name, message, constructor: kind } = Object(error) as Record<string, unknown>
  if (code === 'COORD_LOCK_LOST' || code === 'COORD_CLOSED' || code === 'ERR_STREAM_PREMATURE_CLOSE') return true
  // Databases use the same words for a transaction that has failed.
  const means = (text: unknown, words: RegExp): boolean =>
    typeof text === 'string' && words.test(text) && !/transaction/i.test(text)
  if ([name, Object(kind).name].some((one) => means(one, /Abort|Cancel/))) return true
  const inner: readonly unknown[] = Array.isArray(errors) ? errors : cause === undefined ? [] : [cause]
  if (inner.length > 0 && depth < 5) return inner.every((one) => isAbort(one, depth + 1))
  return means(typeof error === 'string' ? error : message, /^(\w+ ){0,3}(aborted|cancell?ed)\.?$/i)
}

/** By emitter: the error with which its function was first aborted. */
const firstAborts = new WeakMap<object, Error>()

/**
 * Whether an error only says that the code was stopped: a lock was lost, or a signal was aborted, as in an application's
 * shutdown. Unless `wasStopped` is set, a timeout does not count. Neither does a second error as the reason, because a
 * shutdown aborts only once.
 */
function isStop(emitter: object, error: unknown, wasStopped: boolean): boolean {
  if (wasStopped) return isAbort(error)
  const { code, cause } = Object(error) as { readonly code?: unknown; readonly cause?: unknown }
  if (code !== 'ABORT_ERR') return code === 'COORD_LOCK_LOST'
  const reason = Object(cause) as Error & { readonly code?: unknown }
  if (reason.message === undefined || reason.name === 'AbortError' || reason.code === 'COORD_LOCK_LOST') return true
  if (reason.name === 'TimeoutError' || reason.code === 'COORD_TIMEOUT') return false
  if (!firstAborts.has(emitter)) firstAborts.set(emitter, reason)
  return firstAborts.get(emitter) === reason
}

/**
 * Emits `failed` for an error thrown by application code. If there is no listener, emits a warning so that the error is
 * not lost, unless the code was merely stopped. `wasStopped` means that the library had told the code to stop.
 */
export function emitFailure(emitter: EventEmitter, description: string, error: unknown, wasStopped: boolean): void {
  if (emitter.listenerCount('failed') > 0) {
    emitSafely(emitter, 'failed', error)
    return
  }
  if (isStop(emitter, error, wasStopped)) return
  warnOf('COORD_WARN_UNHANDLED_FAILURE', `${description} failed, and no 'failed' event listener is registered`, error)
}

/** Emits a warning for a background error that no caller or listener would otherwise see. */
export function warnOf(code: WarningCode, description: string, error: unknown): void {
  emitWarning(code, description, stackOfError(error, detailLengthMax) ?? textOfError(error))
}

/** Emits an event. A listener that throws affects neither the other listeners nor the caller. */
export function emitSafely(emitter: EventEmitter, event: string, ...args: readonly unknown[]): void {
  for (const listener of emitter.rawListeners(event)) callListener(() => Reflect.apply(listener, emitter, [...args]))
}

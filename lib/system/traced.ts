/**
 * Adds the application's call site to error stack traces. A reply arrives in a separate event-loop turn, so an error
 * created there contains only library frames. If the error is instead created in a `then` callback of the promise that
 * the caller awaits, V8 appends the awaiting async functions to the trace. This adds no overhead to successful calls.
 */

import { CoordError } from '../base/errors.ts'
import { queueMicrotask } from './ambient.ts'

/**
 * The minimum value of `Error.stackTraceLimit` while the library creates an error. Node's default of 10 could be used
 * up by library frames, cutting off the application's frames.
 */
const framesMin = 40

/** Calls `act` with a raised stack trace limit, so that errors created in it include the application's frames. */
export function withDeeperStack<T>(act: () => T): T {
  const { stackTraceLimit } = Error
  // Leave the limit alone if the application has disabled stack traces or already allows longer traces.
  if (!(stackTraceLimit > 0 && stackTraceLimit < framesMin)) return act()
  // Unlike an assignment, `Reflect.set` does not throw under `--frozen-intrinsics`.
  Reflect.set(Error, 'stackTraceLimit', framesMin)
  try {
    return act()
  } finally {
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  }
}

/**
 * Recaptures the stack trace of a CoordError at the current call site. Use it in async functions that rethrow an
 * awaited error.
 */
export function traced<E>(error: E): E {
  // `captureStackTrace` is specific to V8.
  if (error instanceof CoordError && 'captureStackTrace' in Error)
    withDeeperStack(() => Error.captureStackTrace(error, traced))
  return error
}

/**
 * A rejection handler that rethrows with a fresh stack trace: `await detached.catch(rethrow)`. Use it for promises that
 * are shared between callers or settled by background work.
 */
export function rethrow(error: unknown): never {
  throw traced(error)
}

/**
 * Runs `act` in a later microtask, and returns a promise for its result. The caller should immediately resolve the
 * promise that the application awaits with the returned promise. The two promises are then linked by the time `act`
 * runs, so V8 can add the application's async frames to the stack trace of any error that `act` throws.
 */
export function inReaction<T>(act: () => T): Promise<T> {
  let begin = (): void => {}
  const begun = new Promise<void>((resolve) => {
    begin = resolve
  })
  queueMicrotask(begin)
  return begun.then(act)
}

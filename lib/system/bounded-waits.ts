/**
 * The three ways to bound a wait. `atMost` and `untilAborted` stop waiting for work that continues, and ignore its
 * outcome. `withDeadline` tells the work to stop, and waits until it has.
 */
import { abortError, abortNow, follow, throwIfAborted, whenAborted } from './aborts.ts'
import type { Timers } from './sleep.ts'
import { rethrow } from './traced.ts'

/** Outcomes for a wait that has reached its bound. */
export const stopWaiting = (): undefined => undefined

export function throwNoAnswer(ms: number): never {
  throw new Error(`no answer within ${ms} ms`)
}

export function throwReason(signal: AbortSignal): never {
  throw signal.reason
}

/** Settles like `waited` or, after `ms`, like `onTimeout`. By default, it then resolves with undefined. */
export function atMost<T, Late = undefined>(
  clock: Timers,
  ms: number | undefined,
  waited: Promise<T>,
  onTimeout?: (ms: number) => Late,
): Promise<T | NoInfer<Late>> {
  if (ms === undefined) return waited
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(ms, () => {
      try {
        resolve(onTimeout?.(ms) as Late)
      } catch (error) {
        reject(error)
      }
    })
    waited.then(resolve, reject).finally(() => timer.cancel())
  })
}

/**
 * Settles like `waited` or, once the signal aborts, like `onAbort`. The default suits the application's calls: it
 * rejects with an `AbortError`, and a `CoordError` gets the caller's stack trace.
 */
export function untilAborted<T, Aborted = never>(
  waited: Promise<T>,
  signal: AbortSignal | undefined,
  onAbort?: (signal: AbortSignal) => Aborted,
): Promise<T | NoInfer<Aborted>> {
  if (signal === undefined) return waited.catch(rethrow)
  const settled = new Promise<T | Aborted>((resolve, reject) => {
    const release = whenAborted(signal, () => {
      if (onAbort === undefined) return reject(abortError(signal))
      try {
        resolve(onAbort(signal))
      } catch (error) {
        reject(error)
      }
    })
    waited.then(resolve, reject).finally(release)
  })
  return onAbort === undefined ? settled.catch(rethrow) : settled
}

interface Deadline {
  readonly clock: Timers
  readonly timeoutMs: number
  /** The caller's abort signal. */
  readonly signal?: AbortSignal | undefined
  /** Creates the timeout error. */
  readonly late: () => Error | Promise<Error>
}

/** What ends a wait. */
interface Limits {
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

const limits = new WeakMap<AbortSignal, Limits>()

/** Returns the timeout and the caller's signal behind a signal of `withDeadline`. Any other signal stands for itself. */
export const limitsOf = (signal: AbortSignal | undefined): Limits => (signal && limits.get(signal)) ?? { signal }

/**
 * Calls `run` with a signal that aborts when the timeout elapses or the caller's signal aborts. Rejects with the
 * timeout error or an `AbortError`, respectively.
 */
export async function withDeadline<T>(
  { clock, timeoutMs, signal, late }: Deadline,
  run: (cut: AbortSignal, expire: () => void) => Promise<T>,
): Promise<T> {
  const cut = new AbortController()
  const expire = (): void => abortNow(cut)
  const timer = clock.setTimer(timeoutMs, expire)
  // `AbortSignal.any` would leak memory on every call if the caller's signal lives as long as the process.
  const release = follow(signal, cut)
  limits.set(cut.signal, { timeoutMs, signal })
  try {
    return await run(cut.signal, expire)
  } catch (error) {
    throwIfAborted(signal)
    throw cut.signal.aborted ? await late() : error
  } finally {
    timer.cancel()
    release()
  }
}

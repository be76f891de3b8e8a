/** Promise helpers for abortable sleeps and timeouts. */
import { onAbort } from './aborts.ts'

export interface Timers {
  setTimer(delayMs: number, callback: () => void): { cancel(): void }
}

/** Resolves after `ms`, or as soon as the signal aborts; never rejects. */
export function sleep(clock: Timers, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) {
      resolve()
      return
    }
    const done = (): void => {
      timer.cancel()
      release?.()
      resolve()
    }
    const timer = clock.setTimer(ms, done)
    const release = signal && onAbort(signal, done)
  })
}

/** Settles like `promise`, but rejects if it is still pending after `ms`. */
export function withTimeout<T>(clock: Timers, ms: number, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(ms, () => reject(new Error(`no answer within ${ms} ms`)))
    void promise.finally(() => timer.cancel()).then(resolve, reject)
  })
}

/**
 * Settles like `promise`, but rejects with the signal's reason as soon as the signal aborts. A later result is ignored.
 */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason)
    if (signal.aborted) onAbort()
    signal.addEventListener('abort', onAbort, { once: true })
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

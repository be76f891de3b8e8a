/** An abortable sleep on any clock. */
import { onAbort } from './aborts.ts'
import { clearTimeout, setTimeout } from './ambient.ts'

export interface Timers {
  setTimer(delayMs: number, callback: () => void): { cancel(): void }
}

/** For adapters, which have no `Clock`. */
export const systemTimers: Timers = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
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

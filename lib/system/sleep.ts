/** An abortable sleep on any clock. */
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

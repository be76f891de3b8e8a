import { clearTimeout, setTimeout } from '../../lib/system/ambient.ts'
import { sleep as pauseBy, type Timers } from '../../lib/system/sleep.ts'

export const timers: Timers = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

/**
 * Waits for `ms` milliseconds. Rejects with the signal's reason if `signal` is aborted, and clears the timer so that
 * the process can exit.
 */
export async function sleep(ms: number, signal: AbortSignal): Promise<void> {
  await pauseBy(timers, ms, signal)
  signal.throwIfAborted()
}

import { sleep as pauseBy } from '../../lib/system/sleep.ts'
import { systemTimers } from '../../lib/system/system-timers.ts'

/**
 * Waits for `ms` milliseconds. Rejects with the signal's reason if `signal` is aborted, and clears the timer so that
 * the process can exit.
 */
export async function sleep(ms: number, signal: AbortSignal): Promise<void> {
  await pauseBy(systemTimers, ms, signal)
  signal.throwIfAborted()
}

/**
 * Time without the machine's suspensions. The clock rounds those up, which is safe for a process's own lease, but would
 * cut short its wait for the lease of another process.
 */
import type { Clock, Timer } from './clock.ts'

export function awakeNow(clock: Clock): number {
  return clock.now() - (clock.suspendedMs?.() ?? 0)
}

export function setAwakeTimer(clock: Clock, delayMs: number, callback: () => void): Timer {
  const dueAt = awakeNow(clock) + delayMs
  const check = (): void => {
    const remainingMs = dueAt - awakeNow(clock)
    if (remainingMs > 0) timer = clock.setTimer(Math.ceil(remainingMs), check)
    else callback()
  }
  let timer = clock.setTimer(delayMs, check)
  return { cancel: () => timer.cancel() }
}

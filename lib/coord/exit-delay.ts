/**
 * Delays the end of a process after `unref()` until its calls have been answered, so that no write is cut off. Calls
 * that only wait for another process, such as `lock`, have nothing in flight, and cause no delay.
 */
import { monotonicNow, setTimeout } from '../system/ambient.ts'

interface Calling {
  readonly state: string
  readonly hasUnansweredCall: boolean
}

interface Delay {
  readonly outageMaxMs: number
  /** When the process first wanted to end in the current outage. */
  outageAt?: number | undefined
}

const pollMs = 5
const unreferenced = new Map<Calling, Delay>()

function isBusy([coord, delay]: [Calling, Delay]): boolean {
  const now = monotonicNow()
  delay.outageAt = coord.state === 'connected' ? undefined : (delay.outageAt ?? now)
  return coord.hasUnansweredCall && now - (delay.outageAt ?? now) < delay.outageMaxMs
}

function poll(): void {
  if ([...unreferenced].some(isBusy)) setTimeout(poll, pollMs)
}

/**
 * Recipes retry in the background for as long as an outage lasts, so the delay then ends once the application's own
 * calls have rejected. Some take twice `requestTimeoutMs` for that.
 */
export function delayExit(coord: Calling, requestTimeoutMs: number): void {
  if (unreferenced.size === 0) process.on('beforeExit', poll)
  unreferenced.set(coord, { outageMaxMs: 3 * requestTimeoutMs })
}

export function stopDelayingExit(coord: Calling): void {
  if (unreferenced.delete(coord) && unreferenced.size === 0) process.off('beforeExit', poll)
}

/**
 * Publishes the main thread's clock, and the time of its last event-loop turn, through shared memory. The member's
 * thread can read both even while the main thread is blocked. Times are whole microseconds on the main thread's clock.
 *
 * On Linux, the monotonic clock stops while the machine is suspended, and each thread compensates independently. The
 * main thread therefore also publishes the suspension time that it has added. A stale value makes the reader
 * underestimate the time, but never overestimate it.
 */

import type { Clock, Timer } from '../../ports/clock.ts'
import { every } from '../../system/coalesced-task.ts'

/**
 * The size of the shared memory, which holds two 64-bit integers: the time of the main thread's last event-loop turn,
 * and the total suspension time.
 */
export const pulseBytes = 16
const [turnedAt, suspended] = [0, 1]

export const toMicros = (ms: number): bigint => BigInt(Math.floor(ms * 1000))
export const toMs = (micros: bigint): number => Number(micros) / 1000

/** Writes the main thread's time to shared memory every `intervalMs`, until the returned timer is cancelled. */
export function pulse(memory: SharedArrayBuffer, clock: Clock, intervalMs: number, suspendedMs: () => number): Timer {
  const numbers = new BigInt64Array(memory)
  const beat = (): void => {
    const now = clock.now()
    Atomics.store(numbers, suspended, toMicros(suspendedMs()))
    Atomics.store(numbers, turnedAt, toMicros(now))
  }
  beat()
  return every(clock, intervalMs, beat)
}

/** Lets the member's thread read the main thread's clock and last heartbeat from shared memory. */
export class MainClock {
  readonly #memory: BigInt64Array
  readonly #awakeMs: () => number

  /** @param awakeMs - Returns the main thread's time, excluding the time for which the machine was suspended. */
  constructor(memory: SharedArrayBuffer, awakeMs: () => number) {
    this.#memory = new BigInt64Array(memory)
    this.#awakeMs = awakeMs
  }

  /** Returns a lower bound on the main thread's current time. */
  now(): number {
    return toMs(Atomics.load(this.#memory, suspended)) + this.#awakeMs()
  }

  /**
   * Whether the main thread's event loop has run within the last `withinMs` milliseconds. A heartbeat with a future
   * timestamp is ignored.
   */
  hasTurned(withinMs: number): boolean {
    const agoMs = this.now() - toMs(Atomics.load(this.#memory, turnedAt))
    return agoMs >= -slackMs && agoMs <= withinMs
  }
}

/**
 * Returns a function that estimates the main thread's clock from the worker thread, for runtimes whose threads share no
 * clock. The estimate excludes time for which the machine was suspended.
 *
 * The main thread periodically writes a timestamp to shared memory. A timestamp is always in the past when it is read,
 * so each reading gives a lower bound on the offset between the two threads' clocks. The estimate uses the highest such
 * bound, so it may lag slightly but never runs ahead.
 */
export function estimatedFromPulse(memory: SharedArrayBuffer, ownNow: () => number): () => number {
  const numbers = new BigInt64Array(memory)
  let offsetMs = Number.NEGATIVE_INFINITY
  return () => {
    // Read the timestamp before the total suspension time, the reverse of the write order. A concurrent update can then
    // only make `awakeMs` too low, never too high.
    const awakeMs = toMs(Atomics.load(numbers, turnedAt) - Atomics.load(numbers, suspended))
    const now = ownNow()
    offsetMs = Math.max(offsetMs, awakeMs - now)
    return now + offsetMs
  }
}

/** The tolerance for the difference between the two threads' clock readings. */
const slackMs = 5

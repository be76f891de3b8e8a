/**
 * The log clock is the replicated monotonic clock that drives TTLs, job delays and rate limits (design D2). A leader
 * computes it as the clock's value at the start of its term plus the local monotonic time elapsed since. A new leader
 * cannot take the starting value from the last entry, because that entry may be hours old. Each member therefore tracks
 * the offset between the log clock in the latest entry and its own monotonic clock, which yields a lower bound on the
 * current log clock.
 *
 * The bound may underestimate the elapsed time but never overestimates it, so nothing expires early. The bound is
 * persisted across restarts (runtime/store/clock-note.ts).
 */

import { epochOf, type Zxid } from '../../base/zxid.ts'

/**
 * A lower bound on the replicated log clock: during `epoch`, the log clock is at least `aheadMs` ahead of this
 * process's monotonic clock.
 */
export interface ClockBound {
  readonly epoch: number
  readonly aheadMs: number
}

/**
 * The member persists its bound only when the stored bound may be off by this many milliseconds. This amount is
 * subtracted when the bound is loaded.
 */
const toleranceMs = 100

/**
 * The error that a stored bound is assumed to gain per millisecond. It advances with the machine's uptime, which may
 * run faster than this process's clock. Without a refresh, the difference would accumulate over a whole term and move
 * the log clock forward at the next restart. The value is far above real drift, and costs one small value per second in
 * a write that happens anyway.
 */
const driftMax = 0.1

export class LogClock {
  #bound: ClockBound | undefined
  /** The most recently persisted lower bound on the log clock. */
  #stored: ClockBound | undefined
  #storedAt = 0

  constructor(stored: ClockBound | undefined) {
    this.#bound = stored && { ...stored, aheadMs: stored.aheadMs - toleranceMs }
  }

  /**
   * Updates the bound from the log clock of the batch or snapshot at `zxid`, with which the log now ends. Returns the
   * bound if it should be persisted.
   */
  note(zxid: Zxid, clockMs: number, now: number): ClockBound | undefined {
    // Always replace the bound. The local clock and the leader's clock drift apart, so a bound from an older entry
    // would become inaccurate over a long leadership term.
    const bound = { epoch: epochOf(zxid), aheadMs: clockMs - now }
    this.#bound = bound
    if (this.#stored?.epoch === bound.epoch) {
      const errorMs = Math.abs(bound.aheadMs - this.#stored.aheadMs) + (now - this.#storedAt) * driftMax
      if (errorMs < toleranceMs) return undefined
    }
    this.#stored = bound
    this.#storedAt = now
    return bound
  }

  /** Returns a lower bound on the log clock at `now` for a log that ends at `last`, or 0 if no bound is known. */
  at(last: Zxid, now: number): number {
    const bound = this.#bound
    return bound?.epoch === epochOf(last) ? Math.max(0, Math.floor(now + bound.aheadMs)) : 0
  }
}

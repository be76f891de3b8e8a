/**
 * Detects event-loop stalls by measuring how overdue the member's timers are when they fire or are cancelled. The
 * detector wraps the member's clock, so it needs no timer of its own.
 *
 * A stall is measured from the earliest missed timer deadline rather than from its actual start. Its duration can
 * therefore be underestimated by up to half a second on the leader, and up to a second on other members.
 */
import type { Clock, Timer } from '../../ports/clock.ts'
import { withTimers } from './with-timers.ts'

interface Stall {
  /** When the stall ended, in monotonic milliseconds. */
  readonly at: number
  readonly ms: number
}

/** The minimum delay that counts as a stall. Shorter delays are normal for timers on a busy event loop. */
const stallMs = 100

/**
 * The minimum interval between two scans for overdue timers. Throttling the scans can skew a measured stall duration by
 * at most this interval.
 */
const scanIntervalMs = 1

/** The number of stalls to remember. */
const stallsMax = 16

export class StallWatch {
  /** The instrumented clock, which the member must use for all its timers. */
  readonly clock: Clock
  readonly #clock: Clock
  readonly #onStall: (ms: number) => void
  /** The deadlines of the pending timers. */
  readonly #due = new Set<{ readonly at: number }>()
  #stalls: Stall[] = []
  /** When the pending timers were last scanned. */
  #scannedAt = Number.NEGATIVE_INFINITY
  /** The total duration of all stalls. */
  totalMs = 0

  /** Calls `onStall` after each stall. */
  constructor(clock: Clock, onStall: (ms: number) => void = () => {}) {
    this.#clock = clock
    this.#onStall = onStall
    this.clock = withTimers(clock, (delayMs, callback) => this.#setTimer(delayMs, callback))
  }

  /**
   * Returns the longest stall within the last `withinMs` milliseconds, including an ongoing stall, or 0 if there was
   * none.
   */
  longest(withinMs: number): number {
    const now = this.#clock.now()
    let longest = 0
    for (const { at, ms } of this.#stalls) if (now - at <= withinMs) longest = Math.max(longest, ms)
    for (const { at } of this.#due) longest = Math.max(longest, now - at)
    return longest >= stallMs ? longest : 0
  }

  #setTimer(delayMs: number, callback: () => void): Timer {
    const due = { at: this.#clock.now() + delayMs }
    this.#due.add(due)
    const timer = this.#clock.setTimer(delayMs, () => {
      this.#note(due)
      callback()
    })
    return {
      cancel: () => {
        this.#note(due)
        timer.cancel()
      },
    }
  }

  /** Records a stall if a timer is overdue when it fires or is cancelled. */
  #note(due: { readonly at: number }): void {
    if (!this.#due.delete(due)) return
    const now = this.#clock.now()
    // Thousands of timers can be late after a stall, and scanning all of them for each late timer would prolong the
    // stall.
    if (now - due.at < stallMs || now - this.#scannedAt < scanIntervalMs) return
    this.#scannedAt = now
    // The most overdue timer is not always the first to fire or be cancelled.
    let ms = now - due.at
    for (const { at } of this.#due) ms = Math.max(ms, now - at)
    const last = this.#stalls.at(-1)
    // Several timers may report the same stall, so merge overlapping reports.
    const isSame = last !== undefined && now - last.at < ms
    if (isSame && ms <= last.ms) return
    if (isSame) this.#stalls.pop()
    this.totalMs += isSame ? ms - last.ms : ms
    this.#stalls = [...this.#stalls.slice(1 - stallsMax), { at: now, ms }]
    if (!isSame) this.#onStall(ms)
  }
}

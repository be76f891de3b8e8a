/**
 * The production clock. Decisions use monotonic time; wall time is used only for `ctime` and `mtime` (design D10).
 *
 * All timers of a clock share a single Node timer. Node wakes the process even for a timer that was cancelled or
 * postponed, and members postpone their timers constantly.
 */

import type { Clock, Timer } from '../../ports/clock.ts'
import { clearTimeout, nextTick, queueMicrotask, setImmediate, setTimeout, wallNow } from '../../system/ambient.ts'
import { bootClock, sinceBoot } from './boot-clock.ts'
import { type QueuedTimer, TimerQueue } from './timer-queue.ts'

/**
 * The maximum delay of the underlying Node timer. Waking up at least this often while timers are pending lets the clock
 * detect promptly that the machine has resumed from a suspension.
 */
const pulseMs = 1000

/**
 * Padding for Node timers: a delay of at least `fromMs` is extended by `ms` milliseconds. Node's timers can fire
 * slightly early, because Node counts whole milliseconds from the start of the event-loop turn. Without the padding,
 * the process would have to wake up a second time for the rest of the delay.
 */
const spare = { fromMs: 100, ms: 2 } as const

export class SystemClock implements Clock {
  readonly #timers = new TimerQueue()
  /** The shared Node timer, which fires no later than the next queued timer is due. */
  #alarm: NodeJS.Timeout | undefined
  #alarmAt = Number.POSITIVE_INFINITY
  #suspendedMs = bootClock.suspendedMs
  #held = true

  now(): number {
    const now = bootClock.now()
    if (bootClock.suspendedMs !== this.#suspendedMs) this.#onResumed()
    return now
  }

  wallNow(): number {
    return wallNow()
  }

  sinceBoot(): ReturnType<typeof sinceBoot> {
    return sinceBoot()
  }

  suspendedMs(): number {
    return this.#suspendedMs
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const now = this.now()
    const timer = this.#timers.add(now + delayMs, callback)
    this.#wakeFor(timer, now)
    return {
      cancel: () => {
        timer.callback = undefined
        this.#timers.remove(timer)
        // Stop the Node timer when the queue is empty, because it would keep the process alive.
        if (this.#timers.first === undefined) this.#stopAlarm()
      },
    }
  }

  defer(callback: () => void): void {
    setImmediate(callback)
  }

  afterMicrotasks(callback: () => void): void {
    // Call `nextTick` from a microtask, so that the callback runs after the microtask queue has drained. Called
    // directly, `nextTick` could run the callback before the pending microtasks.
    queueMicrotask(() => nextTick(callback))
  }

  setRef(held: boolean): void {
    this.#held = held
    if (held) this.#alarm?.ref()
    else this.#alarm?.unref()
  }

  #wakeForNext(): void {
    const { first } = this.#timers
    if (first !== undefined) this.#wakeFor(first, this.now())
  }

  #wakeFor({ at }: QueuedTimer, now: number): void {
    const alarmAt = Math.min(at, now + pulseMs)
    if (alarmAt >= this.#alarmAt) return
    this.#stopAlarm()
    const ms = Math.max(0, alarmAt - now)
    this.#alarmAt = alarmAt
    this.#alarm = setTimeout(() => this.#onAlarm(), ms < spare.fromMs ? ms : Math.ceil(ms) + spare.ms)
    if (!this.#held) this.#alarm.unref()
  }

  #stopAlarm(): void {
    clearTimeout(this.#alarm)
    this.#alarm = undefined
    this.#alarmAt = Number.POSITIVE_INFINITY
  }

  #onAlarm(): void {
    const now = this.now()
    this.#stopAlarm()
    const due: QueuedTimer[] = []
    let { first } = this.#timers
    for (; first !== undefined && first.at <= now; { first } = this.#timers) {
      this.#timers.remove(first)
      due.push(first)
    }
    // Run each callback in its own macrotask, so that one timer's microtasks finish before the next timer fires.
    const [next, ...others] = due
    for (const timer of others) setImmediate(() => timer.callback?.())
    try {
      next?.callback?.()
    } finally {
      // Rearm at the end of the turn, because the callbacks may postpone the remaining timers.
      setImmediate(() => this.#wakeForNext())
    }
  }

  /**
   * Rearms the Node timer after a suspension. Node's timers stop while the machine is suspended, so they would
   * otherwise fire late.
   */
  #onResumed(): void {
    this.#suspendedMs = bootClock.suspendedMs
    this.#stopAlarm()
    this.#wakeForNext()
  }
}

/** A pending timer, returned by {@link Clock.setTimer}. */
export interface Timer {
  /** Cancels the timer so that its callback does not run. Idempotent. */
  cancel(): void
}

/**
 * The runtime's only source of time. Simulations supply a virtual clock.
 *
 * Contract: `now` never decreases and is independent of the wall clock. A timer never fires early, but may fire late,
 * for example on a busy event loop. Callbacks never run synchronously inside the call that schedules them.
 */
export interface Clock {
  /** Returns the monotonic time in milliseconds, possibly fractional. */
  now(): number
  /** Returns the wall-clock time in whole milliseconds since the Unix epoch. It may jump in either direction. */
  wallNow(): number
  /**
   * Returns the machine's boot id and the milliseconds since boot, including time spent suspended. All processes on the
   * machine see the same values. Returns undefined if they are unknown.
   */
  sinceBoot?(): { readonly id: string; readonly ms: number } | undefined
  /**
   * Returns the total time that `now` has added so far for suspensions of the machine. Implement it if that time is
   * rounded up: it does not count in a wait for another process's lease.
   */
  suspendedMs?(): number
  /** Runs `callback` once, `delayMs` from now. Any finite delay ≥ 0 is allowed, including delays beyond 2³¹ ms. */
  setTimer(delayMs: number, callback: () => void): Timer
  /** Runs `callback` at the end of this event-loop turn, after pending I/O has been read. */
  defer(callback: () => void): void
  /** Runs `callback` once the microtask queue is empty, before any I/O. */
  afterMicrotasks(callback: () => void): void
  /** @internal On a virtual clock, runs `callback` once nothing advances the time, so that no timer can fire. */
  onStandstill?(callback: () => void): void
  /** Sets whether pending timers keep the process alive. Called by `coord.ref()` and `coord.unref()`. */
  setRef(held: boolean): void
}

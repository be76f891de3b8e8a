import type { Clock } from '../../ports/clock.ts'

/** Returns a clock that differs only in how it sets timers. */
export function withTimers(clock: Clock, setTimer: Clock['setTimer']): Clock {
  return {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    sinceBoot: () => clock.sinceBoot?.(),
    suspendedMs: () => clock.suspendedMs?.() ?? 0,
    setTimer,
    defer: (callback) => clock.defer(callback),
    afterMicrotasks: (callback) => clock.afterMicrotasks(callback),
    onStandstill: (callback) => clock.onStandstill?.(callback),
    setRef: (held) => clock.setRef(held),
  }
}

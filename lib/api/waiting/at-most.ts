/** Bounds how long a caller waits for a promise. */
import type { Clock } from '../../ports/clock.ts'

/**
 * Waits for `waited`, but for at most `ms` milliseconds. On timeout, resolves with `undefined` instead of rejecting. If
 * `ms` is undefined, waits indefinitely.
 */
export function atMost(
  clock: Pick<Clock, 'setTimer'>,
  ms: number | undefined,
  waited: Promise<unknown>,
): Promise<unknown> {
  if (ms === undefined) return waited
  return new Promise((resolve, reject) => {
    const timer = clock.setTimer(ms, () => resolve(undefined))
    waited.then(resolve, reject).finally(() => timer.cancel())
  })
}

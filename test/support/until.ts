/** Waiting for a condition instead of a fixed time, in real and in virtual time. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

/** Polls until the condition holds and returns its value. On timeout, fails with `what` as the message. */
export async function until<T>(
  what: string,
  condition: () => T | undefined | false | Promise<T | undefined | false>,
  timeoutMs = 50_000,
  intervalMs = 10,
): Promise<T> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const value = await condition()
    if (value !== undefined && value !== false) return value
    assert.ok(performance.now() < deadline, `within ${timeoutMs} ms: ${what}`)
    await sleep(intervalMs)
  }
}

/** Advances a virtual clock until the condition holds. Fails with `what` after a virtual minute. */
export async function advanceUntil(
  ensemble: { advance(ms: number): Promise<void> },
  condition: () => boolean,
  what: string,
): Promise<void> {
  for (let round = 0; round < 600 && !condition(); round++) await ensemble.advance(100)
  assert.ok(condition(), what)
}

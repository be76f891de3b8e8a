/** Helpers for tests whose subject is a real timeout, which a stalled machine can exceed. */
import assert from 'node:assert/strict'
import { reasonOf } from './outcomes.ts'

/** The factors by which successive attempts may lengthen their timeouts. */
const scales = [1, 4, 16] as const
const probeIntervalMs = 5

/** The failure of an attempt that has itself measured a stall, for example in a child process. */
export class StallError extends Error {}

/**
 * Runs `attempt`, and repeats it only if it fails after a measured stall: this process's event loop was blocked for
 * `stallMs`, or the attempt throws a `StallError`. Any other failure, and that of the third attempt, fails the test.
 * Choose `stallMs` well above ordinary jitter, and below the margin of the timeout under test.
 */
export async function retryAfterStall<T>(stallMs: number, attempt: (scale: number) => Promise<T>): Promise<T> {
  for (let index = 0; ; index += 1) {
    let probedAt = performance.now()
    let longestMs = 0
    const probe = (): void => {
      const now = performance.now()
      longestMs = Math.max(longestMs, now - probedAt - probeIntervalMs)
      probedAt = now
    }
    const timer = setInterval(probe, probeIntervalMs)
    try {
      return await attempt(scales[index] as number)
    } catch (error) {
      probe()
      const hasStalled = error instanceof StallError || longestMs >= stallMs
      if (!hasStalled || index === scales.length - 1) throw error
      const stall = error instanceof StallError ? error.message : `the test stalled for ${Math.round(longestMs)} ms`
      console.log(`      repeating a failed attempt, because ${stall}`)
    } finally {
      clearInterval(timer)
    }
  }
}

/**
 * Asserts that a call with a timeout rejects with the expected error, and returns the error. If the call times out
 * before it has detected the expected cause, it is repeated with a longer timeout.
 */
export async function rejectsWithCause(
  expected: { readonly code?: string; readonly message: RegExp },
  call: (timeoutMs: number) => Promise<unknown>,
): Promise<Error> {
  let error!: Error & { readonly code?: string }
  for (const timeoutMs of [500, 4000, 30_000]) {
    error = (await reasonOf(call(timeoutMs), expected.message)) as typeof error
    const isExpected = expected.message.test(error.message) && error.code === (expected.code ?? error.code)
    if (isExpected || error.code !== 'COORD_TIMEOUT') break
  }
  await assert.rejects(Promise.reject(error), expected)
  return error
}

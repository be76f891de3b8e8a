/** Helpers for waiting with abort signals and deadlines. */

import type { Clock } from '../../ports/clock.ts'
import { abortNow, follow, onAbort, whenAborted } from '../../system/aborts.ts'
import { rethrow } from '../errors/traced.ts'
import { abortError } from '../results.ts'

export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw abortError(signal)
}

/**
 * Settles like `waited`, but rejects with an AbortError as soon as the signal aborts. The outcome of `waited` is then
 * ignored.
 */
export function untilAborted<T>(waited: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return waited.catch(rethrow)
  return new Promise<T>((resolve, reject) => {
    const release = whenAborted(signal, () => reject(abortError(signal)))
    waited.then(resolve, reject).finally(release)
  }).catch(rethrow)
}

export interface Deadline {
  readonly clock: Clock
  readonly timeoutMs: number
  /** The caller's abort signal. */
  readonly signal?: AbortSignal | undefined
  /** Creates the timeout error. */
  readonly late: () => Error | Promise<Error>
}

/**
 * Calls `run` with a signal that aborts when the timeout elapses or the caller's signal aborts. Rejects with the
 * timeout error or an AbortError, respectively.
 */
export async function withDeadline<T>(
  { clock, timeoutMs, signal, late }: Deadline,
  run: (cut: AbortSignal, expire: () => void) => Promise<T>,
): Promise<T> {
  const cut = new AbortController()
  const expire = (): void => abortNow(cut)
  const timer = clock.setTimer(timeoutMs, expire)
  // `AbortSignal.any` would leak memory on every call if the caller's signal lives as long as the process.
  const release = follow(signal, cut)
  try {
    return await run(cut.signal, expire)
  } catch (error) {
    throwIfAborted(signal)
    throw cut.signal.aborted ? await late() : error
  } finally {
    timer.cancel()
    release()
  }
}

interface Waiting {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** A FIFO queue of callers that are waiting for an in-process condition. */
export class PromiseQueue {
  #waiting = new Set<Waiting>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  /**
   * Adds the caller to the queue. The promise resolves on `resolveFirst` or `resolveAll`, and rejects on `rejectAll` or
   * when the signal aborts.
   */
  wait(signal?: AbortSignal): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      throwIfAborted(signal)
      const release = signal && onAbort(signal, () => settle(() => reject(abortError(signal))))
      const settle = (act: () => void): void => {
        this.#waiting.delete(entry)
        release?.()
        act()
      }
      const entry: Waiting = { resolve: () => settle(resolve), reject: (error) => settle(() => reject(error)) }
      this.#waiting.add(entry)
    })
  }

  /** Waits until the condition holds. It is checked now, and whenever the queue resolves. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.wait()
  }

  /** Resolves the oldest waiter. */
  resolveFirst(): void {
    const [first] = this.#waiting
    first?.resolve()
  }

  resolveAll(): void {
    for (const { resolve } of [...this.#waiting]) resolve()
  }

  rejectAll(error: unknown): void {
    for (const { reject } of [...this.#waiting]) reject(error)
  }
}

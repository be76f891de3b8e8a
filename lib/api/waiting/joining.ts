/**
 * Waits until a new coord or client is connected to a quorum. A timeout, the caller's signal or a fatal error ends the
 * wait early.
 */

import type { Clock } from '../../ports/clock.ts'
import { abortError, whenAborted } from '../../system/aborts.ts'
import { untilAborted } from '../../system/bounded-waits.ts'
import type { CloseOptions } from '../options/closing.ts'

interface JoiningLimits {
  readonly clock: Clock
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
  /**
   * Called once when `timeoutMs` has elapsed. Returns the number of additional milliseconds to wait, or 0 to time out
   * now.
   */
  readonly extensionMs?: (() => number) | undefined
  /** The timeout is postponed for as long as this returns true. */
  readonly isProgressing?: (() => boolean) | undefined
  /** Creates the timeout error. */
  readonly late: () => Error
}

/**
 * Returns the default value of `joinTimeoutMs`. If the `bootstrap` option is used, the default must exceed
 * `replaceAfterMs`, because on the first deployment the replicas wait that long before they form an ensemble.
 */
export function defaultJoinTimeoutMs(replaceAfterMs: number | undefined): number {
  return replaceAfterMs === undefined ? 60_000 : replaceAfterMs + 30_000
}

const progressCheckMs = 1000

export class Joining {
  readonly #cut = new AbortController()
  #failure: unknown

  /** Makes `wait` reject with `error`. If called more than once, the first error wins. */
  fail(error: unknown): void {
    this.#failure ??= error
    this.#cut.abort()
  }

  /**
   * Calls `joined` and waits for its promise, which resolves on connection to a quorum. On a timeout, abort or error,
   * closes the `Coord` or `Client` and then rejects.
   */
  async wait(
    coord: { close(options: CloseOptions): Promise<void> },
    { clock, signal, timeoutMs, extensionMs, isProgressing, late }: JoiningLimits,
    joined: (cut: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const cut = this.#cut.signal
    const release = whenAborted(signal, () => this.fail(abortError(signal as AbortSignal)))
    const expire = (): void => {
      if (isProgressing?.() === true) timer = clock.setTimer(progressCheckMs, expire)
      else this.fail(late())
    }
    let timer = clock.setTimer(timeoutMs, () => {
      const ms = extensionMs?.() ?? 0
      if (ms > 0) timer = clock.setTimer(ms, expire)
      else expire()
    })
    try {
      if (cut.aborted) throw this.#failure
      await untilAborted(joined(cut), cut)
    } catch (error) {
      await coord.close({ timeoutMs: 0 })
      throw this.#failure ?? error
    } finally {
      timer.cancel()
      release()
    }
  }
}

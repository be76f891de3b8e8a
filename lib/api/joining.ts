/** The wait for a coord or client until a quorum serves it: with a time limit, an abort by the caller, and failures that end it early. */

import type { Clock } from '../ports/clock.ts'
import type { CloseOptions } from './closing.ts'
import { abortError } from './results.ts'
import { untilAborted, whenAborted } from './waiting.ts'

export interface JoiningLimits {
  readonly clock: Clock
  readonly signal: AbortSignal | undefined
  readonly timeoutMs: number
  /** The error when the time is over. */
  readonly late: () => Error
}

export class Joining {
  readonly #cut = new AbortController()
  #failure: unknown

  /** Rejects the wait. The first failure is what the caller hears. */
  fail(error: unknown): void {
    this.#failure ??= error
    this.#cut.abort()
  }

  /** Closes the coord, or client, where that fails. */
  async wait(
    coord: { close(options: CloseOptions): Promise<void> },
    { clock, signal, timeoutMs, late }: JoiningLimits,
    joined: (cut: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const cut = this.#cut.signal
    const release = whenAborted(signal, () => this.fail(abortError(signal as AbortSignal)))
    const timer = clock.setTimer(timeoutMs, () => this.fail(late()))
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

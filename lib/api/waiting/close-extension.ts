/**
 * The time by which earlier writes have postponed the default deadline of `close`. Flow control needs several round
 * trips for a burst, and the request that ends the session waits behind that burst (design D17).
 */
import type { Clock, Timer } from '../../ports/clock.ts'

/** Five round trips of a second, in which a burst reaches full speed on the most distant link. */
const extensionMsMax = 5000

export class CloseExtension {
  /** Whether a later call of `close` has set a timeout. */
  isFrozen = false
  onFrozen: (() => void) | undefined
  readonly #clock: Clock
  readonly #startedAt: number
  #ms = 0
  #msMax = extensionMsMax

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startedAt = clock.now()
  }

  get ms(): number {
    return this.#ms
  }

  /** Restarts the timeout, because a write that preceded `close` has completed. */
  noteProgress(): void {
    this.#ms = Math.min(this.#msMax, this.#clock.now() - this.#startedAt)
  }

  /** Ignores further progress. */
  freeze(): void {
    this.#msMax = this.#ms
    this.isFrozen = true
    this.onFrozen?.()
  }

  /** Sets a timer that is postponed as the extension grows. */
  setTimer(delayMs: number, callback: () => void): Timer {
    const arm = (ms: number): Timer => {
      const before = this.#ms
      return this.#clock.setTimer(ms, () => {
        if (this.#ms > before) timer = arm(this.#ms - before)
        else callback()
      })
    }
    let timer = arm(delayMs)
    return { cancel: () => timer.cancel() }
  }
}

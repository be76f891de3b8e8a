/**
 * Limits the concurrency of the application's `authenticate` callback, which would otherwise be overloaded when all
 * clients reconnect at once after a restart. Logins beyond the limit wait in a FIFO queue.
 */

import type { Clock } from '../../lib/ports/clock.ts'
import { atMost, throwNoAnswer } from '../../lib/system/bounded-waits.ts'

interface LoginLimits {
  /** The maximum number of concurrent logins. */
  readonly loginsMax: number
  /**
   * The timeout for one call of the application's `authenticate` callback, so that a hanging call cannot block the
   * queued logins.
   */
  readonly loginTimeoutMs: number
}

export class Logins {
  readonly #clock: Clock
  readonly #limits: LoginLimits
  #running = 0
  /** The logins that are waiting for a slot, in FIFO order. */
  readonly #waiting = new Set<() => void>()

  constructor(clock: Clock, limits: LoginLimits) {
    this.#clock = clock
    this.#limits = limits
  }

  /**
   * Runs `login` once a slot is free and returns its result. If `isStillNeeded` is false by then, skips the login and
   * resolves with `undefined`.
   */
  async run<T>(isStillNeeded: () => boolean, login: () => Promise<T>): Promise<T | undefined> {
    if (this.#running >= this.#limits.loginsMax) await new Promise<void>((resolve) => this.#waiting.add(resolve))
    else this.#running += 1
    try {
      return isStillNeeded()
        ? await atMost(this.#clock, this.#limits.loginTimeoutMs, login(), throwNoAnswer)
        : undefined
    } finally {
      this.#next()
    }
  }

  /** Hands the slot of a finished login to the next waiter, or frees the slot if the queue is empty. */
  #next(): void {
    const [next] = this.#waiting
    if (next === undefined) {
      this.#running -= 1
      return
    }
    this.#waiting.delete(next)
    next()
  }
}

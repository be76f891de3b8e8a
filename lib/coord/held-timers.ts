/** A clock whose timers can be kept from starting, so that no call times out before its member has had a quorum. */
import type { Clock, Timer } from '../ports/clock.ts'
import { withTimers } from '../runtime/time/with-timers.ts'

export class HeldTimers {
  readonly clock: Clock
  readonly #clock: Clock
  /** The functions that start the held timers. Undefined while timers start immediately. */
  #held: Set<() => void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
    this.clock = withTimers(clock, (delayMs, callback) => this.#setTimer(delayMs, callback))
  }

  hold(): void {
    this.#held ??= new Set()
  }

  /** Starts the held timers with their full delays. */
  release(): void {
    const held = this.#held
    this.#held = undefined
    for (const start of held ?? []) start()
  }

  #setTimer(delayMs: number, callback: () => void): Timer {
    const held = this.#held
    if (held === undefined) return this.#clock.setTimer(delayMs, callback)
    let timer: Timer = { cancel: () => void held.delete(start) }
    const start = (): void => {
      timer = this.#clock.setTimer(delayMs, callback)
    }
    held.add(start)
    return { cancel: () => timer.cancel() }
  }
}

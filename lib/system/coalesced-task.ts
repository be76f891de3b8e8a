/** Scheduling helpers: a deferred task that coalesces repeated requests into one run, and a repeating timer. */
import type { Timers } from './sleep.ts'

export class CoalescedTask {
  /** Whether the task is scheduled and has not started yet. */
  isDue = false
  readonly #schedule: (run: () => void) => void
  readonly #work: () => void

  constructor(schedule: (run: () => void) => void, work: () => void) {
    this.#schedule = schedule
    this.#work = work
  }

  schedule(): void {
    if (this.isDue) return
    this.isDue = true
    this.#schedule(() => {
      this.isDue = false
      this.#work()
    })
  }
}

/** Calls `callback` every `ms` milliseconds until cancelled. */
export function every(clock: Timers, ms: number, callback: () => void): { cancel(): void } {
  const repeat = (): void => {
    timer = clock.setTimer(ms, repeat)
    callback()
  }
  let timer = clock.setTimer(ms, repeat)
  return { cancel: () => timer.cancel() }
}

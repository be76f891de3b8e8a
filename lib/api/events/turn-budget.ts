/**
 * Limits how long deliveries to the application may occupy one event-loop turn. Thousands of replies or events can
 * arrive at once, and each runs application code that may make further calls, so delivery is spread over several turns.
 * All sessions on an event loop share one `TurnBudget`.
 *
 * Listeners run synchronously, but promise continuations run as microtasks. The budget therefore lets the microtasks
 * run after every few items, and only then checks whether the turn has time left.
 */
import { IdQueue } from '../../base/id-queue.ts'
import type { Clock } from '../../ports/clock.ts'

/**
 * The time budget for delivering replies and events in one event-loop turn, in milliseconds. The last few callbacks may
 * overrun the budget.
 */
export const holdMsMax = 2

/** The number of replies and events that are delivered in a row before pending microtasks are allowed to run. */
export const itemsAtOnce = 32

export class TurnBudget {
  readonly #clock: Pick<Clock, 'now' | 'defer' | 'afterMicrotasks'>
  /**
   * The time from which the current event-loop turn's time budget is measured. Undefined until measurement starts,
   * which happens at the first listener call or after `itemsAtOnce` replies.
   */
  #began: number | undefined
  /** The number of replies and events delivered since pending microtasks last ran. */
  #items = 0
  #isDraining = false
  readonly #waiting = new IdQueue<() => void>()

  constructor(clock: Pick<Clock, 'now' | 'defer' | 'afterMicrotasks'>) {
    this.#clock = clock
  }

  /**
   * Returns true if a reply may be delivered now, and counts the reply against the budget. If the result is false, the
   * caller must pass a callback to `later` and wait. For speed, the clock is read only once per `itemsAtOnce` replies.
   */
  mayReply(): boolean {
    if (this.#items >= itemsAtOnce) return false
    this.#items += 1
    if (this.#items === itemsAtOnce) this.#begin()
    return true
  }

  /** Like `mayReply`, but for a listener call. Listeners may be slow, so the clock is read every time. */
  mayNotify(): boolean {
    this.#begin()
    if (!this.#hasTime) return false
    this.#items += 1
    return true
  }

  /** Calls `resume` when delivery may continue. Callbacks run in FIFO order. */
  later(resume: () => void): void {
    this.#waiting.push(resume)
    this.#drainIfFull()
  }

  /**
   * If `itemsAtOnce` deliveries have been made in a row, lets the pending microtasks run and then resumes the waiting
   * callbacks. If the time budget is used up by then, the callbacks resume in the next event-loop turn instead.
   */
  #drainIfFull(): void {
    if (this.#items < itemsAtOnce || this.#isDraining) return
    this.#isDraining = true
    this.#clock.afterMicrotasks(() => {
      this.#isDraining = false
      // The time budget is used up. Leave `#items` at its limit, so that new deliveries also have to wait for the next
      // turn and cannot overtake the callbacks that are already waiting.
      if (this.#began !== undefined && this.#clock.now() - this.#began >= holdMsMax) return
      this.#items = 0
      this.#drain()
    })
  }

  /**
   * Counts one step of long-running work against the budget. Returns undefined if the step may run now, and otherwise a
   * promise to await before running the step.
   */
  yieldIfNeeded(): Promise<void> | undefined {
    if (this.mayNotify()) return undefined
    return new Promise((resolve) => {
      this.later(() => {
        this.#begin()
        this.#items += 1
        resolve()
      })
    })
  }

  get #hasTime(): boolean {
    if (this.#items >= itemsAtOnce) return false
    return this.#began === undefined || this.#clock.now() - this.#began < holdMsMax
  }

  #begin(): void {
    if (this.#began !== undefined) return
    this.#began = this.#clock.now()
    this.#clock.defer(() => {
      this.#began = undefined
      this.#items = 0
      this.#drain()
    })
  }

  #drain(): void {
    while (!this.#waiting.isEmpty && this.#hasTime) this.#waiting.shift()?.()
    if (!this.#waiting.isEmpty) this.#drainIfFull()
  }
}

const byClock = new WeakMap<Clock, TurnBudget>()

/** Returns the `TurnBudget` shared by all sessions that use this clock. */
export function turnBudgetOf(clock: Clock): TurnBudget {
  const known = byClock.get(clock)
  if (known !== undefined) return known
  const budget = new TurnBudget(clock)
  byClock.set(clock, budget)
  return budget
}

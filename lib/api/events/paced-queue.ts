/** A FIFO queue that spreads the delivery of many or slow items over several event-loop turns (turn-budget.ts). */

import { IdQueue } from '../../base/id-queue.ts'
import { callListener } from '../../system/call-listener.ts'
import type { TurnBudget } from './turn-budget.ts'

export class PacedQueue<T> {
  readonly #budget: TurnBudget
  readonly #take: (item: T) => boolean
  readonly #waiting = new IdQueue<T>()

  /**
   * `take` processes an item. It returns true when it has finished, or false to be called again with the same item. If
   * `take` throws, the item is dropped.
   */
  constructor(budget: TurnBudget, take: (item: T) => boolean) {
    this.#budget = budget
    this.#take = take
  }

  push(item: T): void {
    const isFirst = this.#waiting.isEmpty
    this.#waiting.push(item)
    if (isFirst) this.#drain()
  }

  readonly #drain = (): void => {
    let isLong = false
    for (let { first } = this.#waiting; first !== undefined; { first } = this.#waiting) {
      if (!(isLong ? this.#budget.mayNotify() : this.#budget.mayReply())) {
        this.#budget.later(this.#drain)
        return
      }
      isLong = false
      callListener((item) => {
        isLong = !this.#take(item)
      }, first)
      // Remove the item only after `take` has finished with it. The queue thus stays non-empty while `take` runs, so a
      // `push` from inside `take` does not start a nested drain.
      if (!isLong) this.#waiting.shift()
    }
  }
}

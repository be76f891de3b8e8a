/**
 * Splits long-running work across event-loop turns. All callers share a single time budget per turn, which also limits
 * the delivery of replies and events (turn-budget.ts).
 */
import type { Clock } from '../../ports/clock.ts'
import { turnBudgetOf } from './turn-budget.ts'

/**
 * Yields to the event loop if the current turn's time budget is used up. Returns a promise to await in that case, and
 * undefined if the caller may continue immediately.
 */
export function yieldIfNeeded(clock: Clock): Promise<void> | undefined {
  return turnBudgetOf(clock).yieldIfNeeded()
}

/**
 * Calls `perform` for each item, yielding to the event loop as needed. The first items are processed synchronously if
 * the budget allows.
 */
export async function inSlices<T>(clock: Clock, items: Iterable<T>, perform: (item: T) => unknown): Promise<void> {
  const budget = turnBudgetOf(clock)
  for (const item of items) {
    const time = budget.yieldIfNeeded()
    if (time !== undefined) await time
    perform(item)
  }
}

/** Closes the handles, yielding to the event loop as needed. Resolves when all handles are closed. */
export async function closeAll(clock: Clock, handles: Iterable<AsyncDisposable>): Promise<void> {
  const closing: PromiseLike<void>[] = []
  await inSlices(clock, handles, (handle) => {
    const closed = handle[Symbol.asyncDispose]()
    // Avoid an unhandled rejection. `Promise.all` below reports the error.
    closed.then(undefined, () => {})
    closing.push(closed)
  })
  await Promise.all(closing)
}

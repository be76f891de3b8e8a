/** The warnings about work that a budget for memory or disk space holds up. Each names the queue and the remedy. */
import { textOfError } from '../../api/events/emit.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { lastBudgetRejection } from '../../base/budget-error.ts'
import { every } from '../../system/coalesced-task.ts'
import { warnOnce } from './warn-once.ts'

const consumerCheckMs = 30_000

export function warnOfFullQueue(context: RecipeContext, queue: string, target: string, rejection: unknown): void {
  const description = `work of ${queue} waits for room in ${target}. If that queue does not drain, start workers for it, check that they need no lock of the waiting work, delete data or raise the limit`
  warnOnce('COORD_WARN_RETRYING', context, `room ${target}`, description, textOfError(rejection))
}

export function warnOfStoppedQueue(context: RecipeContext, queue: string, rejection: unknown): void {
  const description = `${queue} keeps rejecting new items, and nothing leaves it. Start workers for the queues that hold the data, delete data or raise the limit`
  warnOnce('COORD_WARN_RETRYING', context, `room ${queue}`, description, textOfError(rejection))
}

/**
 * Warns if a budget rejects a write while a queue item is held, and the item is then released or stays held. A consumer
 * has no callback that would identify its writes, so every write of the process counts. Call the result when the hold ends.
 */
export function watchConsumer(context: RecipeContext, queue: string): (hasFailed: boolean) => void {
  const before = lastBudgetRejection()
  const check = (): void => {
    const rejection = lastBudgetRejection()
    if (rejection === undefined || rejection === before) return
    const description = `a consumer of ${queue} has not finished its item, and the ensemble has no room for this process's writes. If the queue does not drain, remove some of its items, delete data or raise the limit`
    warnOnce('COORD_WARN_RETRYING', context, `budget ${queue}`, description, rejection.message)
  }
  const timer = every(context.clock, consumerCheckMs, check)
  return (hasFailed) => {
    timer.cancel()
    if (hasFailed) check()
  }
}

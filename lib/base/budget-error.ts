/** The error of a write that a budget for memory or disk space has rejected. Quotas share its code. */
import { CoordError, type CoordErrorDetails } from './errors.ts'

const brand = Symbol.for('embedded-coord.budgetError')
const causesMax = 8

/** The last sentence of the budgets' errors and warnings. */
export const usageHint = '`embedded-coord du` shows which subtrees take the space'

let lastRejection: { readonly message: string } | undefined

/** Returns the latest rejection in this process, which is a new object each time. */
export const lastBudgetRejection = (): { readonly message: string } | undefined => lastRejection

/** `budget` describes the limit and its member, as the leader has recorded them. */
export function budgetError(budget: string, details?: CoordErrorDetails): CoordError {
  const write = details?.path === undefined ? 'the write' : `the write to ${details.path}`
  const message = `${write} was rejected because the data has nearly or fully used ${budget}. Let workers drain the queues, delete data or dead letters, or raise that limit. ${usageHint}`
  lastRejection = { message }
  return Object.defineProperty(new CoordError('COORD_QUOTA_EXCEEDED', message, details), brand, { value: true })
}

/** Whether a thrown value is a budget error, has one as its cause, or aggregates only such errors. */
export function isBudgetError(error: unknown, depth = 0): boolean {
  if (typeof error !== 'object' || error === null || depth > causesMax) return false
  try {
    if (brand in error) return true
    const causes: unknown[] = error instanceof AggregateError ? error.errors : [(error as Error).cause]
    return causes.length > 0 && causes.every((cause) => isBudgetError(cause, depth + 1))
  } catch {
    // A getter of the application's error has thrown.
    return false
  }
}

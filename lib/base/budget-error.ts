/** The error of a write that the memory budget has rejected. Quotas share its code, but do not clear by themselves. */
import { CoordError, type CoordErrorDetails } from './errors.ts'

const brand = Symbol.for('embedded-coord.budgetError')
const causesMax = 8

export function budgetError(message: string, details?: CoordErrorDetails): CoordError {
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

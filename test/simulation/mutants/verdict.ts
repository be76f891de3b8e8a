/** Decides whether a failure kills a mutant. A crash or a timeout shows only that the mutant is broken, or slow. */
import { Violation } from '../core/invariants/invariant.ts'

/** The names of the errors that assertions and the library's invariants throw. */
const checkErrors: ReadonlySet<string> = new Set(['AssertionError', 'InvariantError'])

/** Whether a simulation failed in a check. `check` is the name of an invariant, or else of the error. */
export const isCheck = (check: string): boolean => checkErrors.has(check) || !check.endsWith('Error')

/** The error with which `ensemble.until` reports a lack of progress. Virtual time does not depend on the machine. */
const noProgress = /took more than \d+ virtual ms$/

/** Whether a test failed in a check. Wrappers, such as those of fast-check, carry the original error as their cause. */
export function isFailedCheck(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if (checkErrors.has(error.name) || error instanceof Violation || noProgress.test(error.message)) return true
  return isFailedCheck(error.cause)
}

/** The exit code of a test run that has killed its mutant. */
export const killedCode = 86

/** Decides whether a failure kills a mutant. A crash or a timeout shows only that the mutant is broken, or slow. */

/** The names of the errors that assertions and the library's invariants throw. */
const checkErrors: ReadonlySet<string> = new Set(['AssertionError', 'InvariantError'])

/** Whether a simulation failed in a check. `check` is the name of an invariant, or else of the error. */
export const isCheck = (check: string): boolean => checkErrors.has(check) || !check.endsWith('Error')

/** The names of errors that no check of a test throws. */
const crashes: ReadonlySet<string> = new Set(['SyntaxError', 'ReferenceError', 'TypeError', 'RangeError'])

/**
 * Whether a test failed in a check. A plain `Error` counts here, because `ensemble.until` reports a call that never
 * settles with one. Wrappers, such as those of fast-check, carry the original error as their cause.
 */
export function isFailedCheck(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if ((error as { readonly code?: unknown }).code === 'ERR_MOCHA_TIMEOUT' || crashes.has(error.name)) return false
  return error.name === 'AssertionError' || !(error.cause instanceof Error) || isFailedCheck(error.cause)
}

/** The exit code of a test run that has killed its mutant. */
export const killedCode = 86

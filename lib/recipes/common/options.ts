/** The option `signal` of a recipe's methods. */
import { checkOptions, namesOf } from '../../api/options/checks.ts'

/** Options accepted by every recipe method that waits. */
export interface HandleOptions {
  /** Cancels the call, which then rejects with an `AbortError` and cleans up its temporary nodes. */
  readonly signal?: AbortSignal | undefined
}

/** The option names of {@link HandleOptions}, for `checkOptions`. */
export const handleOptions: readonly string[] = namesOf<HandleOptions>({ signal: true })

/**
 * Validates an options object whose only allowed key is `signal`, and returns the signal. Throws a `TypeError` for
 * unknown options.
 */
export function signalOf(call: string, options: HandleOptions): AbortSignal | undefined {
  checkOptions(call, options, handleOptions)
  return options.signal
}

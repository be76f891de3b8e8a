/** Option handling for `close` and `leave`. */
import { checkOptions, isObject, isPlain, namesOf, textOf } from './checks.ts'

/** Options of `close` and `leave`. */
export interface CloseOptions {
  /** The maximum time that closing may take, in milliseconds, even if application callbacks never settle. */
  readonly timeoutMs?: number | undefined
}

const names = namesOf<CloseOptions>({ timeoutMs: true })

/**
 * Validates the options and calls `close`. If the options are invalid, it still closes and only then rejects, so that a
 * process that is shutting down always releases its locks. Arguments that are not plain objects, such as `'SIGTERM'`,
 * are ignored, because `close` is often passed directly as an event listener.
 */
export function closeWith(
  call: string,
  options: unknown,
  close: (timeoutMs: number | undefined) => Promise<void>,
): Promise<void> {
  if (!isObject(options) || !isPlain(options)) return close(undefined)
  const { timeoutMs } = options
  try {
    checkOptions(call, options, names)
    if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0))
      throw new TypeError(
        `the timeoutMs option of ${call} must be a non-negative number of milliseconds, not ${textOf(timeoutMs)}`,
      )
  } catch (misuse) {
    return close(undefined).then(() => Promise.reject(misuse))
  }
  return close(timeoutMs)
}

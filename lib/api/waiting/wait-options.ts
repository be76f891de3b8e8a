/** The options `timeoutMs` and `signal`, which the calls that can wait indefinitely share. */
import { CoordError } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import { withDeadline } from '../../system/bounded-waits.ts'
import { checkOptions, isObject, isPlain, namesOf, requireMs } from '../options/checks.ts'

/** Options of a call that waits through outages. */
export interface WaitOptions {
  /** Cancels the call, which then rejects with an `AbortError` and cleans up its temporary nodes. */
  readonly signal?: AbortSignal | undefined
  /** How long to wait before rejecting with `COORD_TIMEOUT`, in milliseconds. By default there is no timeout. */
  readonly timeoutMs?: number | undefined
}

/** The option names of {@link WaitOptions}, for `checkOptions`. */
export const waitOptions: readonly string[] = namesOf<WaitOptions>({ signal: true, timeoutMs: true })

/** Like `checkOptions`, for options that extend {@link WaitOptions}. */
export function checkWaitOptions(call: string, options: WaitOptions, known: readonly string[] = waitOptions): void {
  checkOptions(call, options, known)
  requireMs('timeoutMs', options.timeoutMs, 0)
}

interface Waiter {
  readonly clock: Clock
  readonly state?: string
  readonly requestTimeoutMs?: number
  readonly session?: { describeDelay(): string }
}

/** The calls with `timeoutMs: 0`, by their signal, and the functions that time them out. */
const immediate = new WeakMap<AbortSignal, () => void>()

export const isImmediate = (signal: AbortSignal | undefined): boolean => signal !== undefined && immediate.has(signal)

/** Must precede a wait for another process. It aborts the signal of a call with `timeoutMs: 0`. */
export const noteBlocked = (signal: AbortSignal | undefined): void => signal && immediate.get(signal)?.()

/**
 * Calls `run` with a signal that also aborts after `timeoutMs`, and then rejects with `COORD_TIMEOUT`. With 0, as for a
 * lock, a connected client still makes its requests, until `noteBlocked`. `call` is the method's name, or creates the
 * error.
 */
export function waitWithin<T>(
  waiter: Waiter,
  call: string | (() => CoordError),
  { timeoutMs, signal }: WaitOptions,
  run: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (timeoutMs === undefined) return run(signal)
  const late = (): CoordError => {
    if (typeof call !== 'string') return call()
    const reason = waiter.state === 'connected' ? undefined : waiter.session?.describeDelay()
    return new CoordError('COORD_TIMEOUT', `${call}() timed out after ${timeoutMs} ms${reason ? `: ${reason}` : ''}`)
  }
  const limitMs = timeoutMs === 0 && waiter.state === 'connected' ? (waiter.requestTimeoutMs ?? 0) : timeoutMs
  return withDeadline({ clock: waiter.clock, timeoutMs: limitMs, signal, late }, (cut, expire) => {
    if (timeoutMs === 0) immediate.set(cut, expire)
    return run(cut)
  })
}

/**
 * Whether a method without options has received some. Other arguments are harmless, such as the name of a signal if the
 * method is its listener.
 */
export const hasOptions = ([first]: readonly unknown[]): boolean =>
  isObject(first) && isPlain(first) && Object.keys(first).length > 0

export function noOptionsError(call: string, advice = 'remove the argument'): TypeError {
  return new TypeError(`${call}() takes no options: ${advice}`)
}

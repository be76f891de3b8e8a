/** Reports the reason for a long wait to an application listener or as a process warning. */

import type { Clock, Timer } from '../../ports/clock.ts'
import type { SessionState } from '../../ports/session-link.ts'
import { emitWarning } from '../../system/warnings.ts'
import { asListener } from '../events/emit.ts'

/**
 * The delay before the first report. It is short, so that a developer who is watching the logs at startup sees the
 * reason quickly.
 */
const firstPollMs = 3_000
/** How often to check why a member or client is still waiting to connect. */
export const pollIntervalMs = 5_000
/** The backoff factor for warnings: the next warning is logged when the total wait has grown by this factor. */
const warningFactor = 3

/**
 * Receives the reason why a member or client is still waiting to connect. Called on every poll, even if the reason is
 * unchanged.
 */
export type WaitListener = (reason: string, waitedMs: number) => void

/** Polls `describe` and passes each result to `notify`. Returns a function that stops polling. */
export function reportWaiting(
  clock: Clock,
  describe: () => string,
  notify: WaitListener,
  firstMs: number = firstPollMs,
): () => void {
  const beganAt = clock.now()
  const poll = (): void => {
    timer = clock.setTimer(pollIntervalMs, poll)
    notify(describe(), clock.now() - beganAt)
  }
  let timer: Timer = clock.setTimer(firstMs, poll)
  return () => timer.cancel()
}

/**
 * The wording of an outage warning such as "this client has had no member for 5 s". `whom` is the affected party
 * ("client"), and `by` is what it cannot reach ("member").
 */
interface Service {
  readonly by: 'quorum' | 'member'
  readonly whom: 'process' | 'client'
}

interface Served {
  readonly clock: Clock
  /** Receives the reason for an outage. Without a listener, outages are logged as process warnings. */
  readonly listener?: ((reason: string) => void) | undefined
  readonly onState: (listener: (next: SessionState) => void) => unknown
  /** Whether the outage has another cause than the missing service. The warning then names only the session. */
  readonly hasOtherCause?: (() => boolean) | undefined
}

/**
 * Starts reporting prolonged outages, and should be called after the client has first connected. If the application has
 * supplied a listener, the listener is called whenever the reason for an outage changes. Without a listener, one
 * warning is logged during the outage and another on recovery.
 */
export function reportOutages(
  { clock, listener, onState, hasOtherCause }: Served,
  { by, whom }: Service,
  describe: () => string,
): void {
  const begin = (): ((next: SessionState) => void) => {
    const beganAt = clock.now()
    const seconds = (): string => `${Math.round((clock.now() - beganAt) / 1000)} s`
    let isLogged = false
    const log: WaitListener = (reason) => {
      const missing = hasOtherCause?.() === true ? 'usable session' : by
      if (!isLogged)
        emitWarning(
          'COORD_WARN_NO_QUORUM',
          `this ${whom} has had no ${missing} for ${seconds()}, so its calls are failing: ${reason}`,
        )
      isLogged = true
    }
    const stop = reportWaiting(
      clock,
      describe,
      listener === undefined ? log : waitListenerOf(listener, ''),
      pollIntervalMs,
    )
    return (next) => {
      stop()
      if (isLogged && next === 'connected')
        emitWarning('COORD_WARN_QUORUM_RESTORED', `a ${by} serves this ${whom} again, after ${seconds()}`)
    }
  }
  let end: ReturnType<typeof begin> | undefined
  onState((next) => {
    if (next === 'suspended' || next === 'lost') end ??= begin()
    else {
      end?.(next)
      end = undefined
    }
  })
}

/**
 * Returns a wait listener that calls the application's listener whenever the reason changes. Without an application
 * listener, it emits process warnings at increasing intervals.
 */
export function waitListenerOf(listener: ((reason: string) => void) | undefined, waiting: string): WaitListener {
  const shielded = asListener(listener)
  if (shielded !== undefined) {
    let reportedReason: string | undefined
    return (reason) => {
      if (reason !== reportedReason) shielded(reason)
      reportedReason = reason
    }
  }
  let nextMs = 0
  return (reason, waitedMs) => {
    if (waitedMs < nextMs) return
    nextMs = waitedMs * warningFactor
    emitWarning('COORD_WARN_STILL_WAITING', `${waiting} for ${Math.round(waitedMs / 1000)} s: ${reason}`)
  }
}

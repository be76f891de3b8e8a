/**
 * Bounds how long `close()` and `release()` wait without a quorum. Only the caller's wait ends. The cleanup continues,
 * in its order, because a node that a surviving session kept would block other processes for as long as this one lives.
 */
import type { Clock, Timer } from '../../ports/clock.ts'

/** The session that a cleanup needs. */
export interface CleanupSession {
  /** When the session's current outage began, or undefined while it is connected. */
  readonly disconnectedAt: number | undefined
  /** Missing if the session comes from another copy of the package, of release 0.6.0 or earlier. */
  onState?(listener: () => void): () => void
}

export interface CleanupHooks {
  /** Whether an application callback still runs. The wait outlasts it, or the caller could end the session beneath it. */
  readonly isBusy?: () => boolean
  /** Called if the wait ends before the cleanup. */
  readonly onGiveUp?: () => void
}

const busyPollMs = 100

/**
 * Settles like `cleanup`, but resolves once the session is disconnected and `requestTimeoutMs` has passed. The time
 * counts from the start of the outage if that is earlier than the call, so the waits of one shutdown do not add up.
 */
export function untilCleanedUp(
  { clock, requestTimeoutMs }: { readonly clock: Clock; readonly requestTimeoutMs: number },
  session: CleanupSession,
  cleanup: Promise<void>,
  { isBusy, onGiveUp }: CleanupHooks = {},
): Promise<void> {
  const calledAt = clock.now()
  return new Promise((resolve, reject) => {
    let timer: Timer | undefined
    const stop = (): void => {
      timer?.cancel()
      unsubscribe?.()
    }
    const giveUp = (): void => {
      if (isBusy?.() === true) {
        timer = clock.setTimer(busyPollMs, giveUp)
        return
      }
      stop()
      onGiveUp?.()
      resolve()
    }
    const schedule = (): void => {
      timer?.cancel()
      const { disconnectedAt } = session
      if (disconnectedAt === undefined) return
      const dueAt = Math.min(calledAt, disconnectedAt) + requestTimeoutMs
      timer = clock.setTimer(Math.max(0, dueAt - clock.now()), giveUp)
    }
    const unsubscribe = session.onState?.(schedule)
    schedule()
    cleanup.then(stop, stop)
    cleanup.then(resolve, reject)
  })
}

/**
 * Lets a job, a task or a schedule run await the `close()` of its own worker, schedule or client. Closing waits for that
 * run, so the run's call resolves early instead. Closing itself is unchanged, and all other callers wait for its end.
 *
 * The call does not resolve at once. A run may not be awaiting it, as in `void worker.close().then(exit)`, and we cannot
 * tell. Such a run must get the time that `close()` promises to running work: the worker's grace period, or the
 * client's timeout.
 */
import type { Clock } from '../../ports/clock.ts'
import { currentScope, inScope, type ScopedRun } from '../work-scope.ts'

/** How long a call waits for its own run if closing has no grace period. */
const ownRunWaitMs = 10_000
const pollMs = 20

/** A handle that lists the work for which its `close()` waits. */
export interface HasRunningWork {
  /** A job or task is represented by its run, and other work by the handle that it holds. */
  runningWork(): Iterable<object>
}

export interface ClosingHandle extends HasRunningWork {
  readonly clock: Clock
  /** Whether the running work is within a period of limited length in which it may finish, or has used it up. */
  grace(): 'none' | 'running' | 'over'
  /** Whether the caller must stop waiting for other work, which may in turn be waiting for the caller. */
  isOverdue?(): boolean
}

/** For each run that has closed its own handle, resolves with the time at which it stopped waiting. */
const closers = new WeakMap<object, Promise<number>>()

export const resumptionOf = (run: object): Promise<number> | undefined => closers.get(run)

const workOf = (run: ScopedRun): object => run.term ?? run

/** Calls `close`, and settles like it unless the caller is part of the handle's running work. */
export function closeFromAnywhere(handle: ClosingHandle, close: () => Promise<void>): Promise<void> {
  const scope = currentScope()
  const run = scope?.isCrashHandler ? undefined : scope?.run
  if (run === undefined || run.hasReturned || ![...handle.runningWork()].includes(workOf(run))) return close()
  const { clock } = handle
  const calledAt = clock.now()
  let resume = (): void => {}
  const resumed = new Promise<number>((resolve) => {
    resume = () => resolve(clock.now())
  })
  closers.set(workOf(run), resumed)
  // The handles that are closed in turn must not take the run for their caller.
  const closed = inScope({ isActive: false }, close)
  const mayResume = (): boolean => {
    if (handle.isOverdue?.() === true) return true
    const grace = handle.grace()
    if (grace === 'running' || (grace === 'none' && clock.now() - calledAt < ownRunWaitMs)) return false
    return [...handle.runningWork()].every((work) => closers.has(work))
  }
  return new Promise((resolve, reject) => {
    const poll = (): void => {
      if (!run.hasReturned && !mayResume()) {
        timer = clock.setTimer(pollMs, poll)
        return
      }
      resume()
      if (!run.hasReturned) resolve()
    }
    let timer = clock.setTimer(pollMs, poll)
    closed.then(resolve, reject).finally(() => {
      timer.cancel()
      resume()
    })
  })
}

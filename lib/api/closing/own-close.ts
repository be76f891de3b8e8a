/**
 * Lets a job, a task or a schedule run await the `close()` of its own worker, schedule or client. Closing waits for that
 * run, so the run's call resolves early instead. Closing itself is unchanged, and all other callers wait for its end.
 *
 * The call does not resolve at once. A run may not be awaiting it, as in `void worker.close().then(exit)`, and we cannot
 * tell. Such a run must get the time that `close()` promises to running work: the worker's grace period, or the
 * client's timeout. The caller may then exit instead of returning, so the handle first makes an exit harmless.
 */

import type { Clock } from '../../ports/clock.ts'
import { abortNow } from '../../system/aborts.ts'
import { currentScope, inScope, type ScopedRun } from '../work-scope.ts'

/** How long a call waits for its own run if closing has no grace period. */
export const ownRunWaitMs = 10_000
/**
 * The longest that a run's own `close()` waits for the writes that keep an exit from counting as a failed attempt.
 * Slower writes may still commit afterwards.
 */
export const handBackMsMax = 500

/** A handle that lists the work for which its `close()` waits. */
export interface HasRunningWork {
  /** A job or task is represented by its run, and other work by the handle that it holds. */
  runningWork(): Iterable<object>
}

/** Resolves when `run` must be resumed. `closed` aborts when closing is complete. Never rejects. */
export type Resumption = (run: ScopedRun, closed: AbortSignal) => Promise<void>

/** For each run that has closed its own handle, resolves with the time at which it stopped waiting. */
const closers = new WeakMap<object, Promise<number>>()

export const resumptionOf = (run: object): Promise<number> | undefined => closers.get(run)

const workOf = (run: ScopedRun): object => run.term ?? run

/** Calls `close`, and settles like it unless the caller is part of the handle's running work. */
export function closeFromAnywhere(
  handle: HasRunningWork,
  clock: Clock,
  close: () => Promise<void>,
  untilResumption: Resumption,
): Promise<void> {
  const scope = currentScope()
  if (scope?.isCrashHandler && scope.run !== undefined) scope.run.hasCrashed = true
  const run = scope?.isCrashHandler ? undefined : scope?.run
  if (run === undefined || run.hasReturned || ![...handle.runningWork()].includes(workOf(run))) return close()
  let resume = (): void => {}
  const resumed = new Promise<number>((resolve) => {
    resume = () => resolve(clock.now())
  })
  closers.set(workOf(run), resumed)
  const complete = new AbortController()
  // The handles that are closed in turn must not take the run for their caller.
  const closed = inScope({ isActive: false }, close).finally(() => abortNow(complete))
  const early = untilResumption(run, complete.signal).then(() =>
    run.hasReturned || complete.signal.aborted ? closed : undefined,
  )
  return Promise.race([closed, early]).finally(resume)
}

/** Records that an exit of this process is no failure of the handle's jobs and tasks. */
export const excuseRuns = (handle: HasRunningWork): Promise<unknown> =>
  Promise.all(Array.from(handle.runningWork(), async (work) => (work as Partial<ScopedRun>).excuse?.()))

/** This process's ownership of one partition of a kind of entity. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { inTraceContext } from '../../api/trace-context.ts'
import type { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import { isConflict, isTransient } from '../common/failures.ts'
import { backOff } from '../common/waiting.ts'
import { Master } from '../workers/master.ts'
import { TaskPlanner } from '../workers/task-planner.ts'
import { TaskRun, type TaskSettings } from '../workers/task-run.ts'
import { type Work, Worker } from '../workers/worker.ts'
import { type Assignment, mirrorOf, type TaskContent, type WorkersPaths } from '../workers/workers-tree.ts'

/** Serves a partition's keys. It must not settle before the run's signal has aborted, and must not reject. */
type Serve = (run: PartitionRun) => Promise<void>

export class PartitionRun extends TaskRun {
  readonly #settings: TaskSettings<unknown>
  readonly #record: Uint8Array | undefined

  constructor(settings: TaskSettings<unknown>, session: RecipeSession, path: string, assignment: Assignment) {
    super(settings, session, path, assignment)
    this.#settings = settings
    this.#record = assignment.line
    this.isLongRunning = true
  }

  /**
   * Unlike other tasks, this one never records that it follows a crash, so it never waits after repeated crashes. Taking
   * a partition runs no code of the application, and the wait would block all of its keys.
   */
  override async perform(found: TaskContent | undefined, isClosing: () => boolean): Promise<unknown> {
    if (found === undefined || !this.held || isClosing()) return this.stop()
    return inTraceContext(() => this.#settings.fn(undefined, this))
  }

  /**
   * Tells the other processes to send their calls here. If they did so as soon as they saw the assignment, this process
   * might still reject a call, and no further change would wake its caller. The record keeps its size, so that a quota
   * permits the write. Never rejects.
   */
  async announce(warning: DeduplicatedWarning): Promise<void> {
    const { absolute: path, token } = this
    const rewrite = { type: 'setData', path, data: this.#record, version: 0 } as const
    for (let failures = 1; this.held; failures += 1) {
      try {
        await this.session.multi([rewrite], { ifHeld: { path, token } })
        return warning.reset()
      } catch (error) {
        // The master has revoked the assignment, or an earlier attempt has succeeded.
        if (isConflict(error)) return
        if (!isTransient(error)) warning.warn(error)
        await backOff(this.#settings.context, failures, this.signal)
      }
    }
  }
}

/** Resolves with a registered worker that takes its share of the partitions. */
export function startOwner(
  context: RecipeContext,
  paths: WorkersPaths,
  name: string,
  serve: Serve,
  signal: AbortSignal | undefined,
): Promise<Worker> {
  const unlimited = Number.POSITIVE_INFINITY
  const fn = (_: unknown, run: TaskRun): Promise<void> => serve(run as PartitionRun)
  const settings = { context, paths, fn, name, attempts: unlimited, isSticky: false, timeoutMs: undefined }
  const work: Work = {
    paths,
    kind: 'partition',
    label: paths.root,
    begin: (session, path, assignment) => new PartitionRun(settings, session, path, assignment),
  }
  const master = new Master(context, {
    paths,
    planner: () => new TaskPlanner(paths, 'balanced', unlimited),
    mirror: (onChange) => mirrorOf(context, paths, false, onChange),
  })
  return new Worker(context, work, { name, capacity: unlimited }).start(master, signal)
}

/**
 * Decides how long a partition counts as load of the worker that has failed it, during its backoffs and after its last
 * attempt. It counts until that worker has kept another partition running for a while, which shows that the failed one
 * was at fault.
 */
import type { Assignment, WorkersState } from './workers-tree.ts'

/**
 * How long the other partition must run. A broken worker may fail slowly, so the duration of the failed attempt is added
 * to `min`. A partition that has failed before needs `max`.
 */
const proofMs = { min: 30_000, max: 300_000 } as const

/** Whether an attempt has lasted longer than a broken worker needs to fail. */
export const isLongRun = (ranMs: number): boolean => ranMs >= proofMs.max

interface Suspect {
  /** The tasks that count against the worker, in the order in which this master first saw them fail there. */
  readonly tasks: Map<string, { readonly at: number; readonly ranMs: number }>
  hasRunLong?: boolean
  /** The run that may clear the worker, and the time since which it has been observed. */
  run?: { readonly token: bigint; readonly since: number }
}

export class FailedPartitions {
  /** When `takeCleared` is due even if nothing changes, on the monotonic clock. */
  nextAt: number | undefined
  readonly #state: WorkersState
  readonly #suspects = new Map<string, Suspect>()
  /** The worker on which each task keeps failing, even if the task no longer counts against it. */
  readonly #workers = new Map<string, string>()

  constructor(state: WorkersState) {
    this.#state = state
  }

  /** Notes that a task's latest attempt has failed after `ranMs`. Returns the worker if the task counts against it. */
  track(task: string, worker: string, ranMs: number, now: number): string | undefined {
    // A failure after a long run is a new one, which an earlier proof does not excuse.
    if (this.#workers.get(task) !== worker || isLongRun(ranMs)) {
      this.forget(task)
      this.#workers.set(task, worker)
      const suspect: Suspect = this.#suspects.get(worker) ?? { tasks: new Map() }
      this.#suspects.set(worker, suspect)
      suspect.tasks.set(task, { at: now, ranMs })
      suspect.hasRunLong ||= isLongRun(ranMs)
    }
    return this.#suspects.get(worker)?.tasks.has(task) === true ? worker : undefined
  }

  /** Whether the worker had run one of its failed partitions for a long time, unlike a broken canary. */
  hasRunLong(worker: string): boolean {
    return this.#suspects.get(worker)?.hasRunLong === true
  }

  forget(task: string): void {
    this.#suspects.get(this.#workers.get(task) ?? '')?.tasks.delete(task)
    this.#workers.delete(task)
  }

  /** Returns the tasks that have stopped counting against their workers since the last call. */
  takeCleared(now: number): readonly string[] {
    const cleared: string[] = []
    this.nextAt = undefined
    for (const [worker, suspect] of this.#suspects) {
      if (suspect.tasks.size === 0 || !this.#state.workers.has(worker)) this.#suspects.delete(worker)
      const run = this.#steadiestRunOf(worker)
      if (run === undefined) continue
      if (run.token !== suspect.run?.token) suspect.run = { token: run.token, since: now }
      for (const [task, { at, ranMs }] of suspect.tasks) {
        const ms = run.failures > 0 ? proofMs.max : Math.min(proofMs.min + ranMs, proofMs.max)
        const dueAt = Math.max(at, suspect.run.since) + ms
        if (dueAt > now) {
          this.nextAt = Math.min(dueAt, this.nextAt ?? dueAt)
          break
        }
        suspect.tasks.delete(task)
        cleared.push(task)
      }
    }
    return cleared
  }

  /** The worker's first running partition, preferably one that has never failed. */
  #steadiestRunOf(worker: string): Assignment | undefined {
    let first: Assignment | undefined
    for (const task of this.#state.inboxes.of(worker)) {
      const run = this.#state.assignments.get(task)?.get(worker)
      if (run === undefined || run.free || run.revoked || !this.#state.isOfPartition(task)) continue
      if (run.failures === 0) return run
      first ??= run
    }
    return first
  }
}

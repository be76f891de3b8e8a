/**
 * Decides how long a partition that has failed permanently counts as load of the worker of its last attempt. It counts
 * until that worker has kept another partition running for a while, which shows that the failed one was at fault.
 */
import type { Assignment, Failure, WorkersState } from './workers-tree.ts'

/**
 * How long the other partition must run. A broken worker may fail slowly, so the duration of the failed attempt is added
 * to `min`. A partition that has failed before needs `max`.
 */
const proofMs = { min: 30_000, max: 300_000 } as const

interface Suspect {
  /** The failures that count against the worker, each with the time at which this master first saw it. */
  readonly failures: Map<Failure, { readonly task: string; readonly at: number }>
  /** The run that may clear the worker, and the time since which it has been observed. */
  run?: { readonly token: bigint; readonly since: number }
}

export class FailedPartitions {
  /** When `takeCleared` is due even if nothing changes, on the monotonic clock. */
  nextAt: number | undefined
  readonly #state: WorkersState
  readonly #suspects = new Map<string, Suspect>()
  readonly #cleared = new WeakSet<Failure>()

  constructor(state: WorkersState) {
    this.#state = state
  }

  /** Starts to track a task's permanent failure, if it has one. Returns the worker against which it counts. */
  track(task: string, now: number): string | undefined {
    const failure = this.#state.failed.get(task)
    if (failure?.worker === undefined || this.#cleared.has(failure)) return undefined
    const suspect: Suspect = this.#suspects.get(failure.worker) ?? { failures: new Map() }
    this.#suspects.set(failure.worker, suspect)
    if (!suspect.failures.has(failure)) suspect.failures.set(failure, { task, at: now })
    return failure.worker
  }

  /** Returns the tasks that have stopped counting against their workers since the last call. */
  takeCleared(now: number): readonly string[] {
    const cleared: string[] = []
    this.nextAt = undefined
    for (const [worker, suspect] of this.#suspects) {
      const run = this.#steadiestRunOf(worker)
      if (run !== undefined && run.token !== suspect.run?.token) suspect.run = { token: run.token, since: now }
      for (const [failure, { task, at }] of suspect.failures) {
        if (this.#state.failed.get(task) !== failure) suspect.failures.delete(failure)
        else if (run !== undefined) {
          const ms = run.failures > 0 ? proofMs.max : Math.min(proofMs.min + (failure.ranMs ?? 0), proofMs.max)
          const dueAt = Math.max(at, suspect.run?.since ?? now) + ms
          if (dueAt > now) this.nextAt = Math.min(dueAt, this.nextAt ?? dueAt)
          else {
            suspect.failures.delete(failure)
            this.#cleared.add(failure)
            cleared.push(task)
          }
        }
      }
      if (suspect.failures.size === 0 || !this.#state.workers.has(worker)) this.#suspects.delete(worker)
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

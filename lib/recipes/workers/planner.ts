/**
 * The base class of the planners, which compute the master's writes for tasks and jobs. Planning is incremental, so its
 * cost does not grow with the number of tasks: each change causes the affected task or worker to be replanned, and then
 * unassigned tasks are assigned. The planner has no clock and no session. The master requests planned writes, commits
 * them, and reports the writes that were rejected.
 */
import type { MultiOperation } from '../../api/options/call-options.ts'
import { DeadlineQueue } from '../../base/deadline-queue.ts'
import type { MirrorChange } from '../common/mirror.ts'
import { below } from '../common/paths.ts'
import type { AssignmentTable } from './assignment.ts'
import { Inboxes } from './inboxes.ts'
import type { PlannedWrite, Times, WritePlanner } from './master.ts'
import type { Assignment, RegisteredWorker } from './workers-tree.ts'

/**
 * The maximum number of tasks planned per call to `next`. Most tasks need no write, so the limit on operations alone
 * would not bound the CPU time.
 */
const plannedAtOnce = 500

export type Operation = MultiOperation<Uint8Array>

/** Adds a planned write to the transaction. Returns whether there is room for more. */
export type AddPlannedWrite = (subject: string | undefined, operations: readonly Operation[]) => boolean

/** The time (on the leader's wall clock) and zxid of the write from which a retry backoff is measured. */
type Since = Pick<Assignment, 'changedAt' | 'changedBy'>

interface KnownWorkers {
  readonly workers: Map<string, RegisteredWorker>
  readonly inboxes: Inboxes<string>
}

export abstract class Planner implements WritePlanner {
  /** The tasks and workers that have changed and must be replanned. */
  protected readonly changedTasks = new Set<string>()
  protected readonly changedWorkers = new Set<string>()
  protected readonly known: KnownWorkers
  protected readonly table: AssignmentTable
  /** Callbacks to run once a planned operation has been committed. */
  protected readonly afterCommit: WeakMap<Operation, () => void> = new WeakMap()
  readonly #inbox: string
  /** When to replan a task or worker even if it does not change. */
  readonly #deadlines = new DeadlineQueue()
  /**
   * Caches when each task's retry backoff ends (`at`). `since` is the cache validation key, which consists of the
   * backoff duration and the zxid of the task's failure. If the key changes, `at` is recomputed.
   */
  readonly #backoffs = new Map<string, { readonly since: string; readonly at: number }>()

  /** @param inbox The parent path of the per-worker inbox nodes, which hold the assignments. */
  constructor(
    inbox: string,
    table: AssignmentTable,
    known: KnownWorkers = { workers: new Map(), inboxes: new Inboxes() },
  ) {
    this.#inbox = inbox
    this.table = table
    this.known = known
  }

  abstract take(changes: readonly MirrorChange[]): void

  /**
   * Updates a task in the assignment table, and returns the operations that bring the task's nodes up to date. New
   * assignments are not included, because `assign` creates them.
   */
  protected abstract planTask(task: string, times: Times): readonly Operation[]

  /** Assigns unassigned tasks to workers. `room` is roughly how many more operations fit into the transaction. */
  protected abstract assign(room: number, add: AddPlannedWrite, times: Times): void

  /** Whether any task or worker is waiting to be replanned. */
  get hasMore(): boolean {
    return this.changedTasks.size > 0 || this.changedWorkers.size > 0
  }

  /** The time until the next deadline, in milliseconds. */
  nextMs(now: number): number | undefined {
    const { nextAt } = this.#deadlines
    return nextAt === undefined ? undefined : Math.max(0, nextAt - now)
  }

  /**
   * Returns the next batch of planned writes, with about `operationsMax` operations in total. An empty batch while
   * `hasMore` is false means that no task currently needs to be assigned or moved.
   */
  next(operationsMax: number, times: Times): readonly PlannedWrite[] {
    for (let due = this.#deadlines.take(times.now); due !== undefined; due = this.#deadlines.take(times.now)) {
      if (due.startsWith('/')) this.changedWorkers.add(due.slice(1))
      else this.changedTasks.add(due)
    }
    const writes: PlannedWrite[] = []
    let room = operationsMax
    const add: AddPlannedWrite = (subject, operations) => {
      const onCommitted = operations.map((operation) => this.afterCommit.get(operation)).find(Boolean)
      if (operations.length > 0) writes.push({ subject, operations, ...(onCommitted && { onCommitted }) })
      for (const operation of operations) room -= weightOfWrite(operation)
      return room > 0
    }
    for (const worker of this.changedWorkers) {
      this.changedWorkers.delete(worker)
      if (!add(`/${worker}`, this.#planWorker(worker))) return writes
    }
    let planned = 0
    for (const task of this.changedTasks) {
      // Limit the number of tasks that one call replans. Unassigned tasks are not assigned until a later call has
      // worked off the remaining changed tasks.
      if (planned === plannedAtOnce) return writes
      this.changedTasks.delete(task)
      planned += 1
      if (!add(task, this.planTask(task, times))) return writes
    }
    this.assign(room, add, times)
    return writes
  }

  /** Schedules the tasks and workers of failed writes to be replanned at time `at`. */
  retryAt(writes: readonly PlannedWrite[], at: number): void {
    for (const { subject } of writes) if (subject !== undefined) this.#deadlines.schedule(subject, at)
  }

  #planWorker(id: string): readonly Operation[] {
    const record = this.known.workers.get(id)
    if (record !== undefined) {
      this.table.setWorker({ id, ...record })
      return []
    }
    this.table.removeWorker(id)
    return this.known.inboxes.isEmpty(id) ? [{ type: 'delete', path: below(this.#inbox, id) }] : []
  }

  /**
   * Whether a task's retry backoff has elapsed. If not, schedules the task to be planned again when the backoff ends.
   *
   * The backoff is measured from the write that recorded the failure, so it survives a master failover. It restarts
   * only if clock skew puts that write in the future.
   */
  protected isDue(task: string, backoffMs: number, from: Since, times: Times): boolean {
    const since = `${backoffMs} ${from.changedBy}`
    const known = this.#backoffs.get(task)
    const at = known?.since === since ? known.at : dueAt(backoffMs, from, times)
    if (at <= times.now) return true
    this.#backoffs.set(task, { since, at })
    this.#deadlines.schedule(task, at)
    return false
  }

  protected assignmentPath(worker: string, task: string): string {
    return below(below(this.#inbox, worker), task)
  }

  /** Discards the backoff and deadline of a task that no longer exists. */
  protected forget(task: string): void {
    this.#backoffs.delete(task)
    this.#deadlines.cancel(task)
  }
}

/**
 * Returns how much an operation counts towards a transaction's operation limit. Transactions also have a size limit, so
 * an operation with large data counts as several.
 */
function weightOfWrite(operation: Operation): number {
  const bytes = 'data' in operation ? (operation.data?.length ?? 0) : 0
  return 1 + Math.floor(bytes / 4096)
}

/**
 * Returns when a failed task's retry backoff ends, on the monotonic clock. The backoff normally starts now, so call
 * this function as soon as the master sees the failure. If the failure predates this master's election, the wall clock
 * time that has already elapsed is subtracted from the backoff.
 */
function dueAt(backoffMs: number, { changedAt, changedBy }: Since, { now, wall, begun }: Times): number {
  const passedMs = changedBy > begun ? 0 : Math.max(0, wall - changedAt)
  return now + Math.max(0, backoffMs - passedMs)
}

/**
 * A worker and its tasks, as the assignment table sees them. Its *occupied* slots limit what it can be given, and its
 * *share* is what the policies balance.
 *
 * A worker that fails its partitions would look idle, and attract those of the healthy workers. A failing partition is
 * therefore *parked* on the worker on which it began to fail. It counts only towards that worker's share, wherever it
 * runs, so failures cause no rebalancing. One that fails everywhere counts towards no share.
 */

export interface AssignableTask {
  readonly id: string
  /**
   * The task's fairness group. Groups take turns in round-robin order. Within a group, tasks are assigned by ascending
   * `priority`, `order` and `id`.
   */
  readonly group?: string | undefined
  readonly priority?: number | undefined
  readonly order?: bigint | undefined
  /** If set, the task is never moved away from a live worker, because moving it would repeat work. */
  readonly stays?: boolean | undefined
  /** The id of the worker that currently has the task. */
  readonly worker?: string | undefined
  /** The name of the worker that last had the task. */
  readonly lastName?: string | undefined
  /** The ids of the workers that have failed the task, oldest first. The policy `'sticky'` ignores them. */
  readonly avoided?: readonly string[] | undefined
  /** Whether the task is a partition that is parked on another worker, or that waits for its retry. */
  readonly isParked?: boolean | undefined
  /** Whether the task is being revoked. It occupies its worker, and is not reassigned, until the worker releases it. */
  readonly isLeaving?: boolean | undefined
}

export interface AssignableWorker {
  readonly id: string
  /** The worker's name, which is stable across restarts. */
  readonly name: string
  /** The maximum number of concurrent tasks. May be infinite. */
  readonly capacity: number
  /** Whether the worker is draining: it gets no new tasks, and its movable tasks go to other workers. */
  readonly isDraining?: boolean | undefined
}

export const isMovable = ({ isLeaving, stays }: AssignableTask): boolean => isLeaving !== true && stays !== true

export class WorkerLoad {
  worker: AssignableWorker
  /** The tasks that occupy its slots, in assignment order. */
  readonly tasks: Map<string, AssignableTask> = new Map()
  /** The ids of the tasks that are parked on it. */
  readonly parked: Set<string> = new Set()
  /** The number of its tasks that are neither being revoked nor parked. */
  #own = 0
  /** The number of those tasks that may be moved to another worker. */
  #movable = 0

  constructor(worker: AssignableWorker) {
    this.worker = worker
  }

  get share(): number {
    return this.#own + this.parked.size
  }

  get hasRoom(): boolean {
    return this.worker.isDraining !== true && this.tasks.size < this.worker.capacity
  }

  /** Whether its share includes a task that it runs, and that may be moved. */
  get hasMovable(): boolean {
    return this.#movable > 0
  }

  add(task: AssignableTask): void {
    this.tasks.set(task.id, task)
    this.#count(task, 1)
  }

  delete(task: AssignableTask): void {
    this.tasks.delete(task.id)
    this.#count(task, -1)
  }

  #count({ stays, isParked, isLeaving }: AssignableTask, change: 1 | -1): void {
    if (isParked === true || isLeaving === true) return
    this.#own += change
    if (stays !== true) this.#movable += change
  }
}

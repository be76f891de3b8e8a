/**
 * Computes job assignments for the master (job-master.ts). A job is started only if it has no assignment.
 * When a worker dies, the master records a failure and deletes the assignment instead of moving it to another worker.
 */
import { warnOf } from '../../../lib/api/events/emit.ts'
import { encodeAssignment } from '../../../lib/core/jobs/records/assignment-record.ts'
import {
  avoidedWith,
  backoffAfterCrash,
  backoffAfterRepeatedCrash,
  countCrash,
  describeCrash,
} from '../../../lib/core/jobs/records/run-record.ts'
import { fromJson, toJson } from '../../../lib/recipes/common/json.ts'
import type { MirrorChange, MirrorNode } from '../../../lib/recipes/common/mirror.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import {
  backoffAfter,
  errorsWith,
  type JobItem,
  type JobsPaths,
  jobItemOf,
  type RunRecord,
  runRecordOf,
  type StoredRun,
} from '../../../lib/recipes/jobs/jobs-tree.ts'
import { AssignmentTable, type RunningLimits } from '../../../lib/recipes/workers/assignment.ts'
import type { Times } from '../../../lib/recipes/workers/master.ts'
import { type AddPlannedWrite, type Operation, Planner } from '../../../lib/recipes/workers/planner.ts'
import { type Assignment, assignmentOf, workerOf } from '../../../lib/recipes/workers/workers-tree.ts'

interface WorkerAssignment extends Assignment {
  readonly worker: string
  readonly group: string
  readonly data: Uint8Array | undefined
}

/** The nodes that exist for one job id. */
interface Job {
  item?: JobItem | undefined
  run?: StoredRun | undefined
  /**
   * The job's assignments to workers. Normally there is at most one. There can be several if the job was cancelled and
   * resubmitted, and was assigned again before its previous assignment appeared in the master's cache.
   */
  assignments: readonly WorkerAssignment[]
}

export class JobPlanner extends Planner {
  readonly #paths: JobsPaths
  readonly #jobs = new Map<string, Job>()
  #isPaused = false
  #hasWarnedOfOrder = false
  /** The version of the `inbox` node, which changes each time the queue is paused. */
  #inboxVersion = 0

  constructor(paths: JobsPaths, limits: RunningLimits) {
    super(paths.inbox, new AssignmentTable('balanced', limits))
    this.#paths = paths
  }

  override take(changes: readonly MirrorChange[]): void {
    for (const { path, after } of changes) {
      if (path === this.#paths.paused) this.#isPaused = after !== undefined
      if (path === this.#paths.inbox) this.#inboxVersion = after?.stat.version ?? 0
      const [kind, name, inner] = path.slice(this.#paths.root.length + 1).split('/')
      if (name === undefined) continue
      if (kind === 'items') {
        const job = this.#jobOf(name)
        if (inner === undefined) job.item = after && jobItemOf(after.data, after.stat)
        else if (inner === 'run') job.run = after && runRecordOf(after.data, after.stat)
      } else if (kind === 'workers') this.#takeWorker(name, after)
      else if (kind === 'inbox') this.#takeInbox(name, inner, after)
    }
  }

  #jobOf(name: string): Job {
    const job = this.#jobs.get(name) ?? { assignments: [] }
    this.#jobs.set(name, job)
    this.changedTasks.add(name)
    return job
  }

  #takeWorker(id: string, after: MirrorNode | undefined): void {
    this.changedWorkers.add(id)
    // Replan the jobs in this worker's inbox, because the worker may have disappeared or registered again.
    for (const job of this.known.inboxes.of(id)) this.changedTasks.add(job)
    if (after === undefined) this.known.workers.delete(id)
    else this.known.workers.set(id, workerOf(after.data, after.stat))
  }

  #takeInbox(worker: string, name: string | undefined, after: MirrorNode | undefined): void {
    this.changedWorkers.add(worker)
    if (name === undefined) {
      this.known.inboxes.set(worker, after !== undefined)
      return
    }
    const job = this.#jobOf(name)
    const others = job.assignments.filter((assignment) => assignment.worker !== worker)
    if (after === undefined) {
      this.known.inboxes.remove(worker, name)
      job.assignments = others
    } else {
      this.known.inboxes.add(worker, name)
      const { data, stat } = after
      job.assignments = [...others, { ...assignmentOf(data, stat), data, worker, group: groupIn(data) }]
    }
  }

  protected override planTask(name: string, times: Times): readonly Operation[] {
    const job = this.#jobs.get(name)
    if (job === undefined) return []
    const { item, run } = job
    // Handle only the first assignment. Any others are handled after it has ended.
    const [assignment] = job.assignments
    const isLive = assignment !== undefined && this.known.workers.has(assignment.worker)
    if (isLive) this.table.setTask({ id: name, group: assignment.group, worker: assignment.worker, stays: true })
    else if (assignment === undefined && item !== undefined && this.#mayStart(name, item, run, times)) {
      const { group, priority, czxid: order } = item
      const avoided = run?.of === item.version ? run.deniedTo : undefined
      this.table.setTask({ id: name, group, priority, order, stays: true, avoided })
      return []
    } else this.table.removeTask(name)
    if (assignment === undefined) {
      if (item === undefined) {
        this.#jobs.delete(name)
        this.forget(name)
      }
      return []
    }
    const path = this.assignmentPath(assignment.worker, name)
    const { token, version, revoked } = assignment
    if (!isLive) return [...this.#noteDeath(name, job, assignment, times), { type: 'delete', path, version }]
    // Revoke the assignment of a cancelled job, even if the job was resubmitted. The revoked assignment still occupies
    // a worker slot until the job function has settled.
    const isCancelled = item === undefined || item.czxid > token
    if (!isCancelled || revoked) return []
    // Mark the assignment as revoked, and remove the progress report stored in it. Write without a version check,
    // because the job's frequent progress updates could cause endless version conflicts. Those updates preserve the
    // `revoked` flag.
    const { report: _, ...record } = Object(fromJson(assignment.data))
    return [{ type: 'setData', path, data: toJson({ ...record, revoked: true }) }]
  }

  /** Whether the job's backoff or initial delay has elapsed. Only a dispatcher may start a job that has an order key. */
  #mayStart(name: string, item: JobItem, run: StoredRun | undefined, times: Times): boolean {
    if (item.orderKey !== '') {
      const advice = 'Run a worker that is connected to an ensemble of embedded-coord, or cancel the job.'
      if (!this.#hasWarnedOfOrder)
        warnOf(
          'COORD_WARN_NO_WORKERS',
          "a job has an orderKey, which workers cannot obey over ZooKeeper's protocol",
          advice,
        )
      this.#hasWarnedOfOrder = true
      return false
    }
    const backoffMs = run?.of === item.version ? (run.pauseMs ?? 0) : item.delayMs
    return this.isDue(name, backoffMs, run ?? { changedAt: item.submittedAt, changedBy: item.czxid }, times)
  }

  protected override assign(_room: number, add: AddPlannedWrite): void {
    if (this.#isPaused) return
    const checked = new Set<string>()
    for (let hasRoom = true; hasRoom; ) {
      const [move] = this.table.moves(1)
      if (move?.to === undefined) return
      const { task, to: worker } = move
      // Make the transaction fail if the queue has been paused, even if the master has not seen the pause yet. Pausing
      // increments the version of the `inbox` node.
      if (checked.size === 0) add(undefined, [{ type: 'check', path: this.#paths.inbox, version: this.#inboxVersion }])
      const path = below(this.#paths.workers, worker)
      if (!checked.has(worker))
        add(`/${worker}`, [{ type: 'check', path, version: this.known.workers.get(worker)?.version ?? -1 }])
      checked.add(worker)
      hasRoom = add(task, this.#start(task, worker))
    }
  }

  /** Records a worker's death as a failure of the job, because the job may have caused the crash. */
  #noteDeath(name: string, { run, item }: Job, assignment: Assignment, { wall }: Times): readonly Operation[] {
    const { attempt, name: by, token, retriesCrash, crashes: before = 0 } = assignment
    // Do not record a failure if the job was cancelled. In that case its nodes are missing, or the job node was created
    // after the assignment and belongs to a new job with the same id.
    if (run === undefined || item === undefined || item.czxid > token) return []
    const failures = assignment.failures + 1
    const error = describeCrash(by, attempt)
    const crashes = retriesCrash ? countCrash(before, wall - run.changedAt) : Math.max(1, before)
    const backoffMs = Math.max(backoffAfter(failures), backoffAfterRepeatedCrash(before, crashes))
    const record: RunRecord = {
      attempt,
      failures,
      error,
      errors: errorsWith(run.errors, failures, error),
      of: run.of,
      pauseMs: Math.round(backoffAfterCrash(backoffMs, `${name} ${token}`)),
      crashed: { startedAt: run.changedAt, by },
      crashes,
    }
    return [{ type: 'setData', path: this.#runPath(name), data: toJson(record), version: run.version }]
  }

  #start(name: string, worker: string): readonly Operation[] {
    const { run, item } = this.#jobs.get(name) as Job
    const by = this.known.workers.get(worker)?.name
    const { group, version } = item as JobItem
    const last = run?.of === version ? run : undefined
    const { failures = 0, error, errors, crashed, crashes, interruptions } = last ?? {}
    // A worker that may not read the job returns it without a record. Add the worker now, or it would get every retry.
    const deniedTo = last?.deniedTo && avoidedWith(last.deniedTo, worker)
    const attempt = (last?.attempt ?? 0) + 1
    const path = this.#runPath(name)
    const record: RunRecord = {
      attempt,
      failures,
      error,
      errors,
      of: version,
      worker,
      by,
      crashed,
      deniedTo,
      interruptions,
    }
    const data = toJson(record)
    return [
      run === undefined ? { type: 'create', path, data } : { type: 'setData', path, data, version: run.version },
      {
        type: 'create',
        path: this.assignmentPath(worker, name),
        data: encodeAssignment({
          attempt,
          failures,
          interruptions,
          crashes,
          error,
          name: by,
          group: group === '' ? undefined : group,
        }),
      },
    ]
  }

  #runPath(name: string): string {
    return below(below(this.#paths.tasks, name), 'run')
  }
}

function groupIn(data: Uint8Array | undefined): string {
  const { group } = Object(fromJson(data)) as { readonly group?: unknown }
  return typeof group === 'string' ? group : ''
}

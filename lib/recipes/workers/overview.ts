/** The operator overview of a `workers` pool and its tasks. */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { pushAll } from '../../base/arrays.ts'
import { ignoring } from '../../base/errors.ts'
import type { JobCounts } from '../../core/jobs/index-reads.ts'
import { fromJson } from '../common/json.ts'
import { type Child, childCount, listChildren, readAll, readChildren, readPaths, statsIn } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { counted, longWait, naming, type Trouble, waitingText, withError, workerShortage } from '../common/troubles.ts'
import {
  assignmentOf,
  failureOf,
  firstLineOf,
  isKeyed,
  pathsOf,
  steadyMs,
  streakAfter,
  type WorkerStatus,
  type WorkersPaths,
  workerOf,
} from './workers-tree.ts'

export interface WorkersOverview extends JobCounts {
  /** The path of the task list. */
  readonly path: string
  /** The number of tasks and partitions that keep failing. They also count as waiting or running. Absent if it is 0. */
  readonly failing?: number
  /** The number of workers. `workers` may list fewer. */
  readonly workerCount: number
  /** The number of those that take no new tasks. */
  readonly draining: number
  readonly workers: readonly WorkerOverview[]
  /** Permanently failed tasks, then those that keep failing, and then the longest-running tasks, up to the limit. */
  readonly tasks: readonly TaskOverview[]
}

export interface WorkerOverview extends WorkerStatus {
  /** The session id of the worker's process. */
  readonly session: bigint
}

export interface TaskOverview {
  /** The id of the task or job. */
  readonly id: string
  /**
   * `cancelled` means that the task was cancelled but its function is still running. `failing` is a task or
   * partition that keeps failing.
   */
  readonly state: 'running' | 'cancelled' | 'failed' | 'failing'
  /** The name of the worker that runs the task. */
  readonly worker: string | undefined
  /** The session id of the process that runs the task, if known. */
  readonly session: bigint | undefined
  /** The number of its runs so far. */
  readonly attempts: number
  /** Its last error, as text. */
  readonly error: string | undefined
  /** The path of the queue in which the run waits for room, if a budget holds it back. */
  readonly waitsForRoomIn?: string
  /** When the task entered its current state. */
  readonly since: number
}

/** Reads the overview of the worker pool at an absolute path. */
export function workersOverview(context: RecipeContext, path: string, limit: number): Promise<WorkersOverview> {
  return retryAcrossSessions(context, async (session) => {
    const paths = pathsOf(path)
    // As in `workers.status()`, a task waits if its worker has given it up or is gone. If the last worker has died,
    // no master is left to clear its inbox.
    const assignments = await assignmentsIn(session, paths)
    const failing = failingTasks(context, assignments)
    const held = assignments.filter(
      ({ session: owner, data, stat }) => owner !== undefined && !assignmentOf(data, stat).free,
    )
    const [all = 0, failed = 0, workerCount = 0] = await Promise.all(
      [paths.tasks, paths.failed, paths.workers].map((parent) => childCount(session, parent)),
    )
    const names = await listChildren(session, paths.workers, { limit })
    const records = await readChildren(session, paths.workers, names)
    const inboxes = await statsIn(session, paths.inbox, names)
    const workers = records.map(({ name: id, data, stat }): WorkerOverview => {
      const { version: _, ...worker } = workerOf(data, stat)
      return { id, ...worker, tasks: inboxes.get(id)?.numChildren ?? 0, session: stat.ephemeralOwner }
    })
    const tasks: TaskOverview[] = [...(await failuresIn(session, paths, limit))]
    pushAll(tasks, failing.slice(0, limit - tasks.length))
    const failingIds = new Set(failing.map(({ id }) => id))
    const others = held.filter(({ name }) => !failingIds.has(name))
    pushAll(tasks, await tasksOf(session, paths, others.slice(0, limit - tasks.length)))
    // Permanently failed tasks keep their task nodes, so subtract them from the waiting count.
    const counts = { waiting: Math.max(0, all - held.length - failed), running: held.length, failed }
    const draining = await countDraining(session, paths.workers)
    return {
      path,
      ...counts,
      ...(failing.length > 0 && { failing: failing.length }),
      workerCount,
      draining,
      workers,
      tasks,
    }
  })
}

/** Counts the workers under `parent` that take no new work. A session that may not read them counts none. */
export async function countDraining(session: RecipeSession, parent: string): Promise<number> {
  const reading = listChildren(session, parent).then((names) => readChildren(session, parent, names))
  const workers = (await reading.catch(ignoring('COORD_NO_AUTH'))) ?? []
  return workers.filter(({ data, stat }) => workerOf(data, stat).isDraining).length
}

/** Work is failing from this many failures in a row. They take about 80 s for a partition, and 9 minutes for a task. */
const failingAfter = 10

function failingTasks({ clock }: RecipeContext, assignments: readonly StoredAssignment[]): readonly TaskOverview[] {
  return assignments.flatMap(({ name: id, session: owner, data, stat }) => {
    const assignment = assignmentOf(data, stat)
    const { free, revoked, streak, attempt: attempts, name: worker } = assignment
    const isFailing = free
      ? streakAfter(assignment) >= failingAfter
      : !revoked && streak >= failingAfter && clock.wallNow() - stat.ctime < steadyMs
    const error = assignment.error ?? assignment.lastError
    const task = { id, state: 'failing', worker, session: owner, attempts, error, since: stat.mtime } as const
    return isFailing ? [task] : []
  })
}

/** Counts the tasks that have failed permanently, and the partitions that keep failing. */
export async function countFailed(context: RecipeContext, path: string): Promise<number> {
  const [{ session }, paths] = [context, pathsOf(path)]
  const assignments = (await session.exists(paths.partition)) === undefined ? [] : await assignmentsIn(session, paths)
  return failingTasks(context, assignments).length + (await childCount(session, paths.failed))
}

export function workersTroubles(
  { waiting, failed, failing = 0, workerCount, draining }: WorkersOverview,
  context: RecipeContext,
  path: string,
): Promise<readonly Trouble[]> {
  const failure = (count: number, headline: string, tasks: readonly TaskOverview[]): Trouble => {
    const culprits = tasks.slice(0, 1).map(({ id, error }) => withError(id, error))
    return { kind: 'failing', severity: 'error', text: naming(headline, culprits, count), count }
  }
  return retryAcrossSessions(context, async (session) => {
    const paths = pathsOf(path)
    const troubles = [...workerShortage('task', waiting, workerCount, draining)]
    if (troubles.length === 0 && waiting > 0) pushAll(troubles, await lackOfRoom(context, session, paths, waiting))
    if (failed > 0)
      troubles.push(failure(failed, `${counted(failed, 'task')} failed`, await failuresIn(session, paths, 1)))
    pushAll(troubles, await repeatedCrashes(context, session, paths))
    if (failing === 0) return troubles
    const tasks = failingTasks(context, await assignmentsIn(session, paths)).toSorted((a, b) => (a.id < b.id ? -1 : 1))
    const noun = (await session.exists(paths.partition)) === undefined ? 'task' : 'partition'
    return [...troubles, failure(failing, `${counted(failing, `${noun} keeps`, `${noun}s keep`)} failing`, tasks)]
  })
}

/**
 * Reports the partitions whose workers keep dying, until a run has been steady. It is only a warning, because a deploy
 * that does not call `close()` can have the same effect.
 */
async function repeatedCrashes(
  { clock }: RecipeContext,
  session: RecipeSession,
  paths: WorkersPaths,
): Promise<readonly Trouble[]> {
  if ((await session.exists(paths.partition)) === undefined) return []
  const ids = (await assignmentsIn(session, paths)).flatMap(({ name, data, stat }) =>
    isKeyed(name) && (assignmentOf(data, stat).crashes ?? 0) >= 2 && clock.wallNow() - stat.ctime < steadyMs
      ? [name]
      : [],
  )
  const count = ids.length
  const text = naming(`the workers of ${counted(count, 'partition')} keep crashing`, ids.sort().slice(0, 3), count)
  return count === 0 ? [] : [{ kind: 'failing', severity: 'warning', text, count }]
}

/** Reports waiting tasks if no worker will have room soon. A partition never makes room, because it does not end. */
async function lackOfRoom(
  { clock }: RecipeContext,
  session: RecipeSession,
  paths: WorkersPaths,
  count: number,
): Promise<readonly Trouble[]> {
  const hasPartitions = (await session.exists(paths.partition)) !== undefined
  const lasting = new Map<string, number>()
  let reason = 'partitions'
  for (const { name, worker, data, stat } of await assignmentsIn(session, paths)) {
    const { free, revoked } = assignmentOf(data, stat)
    const isPartition = hasPartitions && isKeyed(name)
    if (free || revoked || (!isPartition && clock.wallNow() - stat.ctime <= longWait.ms)) continue
    lasting.set(worker, (lasting.get(worker) ?? 0) + 1)
    if (!isPartition) reason = `tasks that have run for ${longWait.text}`
  }
  const workers = await readChildren(session, paths.workers, await listChildren(session, paths.workers))
  const hasRoom = workers.some(({ name, data, stat }) => {
    const { capacity, isDraining } = workerOf(data, stat)
    return !isDraining && (lasting.get(name) ?? 0) < capacity
  })
  const text = `${waitingText(count, 'task')}, but the capacity of all workers is taken by ${reason}`
  return hasRoom ? [] : [{ kind: 'blocked', severity: 'warning', text, count }]
}

async function failuresIn(
  session: RecipeSession,
  { failed }: WorkersPaths,
  limit: number,
): Promise<readonly TaskOverview[]> {
  const found = await readChildren(session, failed, await listChildren(session, failed, { limit }))
  return found.map(({ name: id, data, stat }) => {
    const { attempt: attempts, error } = failureOf(data)
    const none = { worker: undefined, session: undefined }
    return { id, state: 'failed', ...none, attempts, error, since: stat.ctime }
  })
}

/** A task or job that is assigned to a worker. */
export interface StoredAssignment extends Child {
  readonly worker: string
  /** The session id of the worker's process, or undefined if the worker is gone. */
  readonly session: bigint | undefined
}

/** Reads the assignments of all workers, oldest first. */
export async function assignmentsIn(
  session: RecipeSession,
  { inbox, workers }: Pick<WorkersPaths, 'inbox' | 'workers'>,
): Promise<readonly StoredAssignment[]> {
  const ids = await listChildren(session, inbox)
  const owners = await statsIn(session, workers, ids)
  const all: StoredAssignment[] = []
  for (const worker of ids) {
    const own = below(inbox, worker)
    for (const task of await readChildren(session, own, await listChildren(session, own)))
      all.push({ ...task, worker, session: owners.get(worker)?.ephemeralOwner })
  }
  return all.sort((a, b) => a.stat.ctime - b.stat.ctime)
}

/** Returns overviews of the given assignments, omitting those that have finished in the meantime. */
export async function tasksOf(
  session: RecipeSession,
  { tasks, inbox }: Pick<WorkersPaths, 'tasks' | 'inbox'>,
  assignments: readonly StoredAssignment[],
): Promise<readonly TaskOverview[]> {
  const names = assignments.map(({ name }) => name)
  const items = await readAll(session, tasks, names, 'exists')
  // Read the assignment nodes after the task nodes. A task that finishes between the two reads loses both nodes. In the
  // opposite order, it would appear as an assignment without a task, and be misreported as cancelled.
  const assignmentPaths = assignments.map(({ name, worker }) => below(below(inbox, worker), name))
  const left = await readPaths(session, assignmentPaths, 'exists')
  return assignments.flatMap(({ name: id, session: owner, data, stat }, index): readonly TaskOverview[] => {
    const [item, assignmentNode] = [items[index], left[index]]
    if (assignmentNode?.type !== 'exists' || assignmentNode.stat === undefined) return []
    // The task was cancelled if its node is gone. It was also cancelled if the node is newer than the assignment,
    // because the node then belongs to a later task with the same id.
    const isGone = item?.type === 'exists' && (item.stat === undefined || item.stat.czxid > stat.czxid)
    const state = isGone ? 'cancelled' : 'running'
    const { attempt: attempts, error, name: worker } = assignmentOf(data, stat)
    const { waitsForRoomIn } = Object(fromJson(firstLineOf(data))) as { readonly waitsForRoomIn?: unknown }
    const wait = typeof waitsForRoomIn === 'string' && { waitsForRoomIn }
    return [{ id, state, worker, session: owner, attempts, error, since: stat.ctime, ...wait }]
  })
}

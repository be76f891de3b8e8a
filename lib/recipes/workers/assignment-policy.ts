/** How each policy compares workers, and chooses one for a task. */
import { minOf } from '../../base/arrays.ts'
import { rendezvous } from '../common/rendezvous.ts'
import type { AssignableTask, WorkerLoad } from './worker-load.ts'

/**
 * The policies for assigning tasks to workers:
 *
 * - `'balanced'`: all workers get the same number of tasks, give or take one.
 * - `'capacity'`: each worker gets tasks in proportion to its capacity.
 * - `'sticky'`: a task goes to its previous worker or, if that worker is gone, to the worker that its id hashes to.
 *   Tasks are never rebalanced between live workers.
 */
export const policyNames = ['balanced', 'capacity', 'sticky'] as const
/** The name of a policy for assigning tasks to workers. */
export type PolicyName = (typeof policyNames)[number]

/** Chooses one of the `open` workers for a task. `home` is the worker on which the task is parked. */
export function chooseWorker(
  policy: PolicyName,
  task: AssignableTask,
  open: readonly WorkerLoad[],
  home: WorkerLoad | undefined,
): WorkerLoad | undefined {
  if (policy === 'sticky') return stickyLoad(task, open)
  const { avoided, isParked, stays } = task
  if (avoided === undefined && isParked === true && home !== undefined && open.includes(home)) return home
  // Rebalancing would undo any other choice for a task that it may move.
  if (avoided === undefined || (isParked !== true && stays !== true)) return emptiest(policy, open)
  const least = minOf(open.map(({ worker }) => avoided.indexOf(worker.id)))
  const candidates = open.filter(({ worker }) => avoided.indexOf(worker.id) === least)
  return emptiest(policy, candidates, ({ tasks }) => tasks.size)
}

function stickyLoad(task: AssignableTask, open: readonly WorkerLoad[]): WorkerLoad | undefined {
  const chosen =
    open.find(({ worker }) => worker.name === task.lastName) ?? rendezvous(task.id, open, ({ worker }) => worker.name)
  // The workers of a shared member have the same default name, and so do those of unnamed remote clients. A hash
  // spreads the tasks among them, and returns a retry to the same worker.
  const sameName = open.filter(({ worker }) => worker.name === chosen?.worker.name)
  return sameName.length > 1 ? rendezvous(task.id, sameName, ({ worker }) => worker.id) : chosen
}

/**
 * Returns a worker's load if it had `tasks` tasks: the fraction of its capacity under the `capacity` policy, and
 * otherwise the task count.
 */
export function fill(policy: PolicyName, { worker }: WorkerLoad, tasks: number): number {
  return policy === 'capacity' && Number.isFinite(worker.capacity) ? tasks / worker.capacity : tasks
}

const shareOf = ({ share }: WorkerLoad): number => share

/** The worker that would be least loaded after taking another task. Ties go to the lowest id. */
export function emptiest(
  policy: PolicyName,
  open: readonly WorkerLoad[],
  tasksOf: (load: WorkerLoad) => number = shareOf,
): WorkerLoad | undefined {
  let best: WorkerLoad | undefined
  let least = Number.POSITIVE_INFINITY
  for (const load of open) {
    const filled = fill(policy, load, tasksOf(load) + 1)
    if (filled > least || (filled === least && best !== undefined && load.worker.id > best.worker.id)) continue
    best = load
    least = filled
  }
  return best
}

export function fullest(
  policy: PolicyName,
  all: readonly WorkerLoad[],
  tasksOf: (load: WorkerLoad) => number,
): WorkerLoad | undefined {
  let best: WorkerLoad | undefined
  let most = Number.NEGATIVE_INFINITY
  for (const load of all) {
    if (load.worker.isDraining === true) continue
    const filled = fill(policy, load, tasksOf(load))
    if (filled < most || (filled === most && best !== undefined && load.worker.id > best.worker.id)) continue
    best = load
    most = filled
  }
  return best
}

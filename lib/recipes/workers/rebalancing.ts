/** Chooses the tasks to take from live workers: all movable ones of draining workers, and the excess of the others. */
import { emptiest, fill, fullest, type PolicyName } from './assignment-policy.ts'
import { type AssignableTask, isMovable, type WorkerLoad } from './worker-load.ts'

interface Table {
  readonly policy: PolicyName
  readonly loads: readonly WorkerLoad[]
  /** Returns the number of tasks that are unassigned or already being revoked. */
  readonly countUnderway: () => number
  /** Returns the tasks that are parked on a worker, and running on another. */
  readonly awayFrom: (load: WorkerLoad) => AssignableTask[]
}

const movableOf = ({ tasks }: WorkerLoad): AssignableTask[] => [...tasks.values()].filter(isMovable)

/** The caller must revoke each task in the table before it takes the next. */
export function* tasksToRevoke(table: Table): Generator<AssignableTask, void, undefined> {
  for (const load of table.loads) if (load.worker.isDraining === true) yield* movableOf(load).reverse()
  if (table.policy !== 'sticky') yield* excessTasks(table)
}

function* excessTasks({ policy, loads, countUnderway, awayFrom }: Table): Generator<AssignableTask, void, undefined> {
  // These will go to the least loaded workers, which may restore the balance without further revocations.
  let underway = countUnderway()
  /** The number of tasks that each worker is expected to get. */
  const coming = new Map<WorkerLoad, number>()
  const shareOf = (load: WorkerLoad): number => load.share + (coming.get(load) ?? 0)
  const willHaveRoom = (load: WorkerLoad): boolean =>
    load.worker.isDraining !== true &&
    Math.max(load.share, load.tasks.size) + (coming.get(load) ?? 0) < load.worker.capacity
  const candidates = new Map<WorkerLoad, AssignableTask[]>()
  for (;;) {
    const to = emptiest(policy, loads.filter(willHaveRoom), shareOf)
    const giving = loads.filter((load) => load.hasMovable || awayFrom(load).length > 0)
    const from = fullest(policy, giving, shareOf)
    if (to === undefined || from === undefined || from === to) return
    // Stop if moving a task would leave the source worker less loaded than the destination.
    if (fill(policy, from, shareOf(from) - 1) < fill(policy, to, shareOf(to) + 1)) return
    coming.set(to, (coming.get(to) ?? 0) + 1)
    underway -= 1
    if (underway >= 0) continue
    const tasks = candidates.get(from) ?? [...movableOf(from).filter(({ isParked }) => !isParked), ...awayFrom(from)]
    candidates.set(from, tasks)
    // Revoke the most recently assigned task, because interrupting it wastes the least work. Skip a task that has
    // failed there but not here, unless all have.
    const index = tasks.findLastIndex(
      ({ avoided = [], worker = '' }) => !avoided.includes(to.worker.id) || avoided.includes(worker),
    )
    yield tasks.splice(index, 1)[0] as AssignableTask
  }
}

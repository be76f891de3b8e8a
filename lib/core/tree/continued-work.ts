/** The rules of the budgets (pressure.ts) that clients use too. They are part of the log format. */
import type { MultiOperation } from './operation.ts'

/** A full budget accepts a value of up to this size in place of another, or as a step's result. */
export const smallValueBytes = 512

/** The size from which a queue is long. */
export const backlog = { bytes: 0x10_0000, bytesPerNode: 512 } as const

/**
 * Whether a transaction continues running work: it is fenced, moves a node or registers a process. ZooKeeper clients
 * fence with `check`. A confined client's `create` with `parents` only looks fenced (runtime/sessions/client-root.ts).
 */
export function continuesWork({ ifHeld, operations }: MultiOperation): boolean {
  return operations.some((item) => {
    if (item.type === 'create')
      return item.mode.startsWith('ephemeral') || (ifHeld !== undefined && item.parents !== true)
    return item.type !== 'setData' || ifHeld !== undefined
  })
}

/** Whether a recipe's transaction ends the work that it is fenced by, as a task's result or a finished item does. */
export function endsWork({ ifHeld, operations }: MultiOperation): boolean {
  const last = operations.findLast(({ path }) => path === ifHeld?.path)
  return last?.type === 'delete' && last.isOfRecipe === true
}

/** The nodes by which a master, a run, a worker or a schedule acts. It captures the path of the recipe. */
const actor = /^(.*)\/(?:masters|inbox\/[^/]+|workers|line)\/[^/]+$/
const ofWorkers = /^\/(?:(?:inbox|workers|failed)\/.+|tasks\/[^/]+\/(?:assigned|report))$/

/**
 * Whether a transaction only registers a worker, or records the state of existing tasks or of an existing schedule. No task
 * could end and no partition could move without such writes, and they add only a few nodes per task or worker.
 */
export function managesWork({ ifHeld, operations }: MultiOperation): boolean {
  const by = ifHeld ?? operations.find((one) => one.type === 'create' && one.mode === 'ephemeral')
  const root = by && actor.exec(by.path)?.[1]
  if (root === undefined) return false
  return operations.every(({ type, path }) => {
    if (type === 'check' || type === 'delete' || (type === 'setData' && path === `${root}/record`)) return true
    return path.startsWith(root) && ofWorkers.test(path.slice(root.length))
  })
}

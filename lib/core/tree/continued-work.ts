/** The rules of the budgets (pressure.ts) that clients use too. They are part of the log format. */
import type { MultiOperation, SubOperation } from './operation.ts'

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
const ofWorkers = /^\/(?:(?:inbox|failed)\/.+|tasks\/[^/]+\/(?:assigned|report))$/

/**
 * Whether a recipe deletes a worker's inbox or a node of an assignment. Such nodes come back with the next worker, and
 * `managesWork` admits them without room.
 */
export const endsAssignment = (write: { readonly type: string; readonly path: string }): boolean =>
  write.type === 'delete' &&
  'isOfRecipe' in write &&
  write.isOfRecipe === true &&
  /\/(?:inbox\/[^/]+(?:\/[^/]+)?|tasks\/[^/]+\/(?:assigned|report))$/.test(write.path)

/** Whether the operations create an empty inbox and the ephemeral node of its worker. */
function registersWorker([inbox, worker, ...others]: readonly SubOperation[]): boolean {
  if (inbox?.type !== 'create' || worker?.type !== 'create' || others.length > 0) return false
  const isPair = worker.path !== inbox.path && worker.path === inbox.path.replace(/\/inbox(?=\/[^/]+$)/, '/workers')
  return isPair && worker.mode === 'ephemeral' && (inbox.data?.length ?? 0) === 0
}

/**
 * Whether a transaction only registers a worker, or records the state of existing tasks or of an existing schedule. No task
 * could end and no partition could move without such writes, and they add only a few nodes per task or worker.
 */
export function managesWork({ ifHeld, operations }: MultiOperation): boolean {
  if (ifHeld === undefined) return registersWorker(operations)
  const root = actor.exec(ifHeld.path)?.[1]
  if (root === undefined) return false
  return operations.every(({ type, path }) => {
    if (type === 'check' || type === 'delete' || (type === 'setData' && path === `${root}/record`)) return true
    return path.startsWith(root) && ofWorkers.test(path.slice(root.length))
  })
}

/** The record of `runOnce` has a token and the name of a member. */
export const onceRecordBytes = 2048

/** A contender for the lock of `runOnce`. It captures the path of the key. */
const onceContender = /^(.*\/once\/[^/]+)\/lock\/[^/]*$/

export const isOnceContender = (operation: SubOperation): boolean =>
  operation.type === 'create' && operation.mode === 'ephemeral-sequential' && onceContender.test(operation.path)

/** Whether a transaction only records that the function of `runOnce` has succeeded. */
export function recordsOnce({ ifHeld, operations }: MultiOperation): boolean {
  const key = ifHeld && onceContender.exec(ifHeld.path)?.[1]
  const isRecord = (one: SubOperation): boolean =>
    one.type === 'create' &&
    !one.mode.includes('sequential') &&
    one.path === `${key}/done` &&
    (one.data?.length ?? 0) <= onceRecordBytes
  return key !== undefined && operations.every(isRecord)
}

/** The rules of the budgets (pressure.ts) that clients use too. They are part of the log format. */
import type { MultiOperation } from './operation.ts'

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

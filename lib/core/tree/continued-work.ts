/** The transactions that a budget exempts (pressure.ts). Part of the log format, and also used by clients. */
import type { MultiOperation } from './operation.ts'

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

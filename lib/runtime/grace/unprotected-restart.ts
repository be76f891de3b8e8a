/**
 * Warns when this process cannot guarantee that locks stay exclusive if it restarts without its previous state
 * (grace-period.ts).
 */

import { messageOf } from '../../base/errors.ts'
import { emitWarning } from '../../system/warnings.ts'

const reported = new Set<string>()

/** Warns once per process for each `problem`, because the failing operations repeat many times a second. */
export function warnOfUnprotectedRestart(problem: string, cause: unknown): void {
  if (reported.has(problem)) return
  reported.add(problem)
  emitWarning(
    'COORD_WARN_RESTART_GRACE',
    `${problem} (${messageOf(cause)}). After a restart without the previous state, a lock may have two holders: fix the cause, or use fencing tokens`,
  )
}

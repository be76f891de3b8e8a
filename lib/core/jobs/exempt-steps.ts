/**
 * Which entries a step history accepts whatever the overdraft is (core/tree/overdraft.ts). Only its end frees a
 * workflow's room. If the workflows in progress shared one limit, they could use it up together, and none would end.
 * The rules and numbers in this file are part of the log format.
 */
import { backlog, smallValueBytes } from '../tree/continued-work.ts'
import { smallWriteBytes } from '../tree/overdraft.ts'
import type { Znode } from '../tree/znode.ts'

/** From this size on, a history accepts only short entries. */
export const lastSteps: { readonly historyBytes: number } = { historyBytes: backlog.bytes }

/**
 * `token` is the czxid of the running job's assignment. Large entries are exempt only in the run that began the history,
 * because any number of workflows may be asleep, whereas workers can hold back new ones (recipes/workers/reserve-policy.ts).
 */
export function isExemptEntry(history: Znode | undefined, bytes: number, token?: bigint): boolean {
  if (bytes <= smallValueBytes) return true
  const size = history === undefined ? 0 : history.childBytes + backlog.bytesPerNode * history.numChildren
  const isFirstRun = token !== undefined && (history === undefined || history.czxid >= token)
  return size + bytes <= lastSteps.historyBytes && (bytes <= smallWriteBytes || isFirstRun)
}

/**
 * Counts a queue's runs for its metrics. The state machine sees every start and end, including those of remote clients
 * and of workers that have crashed. No decision depends on these totals. From feature level 12 on, they are part of the
 * snapshot, so that all members report the same values, and a restart that replays the log counts nothing twice.
 */
import type { EntryStamp } from '../tree/operation.ts'
import type { Znode } from '../tree/znode.ts'
import type { Folder } from './folder.ts'
import { numberOr, recordIn, runIn } from './records/records.ts'

export interface RunTotals {
  started: number
  completed: number
  failed: number
  /** The time from when each started job became due until its assignment. */
  waitMs: number
  /** The time from each assignment until its end, whatever the outcome. */
  runMs: number
}

/** Reads the totals of a snapshot. Missing ones are 0. */
export function parseRunTotals(stored?: unknown): RunTotals {
  const { started, completed, failed, waitMs, runMs } = Object(stored) as Readonly<Record<string, unknown>>
  return {
    started: numberOr(started, 0),
    completed: numberOr(completed, 0),
    failed: numberOr(failed, 0),
    waitMs: numberOr(waitMs, 0),
    runMs: numberOr(runMs, 0),
  }
}

/** Uses the leaders' wall clocks, because a progress report overwrites the assignment's time on the log clock. */
export const runMsOf = (assignment: Znode, { timeMs }: EntryStamp): number => Math.max(0, timeMs - assignment.ctime)

/**
 * Whether a report that returns a job or gives up on it has a new failure. An interruption and a `retryAfter` have none,
 * and neither has a dead letter whose last attempt was already counted as a crash.
 */
export function hasNewFailure(item: Folder, report: Uint8Array): boolean {
  const failures = numberOr(recordIn(report, report.length)['failures'], 0)
  return failures > 0 && failures !== runIn(item.child('run')?.data).failures
}

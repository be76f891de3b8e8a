/** The operator overview of a schedule. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { nameIn, type ProcessRecord } from '../common/holder-data.ts'
import { readNode } from '../common/nodes.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { briefly, pauseTrouble, type Trouble } from '../common/troubles.ts'
import { lockStatusIn } from '../locks/lock-status.ts'
import {
  completed,
  type FiredJob,
  type FiringRecord,
  firingsOf,
  nextOpen,
  type SchedulePause,
  scheduleIn,
} from './schedule-record.ts'
import { timesNamed } from './schedule-times.ts'

export interface ScheduleOverview {
  /** The schedule's path. */
  readonly path: string
  /** The cron expression with its time zone, or the interval. Undefined if version 0.1.0 wrote the record. */
  readonly times: string | undefined
  /** The time of the next scheduled run. Undefined if there is none, or if no process is running the schedule. */
  readonly nextAt: number | undefined
  /** The process that will execute the next scheduled run. */
  readonly leader: ProcessRecord | undefined
  /** The number of processes on standby. */
  readonly others: number
  /** Set while an operator has paused the schedule. */
  readonly paused: SchedulePause | undefined
  /** Set if the last run has no outcome, and either its process is gone or it has outlasted the next run's time. */
  readonly unfinished?: 'interrupted' | 'overdue' | undefined
  /** Set while a run that an operator has requested has not started. */
  readonly isRequested?: true
  /** Set if the schedule's record has an unexpected format. */
  readonly isDamaged?: true
  /** For a repeating job, the name of its queue and the id of its jobs. */
  readonly job?: { readonly queue: string; readonly id: string }
  /** The most recent runs, oldest first. */
  readonly firings: readonly FiringOverview[]
}

export interface FiringOverview extends FiringRecord {
  /**
   * The same as `outcome`, but `unknown` if the run's process has gone without recording one. For a repeating job, it is
   * the state of the job: `retrying` after a failed attempt, `replaced` if the next firing found it waiting, and `ended`
   * if it was cancelled or its outcome has expired.
   */
  readonly state: FiredJob['state'] | 'unknown'
}

export const overdueMs = 60_000

/** Reads the overview of the schedule at an absolute path. */
export async function scheduleOverview(context: RecipeContext, path: string): Promise<ScheduleOverview> {
  const found = await retryAcrossSessions(context, (session) => readNode(session, below(path, 'record'), {}))
  const stored = scheduleIn(found?.data)
  const { holders, waiting } = await lockStatusIn(context, below(path, 'line').slice(context.root.length))
  const [leader] = holders
  const { times: text, zone } = stored ?? {}
  const times = text === undefined ? undefined : timesNamed(text, zone)
  const now = context.clock.wallNow()
  // Check up front whether the schedule has any future run. For a cron expression that never matches, the search is
  // expensive and must not be repeated below.
  const isOver = times?.next(now) === undefined
  const next =
    stored === undefined || times === undefined || isOver ? undefined : nextOpen(completed(stored, times), times, now)
  const last = stored?.firings.at(-1)
  const isOverdue = (startedAt: string): boolean =>
    !isOver && (times?.next(Date.parse(startedAt)) ?? Infinity) < now - overdueMs
  const unfinished =
    last?.outcome !== 'running'
      ? undefined
      : last.isReported === true || leader === undefined
        ? 'interrupted'
        : isOverdue(last.startedAt)
          ? 'overdue'
          : undefined
  return {
    path,
    ...(unfinished && { unfinished }),
    ...(stored?.isWanted === true && { isRequested: true }),
    ...(found !== undefined && stored === undefined && { isDamaged: true }),
    times: zone === undefined ? text : `${text} ${zone}`,
    nextAt: leader === undefined ? undefined : next,
    leader: leader && { name: leader.name, pid: leader.pid },
    others: waiting.length,
    paused: stored?.paused && pauseOf(stored.paused),
    firings: firingsOf(stored).map((firing, index, { length }) => {
      const hasProcess = index === length - 1 && unfinished !== 'interrupted'
      return { ...firing, state: firing.outcome === 'running' && !hasProcess ? 'unknown' : firing.outcome }
    }),
  }
}

const pauseOf = ({ since, by, reason }: SchedulePause): SchedulePause => {
  return { since, by: nameIn(by), reason: reason?.slice(0, 1000) }
}

const unfinishedTexts = {
  interrupted:
    'the outcome of the last run is unknown: its process crashed or lost its connection, and the run is not repeated',
  overdue: 'the last run has not ended, and no other starts until it does',
} as const

/** Reports the failures since the last run that has ended otherwise. A run that has just begun does not end them. */
export function failureStreakOf(firings: readonly FiringOverview[]): Trouble | undefined {
  const hasFailed = ({ state, error }: FiringOverview): boolean => state === 'failed' || error !== undefined
  const isOpen = ({ state }: FiringOverview): boolean => ['waiting', 'running', 'replaced'].includes(state)
  const decided = firings.filter((firing) => hasFailed(firing) || !isOpen(firing))
  const streak = decided.slice(decided.findLastIndex((firing) => !hasFailed(firing)) + 1)
  const [error, count] = [streak.at(-1)?.error, streak.length]
  if (count === 0) return undefined
  const text = `the last ${count === 1 ? 'run' : `${count} runs`} failed${error ? `: ${briefly(error)}` : ''}`
  return { kind: 'failing', severity: 'error', text, count }
}

export function scheduleTroubles(overview: ScheduleOverview): readonly Trouble[] {
  const { path, firings, unfinished, paused, leader, isDamaged } = overview
  if (isDamaged)
    return [{ kind: 'failing', severity: 'error', text: `its record is damaged: delete ${below(path, 'record')}` }]
  const troubles: (Trouble | undefined)[] = [
    failureStreakOf(firings),
    unfinished && {
      kind: unfinished === 'overdue' ? 'blocked' : 'failing',
      severity: 'warning',
      text: unfinishedTexts[unfinished],
    },
    paused && pauseTrouble(paused),
    leader
      ? undefined
      : {
          kind: 'unattended',
          severity: 'warning',
          text: 'no process is running this schedule, or an ACL or a budget rejects its firings',
        },
  ]
  return troubles.filter((trouble) => trouble !== undefined)
}

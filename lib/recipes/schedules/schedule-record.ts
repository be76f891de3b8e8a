/**
 * The stored state of a schedule, which guarantees that no scheduled run starts twice.
 *
 * The field `through` is a high-water mark: the latest scheduled time whose run has started. The mark alone is not
 * enough, because a clock that is briefly ahead would move it into the future and block all runs until then. The field
 * `open` therefore lists the time ranges below the mark in which no run has started. Runs in those ranges can still
 * start once the clock is corrected.
 */

import { minOf } from '../../base/arrays.ts'
import { boolean, list, object, oneOf, optional, text, where } from '../../base/shapes.ts'
import { nameIn } from '../common/holder-data.ts'
import { isoDate, longName, moment, recordIn } from '../common/records.ts'
import type { Times } from './schedule-times.ts'

/** A past run in a schedule's history. */
export interface FiringRecord {
  /** The scheduled time, as an ISO 8601 string. */
  readonly scheduledAt: string
  /** The actual start time, as an ISO 8601 string. */
  readonly startedAt: string
  /** The name of the ensemble member in the process that ran the job, if any. */
  readonly by: string | undefined
  /**
   * The outcome of the run. If the process died during the run, the outcome stays `running`, and the process that takes
   * over the schedule emits a `failed` event.
   */
  readonly outcome: 'running' | 'done' | 'failed'
  /** The name and message of a failed run's error, if known. */
  readonly error?: string | undefined
}

/**
 * The state of the job that a firing of a repeating job has submitted. `retrying` means that an attempt has failed,
 * `replaced` that the next firing found it waiting, and `ended` that it was cancelled or that its outcome has expired.
 */
export interface FiredJob {
  readonly state: (typeof jobStates)[number]
  readonly error?: string | undefined
}

const jobStates = ['waiting', 'running', 'retrying', 'done', 'failed', 'replaced', 'ended'] as const

interface StoredFiring extends FiringRecord {
  /** For a repeating job, how its job had fared when the next firing began. */
  readonly job?: FiredJob | undefined
  /** Whether a process that took over the schedule has already reported this run as unfinished. */
  readonly isReported?: boolean | undefined
}

/** An inclusive range of times, in milliseconds. */
export type Range = readonly [first: number, last: number]

/** When, by whom and why a schedule was paused. */
export interface SchedulePause {
  /** When the schedule was paused. */
  readonly since: number
  /** The operator who paused it. */
  readonly by?: string | undefined
  /** The reason that the operator gave. */
  readonly reason?: string | undefined
}

interface StoredPause extends SchedulePause {
  /** A zxid that was applied just before the pause, in decimal digits. It tells one pause from a later one. */
  readonly after?: string | undefined
}

export interface ScheduleRecord {
  readonly through: number
  readonly firings: readonly StoredFiring[]
  /**
   * The time ranges in which no run has started, although they precede `through`, the scheduled time of the latest
   * started run. Runs in these ranges may still start if the clock is set back. The ranges are ordered from least to
   * most recently modified.
   */
  readonly open: readonly Range[]
  /** Every run scheduled up to this time has either started or been missed. Only later runs can become due. */
  readonly settled: number
  /** The schedule's expression or interval, in the format of `Times.text`. */
  readonly times: string
  /** The time zone in which all processes evaluate `times`, if the application has not specified a zone. */
  readonly zone?: string | undefined
  /** Set by an operator to pause the schedule, which skips all scheduled runs. */
  readonly paused?: StoredPause | undefined
  /** Set by an operator to trigger a run immediately, even while the schedule is paused. */
  readonly isWanted?: boolean | undefined
}

/** The stored form of a record. Version 0.1.0 wrote only `through` and `firings`. */
export type StoredRecord = Pick<ScheduleRecord, 'through' | 'firings'> & Partial<ScheduleRecord>

/** The number of past runs kept in a schedule's history. */
export const historyMax = 20
/**
 * The maximum number of stored time ranges in which no run has started. Runs in an evicted range are treated as already
 * started, so eviction cannot cause a duplicate run.
 */
const openMax = 20

/**
 * Returns the record of a new schedule. All past times are marked as not yet run (`open`), so that the schedule still
 * works if the clock is currently ahead and is corrected later.
 */
export function firstRecord(now: number, times: Times): ScheduleRecord {
  return { through: now, firings: [], open: [[0, now]], settled: now, times: times.text, ...zoneOf(times) }
}

const range = where(list(moment, 2), (value) => (value as Range).length === 2)
const pause = object<StoredPause>({
  since: moment,
  by: optional(longName),
  reason: optional(longName),
  after: optional(text(20)),
})
const firing = object<StoredFiring>({
  scheduledAt: isoDate,
  startedAt: isoDate,
  by: optional(longName),
  outcome: oneOf('running', 'done', 'failed'),
  error: optional(longName),
  isReported: optional(boolean),
  job: optional(object<FiredJob>({ state: oneOf(...jobStates), error: optional(longName) })),
})
const record = object<StoredRecord>({
  through: moment,
  firings: list(firing, historyMax),
  open: optional(list(range, openMax)),
  settled: optional(moment),
  times: optional(text(1000)),
  zone: optional(text(100)),
  paused: optional(pause),
  isWanted: optional(boolean),
})

/** Decodes a schedule record. Returns undefined if the data is not a valid record. */
export const scheduleIn = (data: Uint8Array | undefined): StoredRecord | undefined => recordIn(data, record)

/** Returns the run history for display, oldest first. */
export const firingsOf = (record: StoredRecord | undefined): readonly FiringRecord[] =>
  (record?.firings ?? []).map(({ scheduledAt, startedAt, by, outcome, error }) => {
    return { scheduledAt, startedAt, by: nameIn(by), outcome, ...(error !== undefined && { error: nameIn(error) }) }
  })

/** Fills in defaults for the fields that are missing from a record written by release 0.1.0. */
export function completed(record: StoredRecord, times: Times): ScheduleRecord {
  const { through, firings, open = openBetween(record, times), settled = through, times: text = times.text } = record
  const { paused, isWanted } = record
  return { through, firings, open, settled, times: text, ...zoneOf(times), paused, isWanted }
}

const zoneOf = ({ zone }: Times): Pick<ScheduleRecord, 'zone'> => (zone === undefined ? {} : { zone })

/**
 * Computes the time ranges in which no run has started. Needed for records from release 0.1.0, which did not store
 * these ranges. The ranges are the gaps between the runs in the record's history.
 *
 * If the history has reached its size limit, older entries may have been dropped. All runs before the oldest remaining
 * entry are then treated as started, because release 0.1.0 started runs in chronological order.
 */
function openBetween({ through, firings }: StoredRecord, times: Times): readonly Range[] {
  const begun = firings.map(({ scheduledAt }) => Date.parse(scheduledAt)).sort((x, y) => x - y)
  let first = firings.length < historyMax ? 0 : (begun.shift() ?? 0) + 1
  const open: Range[] = []
  for (const at of [...begun, through + 1]) {
    if (hasTimes(times, first, at - 1)) open.push([first, at - 1])
    first = at + 1
  }
  return open.slice(-openMax)
}

function hasTimes(times: Times, first: number, last: number): boolean {
  return first <= last && (times.next(first - 1) ?? Infinity) <= last
}

const isIn =
  (at: number) =>
  ([first, last]: Range): boolean =>
    first <= at && at <= last

/** Whether the run scheduled for `at` may already have started. */
export function hasBegun({ through, open }: ScheduleRecord, at: number): boolean {
  return at <= through && !open.some(isIn(at))
}

/** Returns the first scheduled time after `after` whose run has not started. */
export function nextOpen(record: ScheduleRecord, times: Times, after: number): number | undefined {
  let next = times.next(after)
  while (next !== undefined && hasBegun(record, next)) {
    const past = next
    const firsts = record.open.map(([first]) => first).filter((first) => first > past)
    next = times.next(
      minOf(
        firsts.map((first) => first - 1),
        record.through,
      ),
    )
  }
  return next
}

/**
 * Returns a copy of the schedule record that marks the run `firing` as started. If `leavesOpen` is true, earlier runs
 * that were skipped can still start later. Those runs are needed if the wall clock has jumped ahead and is later set
 * back.
 */
export function withFiring(
  record: ScheduleRecord,
  times: Times,
  firing: FiringRecord,
  leavesOpen: boolean,
): ScheduleRecord {
  const at = Date.parse(firing.scheduledAt)
  const { through, open } = record
  const range = open.find(isIn(at)) ?? ([through + 1, at] as const)
  const rest = [...(leavesOpen ? [[range[0], at - 1] as const] : []), [at + 1, range[1]] as const].filter(
    ([first, last]) => hasTimes(times, first, last),
  )
  return {
    ...record,
    through: Math.max(through, at),
    firings: [...record.firings, firing].slice(-historyMax),
    open: [...open.filter((each) => each !== range), ...rest].slice(-openMax),
    settled: at,
    isWanted: undefined,
  }
}

/** Returns a copy of the record with `change` applied to the history entry for `scheduledAt`. */
export function withChange(record: ScheduleRecord, scheduledAt: string, change: Partial<StoredFiring>): ScheduleRecord {
  const firings = record.firings.map((stored) =>
    stored.scheduledAt === scheduledAt ? { ...stored, ...change } : stored,
  )
  return { ...record, firings }
}

/** Records the end of the last firing's job, which the next firing is about to replace. */
export function withJobEnd(record: ScheduleRecord, { state, error }: FiredJob): ScheduleRecord {
  const isUnfinished = state === 'waiting' || state === 'running'
  const end = error !== undefined ? 'failed' : isUnfinished ? 'replaced' : state
  return withChange(record, record.firings.at(-1)?.scheduledAt ?? '', {
    job: { state: end, error: error?.slice(0, 200) },
  })
}

/** The records of a job that has ended: its result or cancellation in `ended`, or its dead letter in `failed`. */
import { ttlMsMax } from '../../tree/operation.ts'
import { isNodeName } from '../../tree/path.ts'
import { dataBytesMax } from '../../tree/request-limits.ts'
import { labelsIn, numberOr, recordIn, textOr, withValueOf } from './records.ts'
import { type ErrorList, errorsIn } from './run-record.ts'

/** How long a dead letter is kept at least: a week. Below feature level 12 and on ZooKeeper, it then expires. */
export const deadLetterKeptMs = 604_800_000

/** Returns the TTL of a job's dead letter. `defaultMs` applies to a job without `failedKeptMs` and an order key. */
export function deadLetterTtlOf(job: Readonly<Record<string, unknown>>, defaultMs?: number): number | undefined {
  if (labelsIn(job).orderKey !== '') return undefined
  const ms = numberOr(job['failedKeptMs'], 0)
  return Number.isInteger(ms) && ms > 0 && ms <= ttlMsMax ? ms : defaultMs
}

const keyLength = 32

/** The name to which a dead letter is moved when a later job with its id also fails. */
export const asideNameOf = (job: string, key: string): string => `${job}~${key}`

/** Reverses `asideNameOf`. Without the dead letter's `key`, the result is only a guess from the name. */
export const originalNameOf = (name: string, key: string = name.slice(-keyLength)): string =>
  key.length === keyLength && name.endsWith(`~${key}`) && isNodeName(name.slice(0, -keyLength - 1))
    ? name.slice(0, -keyLength - 1)
    : name

/** The record that precedes a job's result. */
export interface ResultRecord {
  /** The czxid of the job's node. */
  readonly czxid: string
  readonly retryOf?: readonly string[] | undefined
  readonly startedAt: number | undefined
  /** Omitted if 1. */
  readonly attempt: number | undefined
  /** Omitted if 0. */
  readonly failures: number | undefined
  /** Omitted if it equals the job's name. */
  readonly key: string | undefined
  /** The job's value in base64. */
  readonly value: string | undefined
  /** The reason why the result could not be stored. */
  readonly unreadable?: string | undefined
}

/** The last failure of a job. A dead letter is the job's own data, with this record in the field `failed`. */
export interface FailureRecord {
  readonly czxid: string
  readonly failures: number
  readonly error: string | undefined
  readonly errors: ErrorList | undefined
  readonly attempt: number | undefined
  readonly startedAt?: number | undefined
  /** The worker's name, and its process. */
  readonly by?: string | undefined
  readonly process?: unknown
  readonly stack?: string | undefined
  /** The failed steps that `retry()` runs again: those from a history position on, and a list of earlier positions. */
  readonly retryFrom?: number | undefined
  readonly retryAlso?: unknown
}

export type OutcomeRecord =
  | ({ readonly state: 'done' | 'cancelled' } & ResultRecord)
  | ({ readonly state: 'failed' } & FailureRecord)

export function parseFailure(stored: unknown): FailureRecord {
  const { czxid, failures, error, errors, attempt, startedAt, by, process, stack, retryFrom, retryAlso } = Object(
    stored,
  ) as Readonly<Record<string, unknown>>
  return {
    czxid: textOr(czxid, ''),
    failures: numberOr(failures, 1),
    error: textOr(error, undefined),
    errors: errorsIn(errors),
    attempt: numberOr(attempt, undefined),
    startedAt: numberOr(startedAt, undefined),
    by: textOr(by, undefined),
    process,
    stack: textOr(stack, undefined),
    retryFrom: numberOr(retryFrom, undefined),
    retryAlso,
  }
}

export const parseDeadLetter = (data: Uint8Array | undefined): FailureRecord =>
  parseFailure(recordIn(data, dataBytesMax)['failed'])

/** Parses a record in `ended`. A dead letter is moved there when the next one replaces it. */
export function parseOutcome(record: Readonly<Record<string, unknown>>): OutcomeRecord {
  const { failed, cancelled, czxid, startedAt, attempt, failures, key, value, unreadable } = record
  if (failed !== undefined) return { state: 'failed', ...parseFailure(failed) }
  return {
    state: cancelled === true ? 'cancelled' : 'done',
    czxid: textOr(czxid, ''),
    startedAt: numberOr(startedAt, undefined),
    attempt: numberOr(attempt, undefined),
    failures: numberOr(failures, undefined),
    key: textOr(key, undefined),
    value: textOr(value, undefined),
    unreadable: unreadable === undefined ? undefined : textOr(unreadable, 'unknown reason'),
  }
}

/**
 * Builds a dead letter from a job and its last failure. Omits the job's payload if the dead letter would otherwise
 * exceed the node size limit, which can happen if another program wrote the job.
 */
export function encodeDeadLetter(item: Uint8Array | undefined, failure: Uint8Array, isBrief: boolean): Uint8Array {
  const { hasValue, ...record } = recordIn(item)
  // With its stack trace and earlier errors, a dead letter is several times as large as a small job.
  const failed = isBrief ? { ...recordIn(failure), stack: undefined, errors: undefined } : recordIn(failure)
  const whole = withValueOf(item, { ...record, failed, hasValue })
  return whole.length <= dataBytesMax ? whole : withValueOf(undefined, { ...record, failed })
}

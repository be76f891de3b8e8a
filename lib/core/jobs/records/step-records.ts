/** The records and limits of step histories (step-history.ts), shared by the state machine and the workers. */

import { isNodeName } from '../../tree/path.ts'
import { dataBytesMax } from '../../tree/request-limits.ts'
import { hasPrefix, recordIn, startOptionsOf, textOr, withValueOf } from './records.ts'
import { type Suspension, suspensionIn } from './run-record.ts'

/** Identifies the step that waits for a child job: the parent's queue, the parent's node name and the step's name. */
export interface ParentLink {
  readonly root: string
  readonly job: string
  readonly step: string
}

/**
 * The `parent` field in a child job's submission. It must be the first field of the JSON record, because the state
 * machine recognizes a child submission by the record's leading bytes. The field is removed before the job is stored.
 */
export interface ChildRequest extends ParentLink {
  readonly worker: string
  /** The czxid of the parent job's assignment node, used as a fencing token. */
  readonly token: string
  /** The position up to which the worker has read the parent's history. */
  readonly position: number
  /** Whether the submission resets the parent's failure count. */
  readonly resets?: boolean | undefined
}

/**
 * The `handover` field in the submission with which a job replaces itself (step-handover.ts). Like `parent`, it must be
 * the first field of the record, and is removed before the job is stored.
 */
export interface Handover {
  /** The key of the job that is replaced. */
  readonly key: string
  /** The positions of the events that the job has read. */
  readonly read: readonly number[]
  /** Set if the submission is known to come from the job itself, so that it must not outlive the job. */
  readonly isOwn?: true | undefined
}

/** The attempts of a step that has no outcome yet. */
export interface StepNote {
  /** The czxid of the job's node. `retry()` creates a new node, and so gives every step new attempts. */
  readonly job: string
  readonly failures: number
  /** The error message of the last failure. */
  readonly error?: string | undefined
  /** Set while the step executes: the `attempt` of the run that executes it. */
  readonly startedIn?: number | undefined
}

/**
 * The metadata of an entry in a job's step history. In the stored entry, the step's result or the event's payload
 * follows this metadata.
 */
export interface StepRecord {
  /**
   * The type of the history entry:
   *
   * - `step`: a step finished, or a sleep ended.
   * - `wait`: the job started to sleep or to wait for an event.
   * - `event`: an event arrived, or the wait for it timed out.
   * - `child`: a child job was submitted.
   * - `result`: a child job finished.
   * - `staged`: the provisional outcome of a step that uses `step.write`, or a `note` on a step's attempts.
   * - `commit`: makes a `staged` outcome final.
   * - `retry`: the job became a dead letter. If the job is retried, it ignores the failures at or after position
   *   `of`, and those at the positions in `also`.
   */
  readonly kind: 'step' | 'wait' | 'event' | 'child' | 'result' | 'staged' | 'commit' | 'retry'
  /** The percent-encoded name of the step. */
  readonly name: string
  readonly error?: string | undefined
  /** The number of attempts of a step that has failed permanently. Absent before release 0.5.0. */
  readonly failures?: number | undefined
  /** When a `wait` or `child` entry or a note was written, in milliseconds on the replicated log's clock. */
  readonly clockMs?: number | undefined
  /** The duration of a sleep, the timeout of a wait, or the backoff in a note. */
  readonly ms?: number | undefined
  readonly isSleep?: boolean | undefined
  readonly isTimeout?: boolean | undefined
  /** Whether the event was sent without a value. */
  readonly isBare?: boolean | undefined
  readonly note?: StepNote | undefined
  /** Whether this failure is disregarded when the job is retried, so that the step runs again. */
  readonly isVoid?: boolean | undefined
  /** Whether this entry resets the job's failure count. */
  readonly resets?: boolean | undefined
  /**
   * The position of the entry to which a `commit` or `retry` entry refers, of the note that a note overwrites, or of the
   * inner step's failure that made a step fail.
   */
  readonly of?: number | undefined
  readonly also?: readonly number[] | undefined
}

/**
 * The maximum number of nodes in a job's step history. Child job outcomes are appended even beyond this limit, because
 * they must not be lost.
 */
export const historyNodesMax = 20_000
/** The maximum number of events per job, so that senders cannot fill the history. */
export const eventsMax = 1000
/** The limit for an event that the job waits for. It is higher, so that unread events do not keep that event out. */
export const awaitedEventsMax: number = eventsMax + 100
export const eventBytesMax = 0x1_0000
/** The maximum length of a percent-encoded step name. */
export const stepNameMax = 600
/** The number of characters kept from the error of a child job. */
export const stepErrorMax = 200

/** Parses a list of history positions. */
export const positionsIn = (value: unknown): readonly number[] =>
  Array.isArray(value) ? value.filter((position): position is number => Number.isSafeInteger(position)) : []

export const isStepName = (name: unknown): name is string =>
  typeof name === 'string' && name.length <= stepNameMax && isNodeName(name)

/**
 * Returns the name of the znode that holds a job's step history. `key` is the job's unique 32-digit hex key. Returns
 * undefined if the key is invalid, which means that the job was created outside the job API.
 */
export const historyNameOf = (job: string, key: unknown): string | undefined =>
  typeof key === 'string' && /^[\da-f]{32}$/.test(key) ? `${job}@${key}` : undefined

/** The inverse of `historyNameOf`: removes the `@` and the key. */
export const jobOfHistory = (history: string): string => history.slice(0, -33)

/**
 * Reads the unique key that links a job or dead letter to its step history. Returns an empty string if the stored
 * record has no key or the key is not a string.
 */
export const keyIn = (data: Uint8Array | undefined): string =>
  startOptionsOf(data).key || textOr(recordIn(data, dataBytesMax)['key'], '')

/** A stored record whose fields may have any type, because another program may have written it. */
export type Unchecked<T> = { readonly [Field in keyof T]?: unknown }

/** Adds the `parent` field to a job's data. */
export const withParent = (job: Uint8Array, parent: ChildRequest): Uint8Array =>
  withValueOf(job, { parent, ...recordIn(job) })

export const isChildSubmission = (data: Uint8Array): boolean => hasPrefix(data, '{"parent":')

/** Separates the `parent` field of a submission from the job's record. */
export function splitParent(data: Uint8Array): {
  readonly request: Unchecked<ChildRequest>
  readonly record: Readonly<Record<string, unknown>>
} {
  const { parent, ...record } = recordIn(data)
  return { request: Object(parent), record }
}

/** Adds the `handover` field to a job's data. */
export const withHandover = (job: Uint8Array, handover: Handover): Uint8Array =>
  withValueOf(job, { handover, ...recordIn(job) })

/** Separates the `handover` field of a submission, if it has one, from the job's data. */
export function splitHandover(data: Uint8Array): { readonly job: Uint8Array; readonly handover?: Unchecked<Handover> } {
  if (!hasPrefix(data, '{"handover":')) return { job: data }
  const { handover, ...record } = recordIn(data)
  const job = withValueOf(data, record)
  return handover === undefined || job.length > dataBytesMax ? { job: data } : { job, handover: Object(handover) }
}

/**
 * Whether a job's own replacement comes too late, because the job has been cancelled or replaced by another submission.
 * A repeated submission finds its own key, and is not late.
 */
export function isLateHandover(
  handover: Unchecked<Handover> | undefined,
  job: { readonly data: Uint8Array | undefined } | undefined,
  replacement: Uint8Array,
): boolean {
  const { key, isOwn } = handover ?? {}
  return isOwn === true && (job === undefined || ![key, keyIn(replacement)].includes(keyIn(job.data)))
}

export const parseEntry = (data: Uint8Array | undefined): Unchecked<StepRecord & { hasValue: true }> => recordIn(data)

/** Builds the entry of an event from the data that `job.send` has sent. `isSentEvent` relies on its first field. */
export function encodeEvent(sent: Uint8Array, isBare: true | undefined): Uint8Array {
  const { name, hasValue } = parseEntry(sent)
  return withValueOf(sent, { kind: 'event', name, hasValue, isBare })
}

export const isSentEvent = (entry: Uint8Array): boolean =>
  hasPrefix(entry, '{"kind":"event"') && parseEntry(entry).isTimeout !== true

/** Whether an entry starts the wait for this event. Checks the first field, so that most entries are not parsed. */
export function isWaitFor(event: string, entry: Uint8Array): boolean {
  if (!hasPrefix(entry, '{"kind":"wait"') && !hasPrefix(entry, '{"resets":')) return false
  const { kind, name, isSleep } = parseEntry(entry)
  return kind === 'wait' && name === event && isSleep !== true
}

/** The data of a `suspend` report. */
export interface SuspendRequest {
  /** When the job resumes at the latest, on the replicated log's clock. */
  readonly dueAt: number | undefined
  readonly suspended: Suspension
}

export function parseSuspendRequest(data: Uint8Array): SuspendRequest {
  const { dueAt, suspended } = recordIn(data)
  return { dueAt: typeof dueAt === 'number' ? dueAt : undefined, suspended: suspensionIn(suspended) }
}

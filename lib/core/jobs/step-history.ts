/**
 * The step history of a job: an append-only log of its step results, timers, events and child jobs.
 *
 *     <queue>/steps/<id>@<key>               the history; its version counts the events that were sent to the job
 *     <queue>/steps/<id>@<key>/<position>    an entry, named after the number of nodes that precede it
 *     <queue>/steps/<id>@<key>/@<name>       holds the deadline for an event, or is empty once the name is used
 *     <queue>/steps/<id>@<key>/+<name>       tracks a child job (step-children.ts)
 *
 * Only a note on a step's attempts is ever overwritten, so that retries do not fill the history.
 *
 * The history is stored outside the job's node, because clients of release 0.2.0 cannot cancel a job whose node has
 * extra children. Its name includes the job's key, so a retried job keeps its history, while a replaced job gets a new
 * key and an empty history. step-sweeper.ts deletes a history once its job is gone.
 *
 * Workers use optimistic concurrency: a request to append or suspend includes the position up to which the worker has
 * read, and is rejected if the history has grown since. Every run therefore sees the entries in the same order, and a
 * job cannot miss an event while it is being suspended.
 */

import { hasLevel5Worker } from '../old-rules/jobs-level-5.ts'
import type { JobCommandOutcome } from '../tree/decisions.ts'
import { pathLengthMax } from '../tree/request-limits.ts'
import type { Znode } from '../tree/znode.ts'
import { isExemptEntry } from './exempt-steps.ts'
import type { Folder } from './folder.ts'
import type { QueueNodes } from './queue-nodes.ts'
import { recordIn, runIn, toBytes, withValueOf } from './records/records.ts'
import { indefiniteMs, type RunRecord } from './records/run-record.ts'
import {
  awaitedEventsMax,
  encodeEvent,
  eventBytesMax,
  eventsMax,
  historyNameOf,
  historyNodesMax,
  isSentEvent,
  isStepName,
  isWaitFor,
  keyIn,
  parseEntry,
  parseSuspendRequest,
  stepNameMax,
} from './records/step-records.ts'

const lineEnd = 10

/** Resets the failure count of a job that has made progress. */
export function resetFailures(item: Folder): void {
  const run = { ...runIn(item.child('run')?.data), failures: 0, error: undefined, errors: undefined }
  item.write('run', toBytes(run satisfies RunRecord))
}

/** A handle on the history of one job during one log entry. The history's node is created by the first append. */
export class StepHistory {
  readonly path: string
  readonly #queue: QueueNodes
  readonly #job: Znode
  readonly #jobName: string
  readonly #name: string
  #folder: Folder | undefined

  private constructor(queue: QueueNodes, jobName: string, job: Znode, name: string) {
    this.path = `${queue.path}/steps/${name}`
    this.#queue = queue
    this.#job = job
    this.#jobName = jobName
    this.#name = name
    this.#folder = queue.find('steps')?.open(name)
  }

  /** Returns the history of a job or a dead letter, or undefined if the job cannot have a history. */
  static of(queue: QueueNodes, jobName: string, job: Znode): StepHistory | undefined {
    const name = historyNameOf(jobName, keyIn(job.data))
    if (name === undefined || !queue.rules.runsSteps) return undefined
    const history = new StepHistory(queue, jobName, job, name)
    const isUsable =
      history.path.length + 2 + stepNameMax <= pathLengthMax && history.#folder?.node.mode !== 'ephemeral'
    return isUsable ? history : undefined
  }

  /** The position of the next entry. */
  get position(): number {
    return this.#folder?.node.numChildren ?? 0
  }

  /** The data of the history's own node, which links a child job to its parent. */
  get data(): Uint8Array | undefined {
    return this.#folder?.node.data
  }

  /** Creates the history's node with the job's ACL, unless the node exists. */
  ensure(data?: Uint8Array): Folder {
    if (this.#folder !== undefined) return this.#folder
    const parent = this.#queue.ensure('steps')
    parent.put(this.#name, data, undefined, this.#job)
    this.#folder = parent.open(this.#name) as Folder
    return this.#folder
  }

  marker(name: string): Znode | undefined {
    return this.#folder?.child(name)
  }

  /**
   * Whether the history's node limit and all hard quotas leave room for an entry of this size, plus the marker node
   * that accompanies an event or a child job.
   */
  hasRoom(bytes: number): boolean {
    return this.position < historyNodesMax && !this.#queue.exceedsQuota(2, bytes, this.path)
  }

  /** See `isExemptEntry`. */
  exempts(data: Uint8Array, token?: bigint): boolean {
    return isExemptEntry(this.#folder?.node, data.length, token)
  }

  /**
   * Appends an entry to the step history. Returns false if the entry's znode already exists, which can happen only if
   * the history was modified outside the job API.
   */
  append(data: Uint8Array): boolean {
    const folder = this.ensure()
    const name = `${this.position}`
    if (folder.child(name) !== undefined) return false
    folder.put(name, data)
    return true
  }

  /** Appends an entry from the worker that runs the job, and returns whether the entry was accepted. */
  record(item: Folder, data: Uint8Array): boolean {
    const record = parseEntry(data)
    const { kind, name, resets, note, of, ms, isSleep } = record
    if (!isStepName(name)) return false
    const { context } = this.#queue
    const { clockMs } = context.stamp
    const isNote = note !== undefined && this.#queue.rules.overwritesNotes
    const entry = kind === 'wait' || isNote ? withValueOf(undefined, { ...record, clockMs }) : data
    if (isNote && of !== undefined) return this.#overwriteNote(of, entry)
    if (!this.hasRoom(data.length)) return false
    if (!(kind === 'event' ? this.#appendEvent(name, entry) : this.append(entry))) return false
    const hasDeadline =
      kind === 'wait' && typeof ms === 'number' && isSleep !== true && this.#queue.rules.rejectsLateEvents
    if (hasDeadline && this.marker(`@${name}`) === undefined)
      this.ensure().put(`@${name}`, toBytes({ dueAt: clockMs + ms }))
    if (resets === true) resetFailures(item)
    return true
  }

  #overwriteNote(position: unknown, entry: Uint8Array): boolean {
    if (typeof position !== 'number') return false
    const node = this.marker(`${position}`)
    if (node === undefined || parseEntry(node.data).note === undefined) return false
    if (this.#queue.exceedsQuota(0, entry.length - node.dataLength, this.path)) return false
    this.ensure().write(`${position}`, entry)
    return true
  }

  /** Appends an event from `job.send`, and wakes the job. */
  send(data: Uint8Array): JobCommandOutcome {
    const { name, hasValue } = parseEntry(data)
    if (!isStepName(name) || data.length > eventBytesMax + 2 * stepNameMax) return 'tooLarge'
    const { context } = this.#queue
    // A late event is rejected even if no worker has recorded the timeout yet.
    if (context.stamp.clockMs >= this.#acceptsUntil(name)) return 'exists'
    if (!this.#hasRoomForEvent(name)) return 'full'
    if (!this.hasRoom(data.length)) return 'quota'
    const isEmpty = hasValue !== true || data.indexOf(lineEnd) === data.length - 1
    const isBare = (isEmpty && this.#queue.rules.marksEmptyEvents && !hasLevel5Worker(this.#queue)) || undefined
    if (!this.#addEvent(name, encodeEvent(data, isBare))) return 'denied'
    this.wake(false)
    return 'applied'
  }

  get #eventsMax(): number {
    return this.#queue.rules.reservesRoomForAwaitedEvents ? awaitedEventsMax : eventsMax
  }

  #hasRoomForEvent(name: string): boolean {
    const count = this.#folder?.node.version ?? 0
    if (count < eventsMax) return true
    return count < this.#eventsMax && this.awaits(name)
  }

  /** Whether the job has begun to wait for this event. */
  awaits(name: string): boolean {
    for (let position = this.position - 1; position >= 0; position -= 1) {
      const entry = this.marker(`${position}`)?.data
      if (entry !== undefined && isWaitFor(name, entry)) return true
    }
    return false
  }

  /** Appends an event's entry that was read from another history. */
  addEvent(entry: Uint8Array): void {
    const { name } = parseEntry(entry)
    if (isStepName(name)) this.#addEvent(name, entry)
  }

  /** Returns copies of the entries that `send` has appended, oldest first, if the session may read them. */
  readEvents(isWanted: (position: number) => boolean): Uint8Array[] {
    const events: Uint8Array[] = []
    const count = Math.min(this.#folder?.node.version ?? 0, this.#eventsMax)
    for (let position = 0; position < this.position && events.length < count; position += 1) {
      const node = isWanted(position) ? this.marker(`${position}`) : undefined
      if (node?.data === undefined || !isSentEvent(node.data)) continue
      if (this.#queue.access.may('r', node)) events.push(node.data.slice())
    }
    return events
  }

  /** Appends an event that was sent to the job, and counts it. */
  #addEvent(name: string, entry: Uint8Array): boolean {
    if (!this.#appendEvent(name, entry)) return false
    this.#queue.ensure('steps').write(this.#name, this.data?.slice())
    return true
  }

  /** Appends an event or a timeout, unless the name is used. */
  #appendEvent(name: string, data: Uint8Array): boolean {
    if (this.#acceptsUntil(name) === Number.NEGATIVE_INFINITY || !this.append(data)) return false
    this.ensure().write(`@${name}`, undefined)
    return true
  }

  /** The time until which an event with this name is accepted, on the log's clock. `-Infinity` if the name is used. */
  #acceptsUntil(name: string): number {
    const marker = this.marker(`@${name}`)
    if (marker === undefined) return Number.POSITIVE_INFINITY
    const { dueAt } = recordIn(marker.data)
    return typeof dueAt === 'number' && this.#queue.rules.rejectsLateEvents ? dueAt : Number.NEGATIVE_INFINITY
  }

  /**
   * Marks the job as suspended, either indefinitely or until the `dueAt` time in `data` (on the replicated log's
   * clock). The caller must delete the node that assigns the job to its worker.
   */
  suspend(item: Folder, data: Uint8Array): void {
    const { attempt, failures, error, errors, of, by } = runIn(item.child('run')?.data)
    const { dueAt, suspended } = parseSuspendRequest(data)
    const pauseMs = dueAt !== undefined ? Math.max(0, dueAt - this.#queue.context.stamp.clockMs) : indefiniteMs
    this.ensure()
    item.write('run', toBytes({ attempt, failures, error, errors, of, by, pauseMs, suspended } satisfies RunRecord))
  }

  /**
   * Wakes a suspended job by making it due. Does nothing if the job is not suspended, for example during a retry
   * backoff.
   *
   * If a child job triggers the wake-up while other children are still pending, the wake-up is delayed by up to
   * `batchMs`. Each run replays the whole step history, so it is cheaper to handle several outcomes in one run.
   */
  wake(isChild: boolean): void {
    const item = this.#queue.find('items')?.open(this.#jobName)
    const node = item?.child('run')
    if (node === undefined || item?.node.czxid !== this.#job.czxid) return
    const { suspended, pauseMs = 0, ...run } = runIn(node.data)
    if (suspended === undefined) return
    const children = suspended.children - 1
    const leftMs = node.touchedClockMs + pauseMs - this.#queue.context.stamp.clockMs
    const delayMs = isChild && children > 0 ? Math.min(leftMs, suspended.batchMs) : 0
    const record = delayMs > 0 ? { ...run, pauseMs: delayMs, suspended: { ...suspended, children } } : run
    item.write('run', toBytes(record satisfies RunRecord))
  }
}

/**
 * Admission control for the calls of one remote client. Calls are queued while the client is behind on reading replies,
 * or while too many calls are in flight. The rejection of an unauthorized call goes through the session's reply queue,
 * so that it cannot overtake the replies to earlier calls.
 */

import type { SharedLimit } from '../../base/shared-limit.ts'
import { weightOf } from '../../base/weight.ts'
import type { CallResult, SessionCall, SessionLink } from '../../ports/session-link.ts'
import { callWeightMax, frameWeightMax } from '../protocol/weight.ts'
import { forbiddenPath, type Grant, needsRoot } from './grant.ts'
import { createRoot } from './granted-root.ts'
import type { ClientHosting, ServedLimits } from './serving.ts'

/**
 * The maximum number and total size of the calls admitted in one batch. A full batch takes about a millisecond to
 * process, so a large backlog of calls cannot block the event loop.
 */
const callsAtOnce = 256
const weightAtOnce = 4 * frameWeightMax
/** Calls up to this estimated size in bytes do not count towards the byte limit for in-flight calls. */
const lightWeight = 256

interface WaitingCall {
  readonly call: SessionCall
  readonly weight: number
}

export class AdmittedCalls {
  readonly #link: SessionLink
  readonly #grant: Grant
  readonly #hosting: ClientHosting
  readonly #limits: ServedLimits
  /** The limit on in-flight writes that all clients share. */
  readonly #allWrites: SharedLimit
  /** Called when the attempt to create the client's chroot node has finished, so that queued calls can proceed. */
  readonly #rootKnown: () => void
  #waiting: WaitingCall[] = []
  #waitingBytes = 0
  #count = 0
  /**
   * `'awaited'` while the member is creating the client's chroot node, during which calls are held back. `'refused'` if
   * the node could not be created, until the client sends further calls.
   */
  #root: 'awaited' | 'refused' | undefined
  /** The cxid of each in-flight write, by call id. */
  readonly #openWrites = new Map<number, number>()
  /** The estimated size of each in-flight call that is larger than `lightWeight`, by call id. */
  readonly #heavy = new Map<number, number>()
  #heavyBytes = 0

  constructor(
    link: SessionLink,
    grant: Grant,
    hosting: ClientHosting,
    { limits, allWrites }: { readonly limits: ServedLimits; readonly allWrites: SharedLimit },
    rootKnown: () => void,
  ) {
    this.#link = link
    this.#grant = grant
    this.#hosting = hosting
    this.#limits = limits
    this.#allWrites = allWrites
    this.#rootKnown = rootKnown
  }

  /** The total number of calls received from the client. */
  get count(): number {
    return this.#count
  }

  /**
   * The number of calls that have been dequeued. The member acknowledges a call only after dequeuing it. This applies
   * backpressure, because the client stops sending when its unacknowledged calls fill the send window.
   */
  get takenCount(): number {
    return this.#count - this.#waiting.length
  }

  /** The approximate size of the queued and in-flight calls, in bytes. */
  get weight(): number {
    return this.#waitingBytes + this.#heavyBytes
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /** Whether the queue has exceeded its limits, which happens only if the client ignores flow control. */
  get areTooMany(): boolean {
    const { waitingCallsMax, waitingBytesMax } = this.#limits
    return this.#waiting.length > waitingCallsMax || this.#waitingBytes > waitingBytesMax
  }

  add(calls: readonly SessionCall[]): void {
    if (this.#root === 'refused' && calls.length > 0) this.#root = undefined
    this.#count += calls.length
    for (const call of calls) {
      const weight = weightOf(call)
      this.#waiting.push({ call, weight })
      this.#waitingBytes += weight
    }
  }

  clear(): void {
    this.#waiting = []
    this.#waitingBytes = 0
    this.#allWrites.add(-this.#openWrites.size)
    this.#openWrites.clear()
  }

  /**
   * Submits one batch of queued calls to the session, stopping early if `hasRoom` returns false. Returns whether more
   * calls are ready to be submitted in the next event-loop turn.
   */
  take(hasRoom: () => boolean, answeredThrough: number): boolean {
    let count = 0
    let taken = 0
    while (count < this.#waiting.length && count < callsAtOnce && taken < weightAtOnce && hasRoom() && this.#hasRoom) {
      const next = this.#waiting[count] as WaitingCall
      if (this.#lacksRoot(next.call) && this.#rejectionOf(next) === undefined) {
        this.#createRoot()
        continue
      }
      this.#waitingBytes -= next.weight
      taken += next.weight
      this.#pass(next, answeredThrough)
      count += 1
    }
    if (count > 0) this.#waiting.splice(0, count)
    return this.#waiting.length > 0 && hasRoom() && this.#hasRoom
  }

  get #hasRoom(): boolean {
    const { openWritesMax, openBytesMax } = this.#limits
    const { size } = this.#openWrites
    const mayWrite = size < openWritesMax && this.#allWrites.hasRoomFor(size)
    return this.#root !== 'awaited' && mayWrite && this.#heavyBytes <= openBytesMax
  }

  /**
   * Whether the call requires the client's chroot node and the node does not exist. The result is not cached, because
   * the application may delete the node at any time.
   */
  #lacksRoot(call: SessionCall): boolean {
    // A missing chroot node is normally created before the call runs, but that requires a quorum. Without a quorum, let
    // a read proceed against the local replica instead of blocking it.
    const mayWait = call.kind !== 'read' || this.#hosting.serving
    return mayWait && needsRoot(call, this.#grant) && this.#hosting.hasNode?.(this.#grant.root) === false
  }

  #createRoot(): void {
    this.#root = 'awaited'
    const { door: sessionFactory, clock } = this.#hosting
    createRoot(sessionFactory, clock, this.#grant.root, (isThere) => {
      this.#root = isThere ? undefined : 'refused'
      this.#rootKnown()
    })
  }

  #rejectionOf({ call, weight }: WaitingCall): CallResult | undefined {
    if (call.kind === 'read' && weight > callWeightMax) {
      const reason = `the request is ${weight} bytes, but the limit is ${callWeightMax} bytes: split it into smaller requests`
      return { type: 'error', code: 'COORD_TOO_LARGE', reason }
    }
    if (this.#root === 'refused' && this.#lacksRoot(call)) {
      const reason = "the member could not create the client's root: check the quotas above it and the memory budget"
      return { type: 'error', code: 'COORD_NO_AUTH', path: this.#grant.root, reason }
    }
    const path = forbiddenPath(call, this.#grant)
    return path === undefined ? undefined : { type: 'error', code: 'COORD_NO_AUTH', path }
  }

  #pass(next: WaitingCall, answered: number): void {
    const { call, weight } = next
    const rejection = this.#rejectionOf(next)
    // A write with a cxid stays with its session until it is answered.
    if (call.kind === 'cancel' && !this.#openWrites.get(call.id)) this.#lighten(call.id)
    else if (call.kind !== 'cancel' && weight > lightWeight) {
      this.#heavy.set(call.id, weight)
      this.#heavyBytes += weight
    }
    if (call.kind === 'write') {
      this.#openWrites.set(call.id, call.cxid ?? 0)
      this.#allWrites.add(1)
      // Members cache write results for deduplication, and evict them up to the sequence number `answeredThrough`
      // that the client sends. Raise that number to at least the last write whose reply the client has acknowledged, so
      // that a faulty client cannot keep results cached forever.
      this.#link.call({ ...call, answeredThrough: Math.max(call.answeredThrough ?? 0, answered) }, rejection)
      return
    }
    // If the client reuses a stream id, the new stream replaces the old stream.
    if (call.kind === 'read' && call.read.type === 'openStream' && rejection === undefined)
      this.#link.call({ kind: 'closeStream', id: call.read.stream })
    this.#link.call(call, rejection)
  }

  #lighten(id: number): void {
    this.#heavyBytes -= this.#heavy.get(id) ?? 0
    this.#heavy.delete(id)
  }

  /** Stops counting a call as in flight once it has been answered. Returns the call's cxid if it was a write. */
  onAnswered(id: number): number | undefined {
    const cxid = this.#openWrites.get(id)
    if (this.#openWrites.delete(id)) this.#allWrites.add(-1)
    this.#lighten(id)
    return cxid
  }
}

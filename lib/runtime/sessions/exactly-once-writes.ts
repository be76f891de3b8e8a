/**
 * Exactly-once writes for a session (design D11). Each write gets the next cxid when it is first sent. The write is
 * retained until this member has applied its log entry, and is resent to each new leader. The state machine executes
 * each cxid once, in order.
 */

import { IdQueue } from '../../base/id-queue.ts'
import type { Identity } from '../../core/tree/acl.ts'
import type { TreeRequest, WriteRequest } from '../../core/tree/operation.ts'
import type { SessionId } from '../../core/tree/session-id.ts'

/** A call that is assigned a cxid when its write is sent. */
interface Numberable {
  cxid: number | undefined
}

interface UnansweredWrite<T> {
  request: WriteRequest
  readonly call: T
}

/** The session on whose behalf a write is sent. */
export interface Writer {
  readonly session: SessionId
  readonly generation: number
  readonly identities: readonly Identity[]
  readonly isConfined?: boolean
}

export class ExactlyOnceWrites<T extends Numberable> {
  /**
   * Whether the client that owns the session assigns the cxids. If so, the client also reports which replies it has
   * received.
   */
  readonly areNumberedByOwner: boolean
  readonly #submit: (request: TreeRequest) => void
  /** The writes that were sent but not applied yet, by cxid. Includes writes whose calls were cancelled. */
  #unanswered = new IdQueue<UnansweredWrite<T>>()
  #nextCxid: number
  /** Whether `#nextCxid` is known. For a session that the member numbers, only the attachment reveals it. */
  #isNumberKnown: boolean
  /**
   * The highest cxid for which the client has received the reply. Members may discard cached results up to this cxid.
   */
  #answeredThrough: number
  #gapSeenAt = 0

  /**
   * `answeredThrough` is the cxid of the last write whose reply the client has received. It is undefined if the member
   * assigns the cxids rather than the client.
   */
  constructor(answeredThrough: number | undefined, submit: (request: TreeRequest) => void) {
    this.areNumberedByOwner = answeredThrough !== undefined
    this.#answeredThrough = answeredThrough ?? 0
    this.#nextCxid = this.#answeredThrough + 1
    this.#isNumberKnown = this.areNumberedByOwner
    this.#submit = submit
  }

  /** The cxid of the next write. */
  get nextCxid(): number {
    return this.#nextCxid
  }

  /** The cxid of the last write that was sent, here or before the session moved. Infinite if it is not known yet. */
  get sentThrough(): number {
    return this.#isNumberKnown ? this.#nextCxid - 1 : Number.POSITIVE_INFINITY
  }

  /**
   * Initializes the sequence from the cxid that the ensemble expects next. Returns an error message if the ensemble has
   * lost acknowledged writes.
   */
  begin(nextCxid: number): string | undefined {
    if (!this.areNumberedByOwner) this.#answeredThrough = nextCxid - 1
    if (this.#answeredThrough >= nextCxid)
      return `the ensemble has lost writes that this session had completed: write ${this.#answeredThrough} was acknowledged, but the log ends at write ${nextCxid - 1}`
    this.#nextCxid = this.#answeredThrough + 1
    this.#isNumberKnown = true
    return undefined
  }

  /** Records that the owner has received the replies up to this cxid. */
  noteAnswered(through: number): void {
    this.#answeredThrough = Math.max(this.#answeredThrough, through)
  }

  send(call: T, operation: WriteRequest['operation'], { session, generation, identities, isConfined }: Writer): void {
    const cxid = this.#nextCxid
    this.#nextCxid += 1
    call.cxid = cxid
    const plain: WriteRequest = {
      type: 'write',
      session,
      generation,
      cxid,
      answeredThrough: this.#answeredThrough,
      operation,
      identities: identities.length === 0 ? undefined : identities,
    }
    const request = isConfined === true ? { ...plain, isConfined } : plain
    this.#unanswered.add(cxid, { request, call })
    this.#submit(request)
  }

  /** Returns the call of the pending write with this cxid. */
  callOf(cxid: number): T | undefined {
    return this.#unanswered.get(cxid)?.call
  }

  /** Returns the current operation of the pending write with this cxid. */
  operationOf(cxid: number): WriteRequest['operation'] | undefined {
    return this.#unanswered.get(cxid)?.request.operation
  }

  /** Replaces a pending write's operation. If the log already has the write, its cxid makes the replacement a duplicate. */
  replace(cxid: number, operation: WriteRequest['operation']): void {
    const write = this.#unanswered.get(cxid)
    if (write !== undefined) write.request = { ...write.request, operation }
  }

  /** Stops tracking a write after its entry has been applied. */
  finish(cxid: number): void {
    this.#unanswered.take(cxid)
    if (!this.areNumberedByOwner) this.#answeredThrough = cxid
  }

  /**
   * Returns the calls whose writes may still be applied, and frees the writes. The application can keep an ended
   * session for a long time, for example through a lock.
   */
  end(): readonly T[] {
    const calls = this.#unanswered.values().map(({ call }) => call)
    this.#unanswered = new IdQueue()
    return calls
  }

  /** Resends all pending writes in order, because a new leader may not have them. */
  sendAgain(): void {
    this.#gapSeenAt = 0
    this.#sendFrom(0)
  }

  /**
   * Resends the pending writes, starting at `nextCxid`, because the write with cxid `seen` reached the log while
   * earlier writes were missing. Each gap causes only one resend.
   */
  onGap(seen: number, nextCxid: number): void {
    if (seen <= this.#gapSeenAt) return
    this.#gapSeenAt = this.#nextCxid - 1
    this.#sendFrom(nextCxid)
  }

  #sendFrom(cxid: number): void {
    for (const { request } of this.#unanswered.values())
      if (request.cxid >= cxid) this.#submit({ ...request, answeredThrough: this.#answeredThrough })
  }
}

/** Decides whether the first call in a hosted session's queue can complete, and with which result. */
import type { Zxid } from '../../base/zxid.ts'
import { type Identity, noIdentities } from '../../core/tree/acl.ts'
import { joinPath } from '../../core/tree/path.ts'
import type { SessionId } from '../../core/tree/session-id.ts'
import type { CallResult, ReadOperation, SessionCall } from '../../ports/session-link.ts'
import type { ExactlyOnceWrites } from './exactly-once-writes.ts'
import { type AnsweredCall, type PendingCall, weightOfCall } from './pending-call.ts'
import type { Reader, ReadScheduler } from './read-scheduler.ts'
import type { ReadContext, SessionReads } from './session-reads.ts'

/** The part of `HostedSession` on which results depend. */
interface CallingSession extends Reader {
  readonly options: {
    readonly id: SessionId
    readonly takesOver: boolean
    readonly passwordHash: Uint8Array
    readonly readOnly?: boolean | undefined
  }
  readonly identities: readonly Identity[]
  readonly isConnected: boolean
  readonly isAttached: boolean
  noteProgress(at: number): void
}

/** The part of `SessionContext` on which results depend. */
interface ResultContext extends Pick<ReadContext, 'replica'> {
  readonly serving: boolean
  readonly readScheduler: ReadScheduler
  nowOrJustBefore(): number
  isBehind(session: CallingSession): void
}

/**
 * The read operations that always use or modify per-session state, such as the session's watches or ephemeral nodes.
 * Reads with an optional `watch` flag are checked separately.
 */
const concernsSession: ReadonlySet<ReadOperation['type']> = new Set([
  'getEphemerals',
  'addWatch',
  'removeWatches',
  'checkWatches',
  'resumeWatches',
  'openStream',
])

export class CallResults {
  /** The call id of the write that is about to be applied. The calls with lower ids are due. */
  writingId: number = Number.NEGATIVE_INFINITY
  readonly #session: CallingSession
  readonly #host: ResultContext
  readonly #reads: SessionReads
  readonly #writes: ExactlyOnceWrites<PendingCall>

  constructor(
    session: CallingSession,
    host: ResultContext,
    reads: SessionReads,
    writes: ExactlyOnceWrites<PendingCall>,
  ) {
    this.#session = session
    this.#host = host
    this.#reads = reads
    this.#writes = writes
  }

  /** Returns undefined if the call must wait. */
  resultOf(pending: PendingCall): CallResult | undefined {
    const { call, result, rejection, identities, readableAt, clockMs, precedingCxid } = pending
    if (call.kind === 'write') return result
    if (rejection !== undefined) return rejection
    if (call.kind === 'auth') return result
    if (call.id < this.writingId) return this.#dueResultOf(pending)
    if (!this.#host.serving || !this.#session.isConnected) return this.#staleResultOf(call)
    // The call has not started, because an earlier `auth` call is still being verified.
    if (identities === undefined) return undefined
    const isWaiting = call.kind !== 'read' || call.consistency === 'linearizable'
    if (isWaiting && readableAt === undefined) return undefined
    // A write that was aborted or timed out may still be in the outbox, where the read index has overtaken it.
    if (isWaiting && precedingCxid !== undefined && this.#writes.callOf(precedingCxid) !== undefined) return undefined
    if (isWaiting && (this.#host.replica.state.lastZxid < (readableAt as Zxid) || this.#awaitsExpiry(call, clockMs))) {
      this.#host.isBehind(this.#session)
      return undefined
    }
    if (call.kind !== 'read') return { type: 'done' }
    return this.#read(call, identities)
  }

  /** Completes a call that precedes the write that is about to be applied. */
  #dueResultOf({ call, identities = noIdentities }: PendingCall): CallResult | undefined {
    if (call.kind === 'awaitZxid' && call.zxid > this.#host.replica.state.lastZxid) {
      // The awaited entry follows the write, so no state satisfies both. The call keeps waiting.
      this.#host.isBehind(this.#session)
      return undefined
    }
    if (call.kind !== 'read') return { type: 'done' }
    this.#host.readScheduler.note(weightOfCall(call))
    let result: CallResult | undefined
    while (result === undefined) result = this.#reads.read(call.read, identities)
    return result
  }

  /** Whether the call is a linearizable read of a node that has already expired. */
  mustAwaitExpiry(call: SessionCall): boolean {
    if (call.kind !== 'read' || call.consistency !== 'linearizable') return false
    return this.#awaitsExpiry(call, this.#host.replica.logClockAt(this.#host.nowOrJustBefore()))
  }

  /**
   * Whether a linearizable read must wait because it reads a node whose TTL has expired but which the leader has not
   * deleted yet. Reporting the node as missing before the deletion commits would be unsafe: a new leader whose log
   * clock is behind could treat the node as live again.
   */
  #awaitsExpiry(call: AnsweredCall, clockMs: number): boolean {
    const { tree, isWhole } = this.#host.replica.state
    if (call.kind !== 'read' || tree.nextEnd > clockMs) return false
    return !isWhole || pathsReadBy(call.read).some((path) => tree.isExpired(path, clockMs))
  }

  #read(call: Extract<AnsweredCall, { kind: 'read' }>, identities: readonly Identity[]): CallResult | undefined {
    if (!this.#host.readScheduler.mayRead(this.#session, weightOfCall(call))) return undefined
    const result = this.#reads.read(call.read, identities)
    if (result !== undefined) return result
    // A read that spans several turns is making progress, so it must not time out.
    this.#session.noteProgress(this.#host.nowOrJustBefore())
    this.#host.readScheduler.continueNextTurn(this.#session)
    return undefined
  }

  /**
   * Serves a possibly stale read from the local replica while there is no quorum. Only `readOnly` sessions allow this.
   */
  #staleResultOf(call: AnsweredCall): CallResult | undefined {
    if (this.#session.options.readOnly !== true || call.kind !== 'read' || call.consistency !== 'session')
      return undefined
    const { isSound, isRewound } = this.#host.replica
    if (this.#host.serving || !isSound || isRewound === true || !this.#mayReadStale(call.read)) return undefined
    return this.#read(call, this.#session.identities)
  }

  /**
   * Whether this read may be served without a quorum. Until a takeover completes, the session's watches and ephemeral
   * nodes belong to the previous owner, so only reads that involve neither are allowed.
   */
  #mayReadStale(read: ReadOperation): boolean {
    const { id, takesOver, passwordHash } = this.#session.options
    if (!takesOver || this.#session.isAttached) return true
    const isPlain = 'watch' in read ? !read.watch : !concernsSession.has(read.type)
    return isPlain && this.#host.replica.state.sessions.hasPassword(id, passwordHash)
  }

  /**
   * Whether the replica has applied a write that follows this read. That happens if the session has moved since the
   * write, if the write arrived in a snapshot, or if the read follows an `awaitZxid` for a still later entry.
   */
  isOvertaken({ precedingCxid = this.#writes.sentThrough }: PendingCall): boolean {
    return (this.#host.replica.state.sessions.get(this.#session.options.id)?.lastCxid ?? 0) > precedingCxid
  }
}

/** Returns the paths of the nodes whose data or existence a read returns. */
function pathsReadBy(read: ReadOperation): readonly string[] {
  if (read.type === 'getValues') return read.names.map((name) => joinPath(read.path, name))
  if (read.type === 'multiRead') return read.reads.map(({ path }) => path)
  return 'watch' in read ? [read.path] : []
}

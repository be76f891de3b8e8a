/** A call in the queue of a hosted session. */
import type { Zxid } from '../../base/zxid.ts'
import type { Identity } from '../../core/tree/acl.ts'
import type { CallResult, SessionCall } from '../../ports/session-link.ts'
import type { BackloggedCall } from './read-backlog.ts'

export type AnsweredCall = Exclude<SessionCall, { kind: 'cancel' | 'pull' | 'closeStream' }>

export interface PendingCall extends BackloggedCall {
  readonly call: AnsweredCall
  deadline: number
  /** The cxid of a write, assigned when it is first sent. */
  cxid: number | undefined
  /** The error with which this host rejects the call, if any. */
  rejection: CallResult | undefined
  /** The result of a write once it is applied, or of an `auth` call once the credentials are verified. */
  result: CallResult | undefined
  /** The session's identities at the time when the call started. */
  identities: readonly Identity[] | undefined
  /** The zxid that the replica must apply before the call can complete. Undefined until that zxid is known. */
  readableAt: Zxid | undefined
  /**
   * The estimated cluster time, in milliseconds, at which the call received its read index. Used to check whether the
   * nodes being read have outlived their TTL.
   */
  clockMs: number
  /** For a `sync` or read that has started, the cxid of the session's preceding write. */
  precedingCxid: number | undefined
}

/** Returns how much a call counts towards the limit on outstanding calls. */
export function weightOfCall(call: AnsweredCall): number {
  return call.kind === 'read' && call.read.type === 'reads' ? Math.max(1, call.read.reads.length) : 1
}

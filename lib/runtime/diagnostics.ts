/**
 * Publishes a member's events on `node:diagnostics_channel`, so that tools can subscribe without access to the code
 * that joined the ensemble. Messages contain only plain values, and the library never reads a message after publishing
 * it.
 */

import { channel } from 'node:diagnostics_channel'
import type { SessionLoss } from '../ports/session-link.ts'
import type { WarningCode } from '../system/warnings.ts'
import type { AuditRecord } from './sessions/audit-trail.ts'

/** Identifies a member in a diagnostic message. */
export interface DiagnosticSource {
  /** The member's id. */
  readonly id: string
  /** The member's name. */
  readonly name: string
}

/**
 * Maps each diagnostics channel to the type of its messages. `member` is the local member that published the message.
 */
export interface Diagnostics {
  /** Published when this member's role changes. */
  'embedded-coord:role': {
    readonly member: DiagnosticSource
    /** The new role: `leader`, `follower`, `observer`, or `looking` if the member has no leader. */
    readonly role: string
    readonly previous: string
    readonly epoch: number
  }
  /** Published when this member loses its leader (`began`) and when it has a leader again (`ended`). */
  'embedded-coord:election':
    | { readonly member: DiagnosticSource; readonly type: 'began'; readonly reason: string }
    | {
        readonly member: DiagnosticSource
        readonly type: 'ended'
        readonly leader: DiagnosticSource
        readonly epoch: number
        /** The time that this member spent without a leader, in milliseconds. */
        readonly tookMs: number
      }
  /** Published when a session hosted by this member changes state. `session` is the session id in decimal. */
  'embedded-coord:session':
    | {
        readonly member: DiagnosticSource
        readonly type: 'connected' | 'suspended' | 'closed'
        readonly session: string
        readonly reason: string
      }
    | {
        readonly member: DiagnosticSource
        readonly type: 'lost'
        readonly session: string
        readonly reason: string
        readonly loss: SessionLoss
      }
  /**
   * Published when any session in the ensemble expires. Every member publishes this event, because the process that
   * owned the session may have exited. `session` is the session id in decimal. `paths` lists the deleted ephemeral
   * nodes and may be truncated.
   */
  'embedded-coord:expiry': {
    readonly member: DiagnosticSource
    readonly session: string
    /** The name of the member that hosted the session, if known. */
    readonly owner: string | undefined
    readonly paths: readonly string[]
    /**
     * The time of the expiry on the leader's wall clock. It can be well in the past, because a member replays old
     * entries when it starts or catches up.
     */
    readonly atMs: number
  }
  /** Published for each `warning` event of `coord.member`. */
  'embedded-coord:warning': { readonly member: DiagnosticSource; readonly message: string; readonly code: WarningCode }
  /**
   * Published when a write completes on a session that this member hosts. Subscribe to this channel to build an audit
   * trail.
   *
   * Calls that a recipe batches, such as job submissions, share a record. For a key-value store, a job queue or a rate
   * limit, a record has the recipe's path, but neither the key or job nor the kind of write. The ephemeral nodes of an
   * expired session appear only on the `embedded-coord:expiry` channel.
   */
  'embedded-coord:write': AuditRecord & { readonly member: DiagnosticSource }
  /**
   * Published when a peer connects or disconnects, the membership changes, or this member's replica diverges or
   * recovers.
   */
  'embedded-coord:member':
    | { readonly member: DiagnosticSource; readonly type: 'linked'; readonly peer: DiagnosticSource }
    | { readonly member: DiagnosticSource; readonly type: 'unlinked'; readonly peer: string; readonly reason: string }
    /**
     * `diverged`: the replica differs from the majority. `doubtful`: replicas differ and no state has a majority.
     * `sound`: the replica matches again.
     */
    | { readonly member: DiagnosticSource; readonly type: 'diverged' | 'doubtful' | 'sound'; readonly reason: string }
    | {
        readonly member: DiagnosticSource
        readonly type: 'members'
        readonly voters: readonly DiagnosticSource[]
        readonly observers: readonly DiagnosticSource[]
      }
  /** Published when this member's durable store opens, writes a checkpoint, fails or is repaired. */
  'embedded-coord:storage':
    | { readonly member: DiagnosticSource; readonly type: 'opened' | 'checkpoint' | 'checkpointed' }
    | { readonly member: DiagnosticSource; readonly type: 'failed' | 'repairing'; readonly reason: string }
}

/** The name of a diagnostics channel. */
export type DiagnosticName = keyof Diagnostics

const writes = channel('embedded-coord:write')

/**
 * Whether the audit channel has subscribers. Check it before building a record, so that writes have no overhead when
 * auditing is off.
 */
export const isAudited = (): boolean => writes.hasSubscribers

/**
 * The member that publishes a message, and its event log. The log receives every message, even if the channel has no
 * subscribers.
 */
export interface EventSource extends DiagnosticSource {
  readonly events?:
    | { take<N extends DiagnosticName>(name: N, message: Diagnostics[N], isOfClient: boolean): void }
    | undefined
}

/** A diagnostic message without its `member` field. */
export type DiagnosticPayload<N extends DiagnosticName> = Diagnostics[N] extends infer M
  ? M extends unknown
    ? Omit<M, 'member'>
    : never
  : never

/**
 * Publishes a message and adds it to the member's event log. `isOfClient` marks events that concern a remote client.
 */
export function diagnose<N extends DiagnosticName>(
  name: N,
  source: EventSource,
  payload: DiagnosticPayload<N>,
  isOfClient: boolean = false,
): void {
  const message = { member: { id: source.id, name: source.name }, ...payload } as unknown as Diagnostics[N]
  source.events?.take(name, message, isOfClient)
  channel(name).publish(message)
}

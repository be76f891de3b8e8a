/**
 * The actions that a member's core requests from the runtime, as plain values. The core has no other side effects. The
 * runtime performs a step's outputs in order.
 */
import type { ReplicatedState } from './state/apply.ts'
import type { Applied } from './tree/operation.ts'
import type { MemberRecord } from './zab/configuration.ts'
import type { ReplicaHealth } from './zab/message.ts'
import type { ZabOutput } from './zab/output.ts'
import type { RoleName } from './zab/roles.ts'

/** A member's status, as reported to its own process. */
export interface Status {
  readonly role: RoleName
  /**
   * Whether the member accepts requests and serves reads. This requires that the member has a leader, is up to date,
   * and is not suspected of divergence.
   */
  readonly serving: boolean
  readonly leader: MemberRecord | undefined
  /** The leader's epoch, or 0 if there is no leader. */
  readonly epoch: number
  readonly isVoter: boolean
  readonly cluster: string
  /**
   * A local counter that increments each time the member starts serving. Requests that were sent under an earlier value
   * and got no reply must be resent.
   */
  readonly term: number
  /** Whether so many voters have lost their state that no quorum can form again. */
  readonly majorityLost: boolean
  /** The replica's health: whether its state matches the other replicas (zab/divergence.ts). */
  readonly health: ReplicaHealth
  /** A human-readable explanation of why the member is not serving. */
  readonly reason: string
}

/**
 * A member of the configuration and whether this member is connected to it. Observers do not connect to each other, so
 * an observer reports all other observers as connected.
 */
export interface MemberInfo extends MemberRecord {
  readonly isVoter: boolean
  readonly isLinked: boolean
  /** The member's package version. Undefined if there is no link to the member. */
  readonly version?: string | undefined
}

export type Output =
  | ZabOutput
  /** A committed entry was applied to the local replica. */
  | { readonly type: 'applied'; readonly applied: Applied }
  /**
   * A snapshot replaced the whole state. Watches and pending requests of hosted sessions must be reconciled with the
   * new state.
   */
  | { readonly type: 'installed'; readonly before: ReplicatedState }
  | { readonly type: 'status'; readonly status: Status }
  /** The member list changed, or a member's connection status or version changed. */
  | { readonly type: 'members'; readonly members: readonly MemberInfo[] }

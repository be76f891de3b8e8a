/**
 * The extra messages that the main thread and the member's thread exchange on a session channel, in addition to the
 * client protocol (remote/protocol/protocol.ts).
 */

/**
 * The first message on each session channel. It carries the shared memory in which the member's thread publishes the
 * session lease's expiry time.
 */
interface SharedLease {
  readonly kind: 'lease'
  readonly memory: SharedArrayBuffer
}

/**
 * Instructs the member's thread to track a znode that backs one of the session's locks, and to flag its deletion in
 * `memory` (see `SharedGuard`).
 */
export interface Guard {
  readonly kind: 'guard'
  readonly path: string
  readonly czxid: bigint
  readonly memory: SharedArrayBuffer
}

/** Instructs the member's thread to stop tracking a znode, because no lock depends on it any more. */
interface Unguard {
  readonly kind: 'unguard'
  readonly path: string
  readonly czxid: bigint
}

/**
 * A barrier message that the member's thread echoes. The channel is FIFO, so the echo proves that all earlier `guard`
 * messages have been processed.
 */
interface GuardBarrier {
  readonly kind: 'guardBarrier'
}

export const guardBarrier: GuardBarrier = { kind: 'guardBarrier' }

export type SessionNote = SharedLease | Guard | Unguard | GuardBarrier

const kinds: ReadonlySet<unknown> = new Set<SessionNote['kind']>(['lease', 'guard', 'unguard', 'guardBarrier'])

export const isSessionNote = (message: unknown): message is SessionNote =>
  kinds.has((message as Partial<SessionNote> | undefined)?.kind)

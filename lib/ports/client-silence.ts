/**
 * Heartbeat intervals and idle timeouts for the connection between a member and a remote client. All times are in
 * milliseconds.
 *
 * For each client, the member repeats this cycle:
 *
 * 1. The member sends the leader a heartbeat that renews the session as of the client's last frame.
 * 2. Once a quorum has confirmed the heartbeat, the member pings the client to report the renewal.
 * 3. The client replies immediately, and the next heartbeat renews the session as of that reply.
 *
 * The client's last confirmed renewal is therefore never more than two intervals old, which leaves at least 80% of the
 * session timeout.
 *
 * If the member blocks in every turn of its event loop, turns count instead. It reads the client's frame in one turn,
 * and sends the heartbeat at that turn's end. A sole voter's store confirms it in the next turn, or one later behind
 * another commit, and the ping follows at that turn's end. A lease must last for two such cycles, or six turns.
 */
import { backoffMs } from '../base/backoff.ts'

/**
 * The interval between a session's heartbeats. It is capped because proxies drop connections that are idle for 30 to 60
 * s.
 */
export const heartbeatIntervalMsOf = (timeoutMs: number): number => Math.min(15_000, Math.max(100, timeoutMs / 10))

/**
 * A member normally pings a remote client each time a quorum confirms the session's heartbeat. If no confirmation
 * arrives within this many heartbeat intervals, the member sends a ping anyway, which does not renew the session.
 */
export const lateHeartbeatFactor = 1.5

/** How long a connection may be silent before it is considered dead. */
export const silenceMaxMsOf = (timeoutMs: number): number => Math.min(timeoutMs / 2, 40_000)

/**
 * The idle timeout of a connection while a call is in flight. It is at most the normal idle timeout, and usually
 * shorter, to leave time for retrying the call on another connection.
 */
export const waitingMaxMsOf = (timeoutMs: number, requestTimeoutMs: number): number =>
  Math.min(silenceMaxMsOf(timeoutMs), Math.max(1000, requestTimeoutMs / 2))

/**
 * How long a closing server waits for a client's accepted calls to be answered and received. The client chooses its
 * session timeout, so the wait is limited to that of a default session.
 */
export const drainMaxMsOf = (timeoutMs: number): number => Math.min(timeoutMs / 5, 2000)

/** The remaining session lease at which a client stops waiting for a slowly arriving message, and fails over. */
export const failoverReserveMsOf = (timeoutMs: number): number => timeoutMs / 8

/**
 * How long a client stays with a member that has no quorum before failing over to another member. It is long enough for
 * a normal leader election to finish.
 */
export const unservedMaxMsOf = (timeoutMs: number): number => Math.min(timeoutMs / 8, 1500)

/**
 * The connect timeout. It shrinks with `leftMs`, the remaining session lease, so that the client can try several
 * members before the lease runs out.
 */
export function dialMaxMsOf(timeoutMs: number, leftMs: number): number {
  const longest = Math.min(5000, Math.max(1000, timeoutMs / 3))
  return leftMs > 0 ? Math.min(longest, Math.max(100, leftMs / 3)) : longest
}

/**
 * The reconnect backoff after `failures` failed rounds of connection attempts. The backoff is shorter when the session
 * lease is about to run out (`leftMs`).
 */
export function redialBackoffMsOf(failures: number, leftMs: number): number {
  if (failures === 0) return 0
  const longest = leftMs > 0 ? Math.min(1000, Math.max(50, leftMs / 8)) : 1000
  return backoffMs({ first: 100, max: longest }, failures - 1)
}

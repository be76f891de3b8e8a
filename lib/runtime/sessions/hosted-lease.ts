/**
 * Tracks a session's lease on the member that hosts the session. A remote client tracks the lease separately
 * (remote/client/session-lease.ts).
 *
 * Invariant: the leader cannot expire the session before `expiresAt`. The leader restarts the session's expiry timer
 * when it receives a renewal. The member counts the lease from the earlier moment at which it sent the renewal, and
 * subtracts the maximum drift between its own clock and the leader's clock.
 *
 * This class reads no clock and sets no timer. All times are monotonic milliseconds.
 */
import { driftAdjustedMs } from '../../ports/clock-drift.ts'

/**
 * A client's activity relative to the member's heartbeats.
 *
 * - `active`: the client has sent a message since the last heartbeat.
 * - `reported`: the last heartbeat renewed the session, and the client has sent nothing since.
 * - `silent`: the last heartbeat omitted the session, because the client had sent nothing.
 */
type ClientActivity = 'active' | 'reported' | 'silent'

interface HostedLeaseOptions {
  readonly timeoutMs: number
  readonly clockDriftMax: number
  /**
   * Whether the session is renewed only while its client keeps sending messages. True for clients in another thread or
   * process.
   */
  readonly requiresActivity: boolean
}

export class HostedLease {
  readonly #durationMs: number
  readonly #requiresActivity: boolean
  #expiresAt = Number.NEGATIVE_INFINITY
  #activity: ClientActivity = 'active'
  #touchedAt: number | undefined
  #renewedAt: number | undefined

  constructor({ timeoutMs, clockDriftMax, requiresActivity }: HostedLeaseOptions) {
    this.#durationMs = driftAdjustedMs(timeoutMs, clockDriftMax)
    this.#requiresActivity = requiresActivity
  }

  /** The end of the lease, on the member's monotonic clock. */
  get expiresAt(): number {
    return this.#expiresAt
  }

  /** When the client sent its latest message, on the client's clock. */
  get touchedAt(): number | undefined {
    return this.#touchedAt
  }

  /**
   * The start of the client's session lease, on the client's clock. It is the send time of the latest client message
   * for which a quorum has confirmed a session renewal.
   */
  get renewedAt(): number | undefined {
    return this.#renewedAt
  }

  get isClientSilent(): boolean {
    return this.#activity === 'silent'
  }

  isValidAt(now: number): boolean {
    return now < this.#expiresAt
  }

  /** Records a message from the client. */
  touch(sentAt: number | undefined): void {
    this.#activity = 'active'
    this.#touchedAt = sentAt
  }

  /**
   * Returns whether the next heartbeat should renew this session, and resets the client's activity. Call it once per
   * heartbeat.
   */
  takeRenewal(): boolean {
    const isRenewed = this.#activity === 'active' || !this.#requiresActivity
    this.#activity = isRenewed ? 'reported' : 'silent'
    return isRenewed
  }

  /**
   * Extends the lease after a quorum has confirmed a renewal that the member sent at `sentAt`. `touchedAt` is the
   * client's last message time as of that renewal. Returns false if a later renewal has already been confirmed.
   */
  extend(sentAt: number, touchedAt: number | undefined): boolean {
    const expiresAt = sentAt + this.#durationMs
    if (expiresAt <= this.#expiresAt) return false
    this.#expiresAt = expiresAt
    this.#renewedAt = touchedAt ?? this.#renewedAt
    return true
  }
}

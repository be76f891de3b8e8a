/**
 * The client's lease on a remote session, measured on the client's own clock. The ensemble cannot expire the session
 * before the lease runs out, regardless of connection failures and process stalls. When the lease runs out, the client
 * treats the session as lost.
 */
import type { Clock } from '../../ports/clock.ts'
import { driftAdjustedMs } from '../../ports/clock-drift.ts'
import { LagAwareTimer } from '../../runtime/time/lag-aware-timer.ts'
import type { ItemFrame } from '../protocol/protocol.ts'

type Confirmation = Pick<ItemFrame, 'vouchedAt' | 'heardAt' | 'confirmedMs'>

export class SessionLease {
  readonly #clock: Clock
  readonly #timer: LagAwareTimer
  #until = Number.NEGATIVE_INFINITY
  #isOver = false

  constructor(clock: Clock, ended: () => void) {
    this.#clock = clock
    this.#timer = new LagAwareTimer(clock, () => {
      if (this.leftMs > 0) this.#timer.set(this.#until)
      else ended()
    })
  }

  get until(): number {
    return this.#until
  }

  get leftMs(): number {
    return this.#until - this.#clock.now()
  }

  /** Extends the lease, using the quorum-confirmed renewal that the member reported in a frame. */
  extend({ vouchedAt, heardAt, confirmedMs }: Confirmation, timeoutMs: number): void {
    const renewedUntil = vouchedAt === undefined ? Number.NEGATIVE_INFINITY : vouchedAt + driftAdjustedMs(timeoutMs)
    // The member reports two lower bounds on the session's expiry time: the last confirmed renewal (`vouchedAt`)
    // plus the session timeout, and a remaining lifetime (`confirmedMs`). Use the later bound. A newly opened session
    // has only the second bound.
    const confirmed = confirmedMs === undefined ? Number.NEGATIVE_INFINITY : heardAt + driftAdjustedMs(confirmedMs)
    const until = Math.max(renewedUntil, confirmed)
    if (this.#isOver || until <= this.#until) return
    this.#until = until
    this.#timer.set(until)
  }

  /** Ends the lease permanently. Later frames cannot extend it. */
  end(): void {
    this.#isOver = true
    this.#until = Number.NEGATIVE_INFINITY
    this.#timer.cancel()
  }
}

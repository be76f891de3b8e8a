/**
 * The shutdown of a replica with a bootstrap lease, and all of its time limits. It ends at most `extraMs` after the
 * `timeoutMs` of `close()`, which belongs to the application's running work. Without a `timeoutMs`,
 * `extraMs` restarts whenever the uploads make progress. The phases are:
 *
 * 1. `takeOver`: archive the writes of a leader that cannot.
 * 2. The coord gives up the member's vote and leadership, within `leaveMs`, and the core stops.
 * 3. `finish`: upload the rest of the log, mark the lease record as closed, and delete garbage.
 * 4. The member closes its connections.
 */
import type { Peer } from '../../core/peer.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { LeaseLoop } from './lease-loop.ts'

/** The time for removing a member from the configuration. It allows for an election and several changes. */
export const leaveMs = 5000
const extraMs = 30_000
/** The end of `extraMs` is reserved for these phases. */
const reservedMs = { lease: 2000, connections: 1000 }
/** The limit of each phase without which usually nothing is lost, so that an outage does not hold up a deploy. */
const optionalMs = 4000

/** The `timeoutMs` of `close()` (api/closing/shutdown.ts), which a second call can shorten. */
export interface CloseTimeout {
  readonly deadline: number
  readonly isExtensible?: boolean
  onShortened?: (() => void) | undefined
}

export class ReplicaShutdown {
  readonly #lease: LeaseLoop
  readonly #clock: Clock
  readonly #timeout: CloseTimeout
  #wasExtensible = false
  #progressAt = Number.NEGATIVE_INFINITY

  constructor(lease: LeaseLoop, clock: Clock, timeout: CloseTimeout) {
    this.#lease = lease
    this.#clock = clock
    this.#timeout = timeout
  }

  /**
   * Tries to take over from a leader that cannot reach the archive, so that this replica can upload the leader's writes
   * before it stops. Returns undefined if the leader is not failing.
   */
  takeOver(): Promise<void> | undefined {
    const failover = this.#lease.archive.failover
    if (failover?.isLeaderFailing !== true) return undefined
    return this.#within(optionalMs, 0, (signal) => failover.takeOverBeforeClosing(signal))
  }

  /** `peer` is the core that has just stopped. `finalEpoch` is set if its ensemble has ended cleanly (rule R9). */
  async finish(peer: Peer | undefined, finalEpoch: number | undefined): Promise<void> {
    const lease = this.#lease
    const { archiver, confirmations, failover } = lease.archive
    try {
      if (peer === undefined) return
      const { cluster, serving, role } = peer.status
      if (serving && role !== 'leading') {
        if (confirmations.inactivity !== undefined || confirmations.confirmed >= peer.state.lastZxid) return
        if (confirmations.failure === undefined && failover?.accessFailure !== undefined) return
        await this.#within(optionalMs, 0, (signal) => archiver?.assistLeader(peer, confirmations.failure, signal))
        return
      }
      const mark = await this.#within(Number.POSITIVE_INFINITY, reservedMs.lease, (signal) => {
        return archiver && lease.postponeReplacement(cluster, archiver.finish(peer, signal))
      })
      if (finalEpoch !== undefined)
        await this.#within(lease.callTimeoutMs, 0, (signal) => lease.markClosed(cluster, finalEpoch, mark, signal))
      await this.#within(optionalMs, 0, (signal) => archiver?.cleanUp(signal))
    } finally {
      archiver?.abort()
    }
  }

  #deadline(): number {
    const { archiver } = this.#lease.archive
    const { deadline, isExtensible = false } = this.#timeout
    // The progress until the timeout was shortened still counts.
    if (archiver !== undefined && (isExtensible || this.#wasExtensible)) this.#progressAt = archiver.progress.at
    this.#wasExtensible = isExtensible
    return Math.max(deadline, this.#progressAt) + extraMs
  }

  /** Runs a phase with a signal that aborts after `limitMs`, or when only `laterMs` remain for later phases. */
  async #within<T>(limitMs: number, laterMs: number, phase: (signal: AbortSignal) => T): Promise<Awaited<T>> {
    const limit = new AbortController()
    const limitAt = this.#clock.now() + limitMs
    const remainingMs = (): number =>
      Math.min(limitAt, this.#deadline() - reservedMs.connections - laterMs) - this.#clock.now()
    let timer: Timer | undefined
    const schedule = (): void => {
      timer?.cancel()
      if (remainingMs() < 1) limit.abort()
      else if (!limit.signal.aborted) timer = this.#clock.setTimer(remainingMs(), schedule)
    }
    this.#timeout.onShortened = schedule
    schedule()
    try {
      return await phase(limit.signal)
    } finally {
      timer?.cancel()
      limit.abort()
    }
  }
}

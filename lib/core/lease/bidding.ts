/**
 * Decides when a process without a leader may replace an ensemble that has stopped renewing the bootstrap lease (rule
 * R6 in README.md). The process first announces its intent by writing a *bid* into the lease record. A live leader
 * erases the bid with its next renewal.
 *
 * The bid stores the total time that bidders have waited. Each bidder adds the interval during which it saw the record
 * unchanged. The intervals cannot overlap, because each ends with a compare-and-set. Once the total reaches
 * `replaceAfterMs`, the last renewal must be at least that old, and no clocks had to be compared across machines.
 *
 * Writing a bid makes the leader's next compare-and-set fail, so bidders back off. With the default `replaceAfterMs`,
 * they write after 5 s and 14 s, and then leave the record unchanged for 16 s. That quiet period lets even a slow
 * leader renew, provided that its calls do not time out.
 */
import type { LeaseRecord } from './record.ts'
import { timingOf } from './timing.ts'

interface Bidder {
  readonly id: string
  /** The last zxid of the bidder's data. */
  readonly zxid: bigint
  /** The time that must pass without a renewal before the ensemble is replaced. */
  readonly replaceAfterMs: number
  /**
   * How long this process has observed the lease record unchanged. A failed call to the lease store restarts the
   * measurement.
   */
  readonly unchangedMs: number
}

export type BidDecision =
  | { readonly type: 'wait'; readonly ms: number }
  | { readonly type: 'bid'; readonly waitedMs: number }
  | { readonly type: 'replace' }

export function decideBid({ bid, cluster }: LeaseRecord, bidder: Bidder): BidDecision {
  const { id, zxid, replaceAfterMs, unchangedMs } = bidder
  const { pollMs, quietMs } = timingOf(replaceAfterMs)
  const before = bid?.waitedMs ?? 0
  // Before replacing an ensemble, bidders stop writing for `quietMs` so that a slow leader can still renew the lease.
  // Skip this quiet period if the lease record lists no ensemble, because there is no leader to wait for.
  const quietFrom = cluster === '' ? replaceAfterMs : replaceAfterMs - quietMs
  const backoffMs = backoffAfter(before, quietFrom, replaceAfterMs)
  const isRival = bid !== undefined && bid.by !== id
  let dueMs = backoffMs
  if (isRival) {
    // Another process has already announced a bid to replace the ensemble. If this process has newer data, it takes
    // over the bid immediately. Otherwise it waits for the other process's backoff plus a grace period, which allows
    // for polling delays and three lease store calls by that process.
    const graceMs = (zxid < bid.zxid ? 3 : 1) * pollMs + 3 * bid.callMs
    dueMs = zxid > bid.zxid ? 0 : backoffMs + graceMs
  }
  if (unchangedMs < dueMs) return { type: 'wait', ms: dueMs - unchangedMs }
  // Add the time since the lease record last changed to the total wait, but at most the backoff plus one poll interval.
  // A longer gap may mean that the lease store was rejecting writes, in which case a live leader could not have renewed
  // either.
  let waitedMs = before + Math.floor(Math.min(unchangedMs, backoffMs + pollMs))
  // Do not let the accumulated wait advance into the final quiet period, which starts at `quietFrom`, until the lease
  // record has been unchanged for a full `quietMs`. A slow leader needs that much time without competing writes to
  // renew the lease.
  if (before <= quietFrom && unchangedMs < quietMs) waitedMs = Math.min(waitedMs, quietFrom)
  // When taking over another process's bid, keep the total wait at least two poll intervals short of `replaceAfterMs`.
  // This gives any process with newer data time to outbid this process before the ensemble is replaced.
  if (isRival) return { type: 'bid', waitedMs: Math.min(waitedMs, replaceAfterMs - 2 * pollMs) }
  return waitedMs < replaceAfterMs ? { type: 'bid', waitedMs } : { type: 'replace' }
}

/**
 * Returns the delay before a bidder's next write to the lease record, given the total time that bidders have waited so
 * far.
 */
function backoffAfter(waitedMs: number, quietFrom: number, replaceAfterMs: number): number {
  const { firstBidMs, quietMs } = timingOf(replaceAfterMs)
  const remainingMs = Math.max(0, replaceAfterMs - waitedMs)
  if (waitedMs >= quietFrom) return remainingMs
  if (quietFrom === replaceAfterMs) return Math.min(firstBidMs, remainingMs)
  return Math.max(firstBidMs, Math.min(firstBidMs + waitedMs, quietMs, quietFrom - waitedMs))
}

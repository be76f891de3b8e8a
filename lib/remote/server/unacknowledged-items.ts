/**
 * The replies, events and state changes that a remote client has not acknowledged yet, and their send window. The
 * client acknowledges items by reporting how many it has received since the link began. A fragment counts as one item.
 *
 *     |<------------------- totalCount ------------------->|
 *     |  acknowledged  |<-------------- kept ------------->|
 *                      |<-- sentCount -->|     unsent      |
 *
 * Invariant: until `clear`, `kept` holds exactly the items after the last acknowledged item, in order, so a new channel
 * can resume without a gap. Its first `sentCount` items were sent on the current channel. `keptBytes` and `sentBytes`
 * are the estimated sizes of these two ranges.
 */
import { lentBytesMin, returnBytes } from '../../base/lent-bytes.ts'
import type { SendWindow, Transmission } from '../../base/send-window.ts'
import type { SessionItem } from '../../ports/session-link.ts'
import type { Fragment } from '../protocol/protocol.ts'
import { frameWeightMax } from '../protocol/weight.ts'

type Item = SessionItem | Fragment

interface KeptItem extends Transmission {
  readonly item: Item
  /** If the item is the reply to a write, that write's cxid. Otherwise 0. */
  readonly cxid: number
}

/** Only this class changes its fields. They have no getters, because `ServedLink` reads them for every item. */
export class UnacknowledgedItems {
  readonly window: SendWindow
  kept: KeptItem[] = []
  keptBytes = 0
  sentCount = 0
  sentBytes = 0
  /**
   * The cxid of the last write whose reply the client has acknowledged. All members retain the results of later writes
   * for deduplication.
   */
  answeredThrough = 0
  #totalCount = 0
  /** The value of `#totalCount` after the latest reply, or after its last fragment. */
  #repliedCount = 0

  constructor(window: SendWindow) {
    this.window = window
  }

  get hasReply(): boolean {
    return this.#totalCount - this.kept.length < this.#repliedCount
  }

  /** Whether the first `received` items exist, and all later items are still kept. */
  canResumeAfter(received: number): boolean {
    return received <= this.#totalCount && received >= this.#totalCount - this.kept.length
  }

  add(item: Item, weight: number, cxid: number, isReply: boolean): void {
    this.kept.push({ item, weight, cxid, sentAt: 0, inFlight: 0 })
    this.keptBytes += weight
    this.#totalCount += 1
    if (isReply) this.#repliedCount = this.#totalCount
  }

  /** Marks the items of the next frame as sent, and returns them. The last item may exceed `windowBytes`. */
  takeFrame(windowBytes: number, now: number): Item[] {
    const items: Item[] = []
    let frameWeight = 0
    while (this.sentCount < this.kept.length && this.sentBytes <= windowBytes) {
      const kept = this.kept[this.sentCount] as KeptItem
      const { item, weight } = kept
      frameWeight += weight
      if (items.length > 0 && frameWeight > frameWeightMax) break
      items.push(item)
      kept.sentAt = now
      this.sentCount += 1
      this.sentBytes += weight
      kept.inFlight = this.sentBytes
    }
    return items
  }

  /** Discards the link's first `received` items. Returns false if the client has acknowledged them before. */
  acknowledge(received: number, now: number): boolean {
    const count = received - (this.#totalCount - this.kept.length)
    if (count <= 0) return false
    const last = this.kept[count - 1]
    if (last !== undefined && count <= this.sentCount) this.window.inferLatency(last, now)
    for (const [index, kept] of this.kept.splice(0, count).entries()) {
      const { item, weight, cxid } = kept
      if (weight >= lentBytesMin && item.kind === 'reply' && 'data' in item.result && item.result.data !== undefined)
        returnBytes(item.result.data)
      this.keptBytes -= weight
      if (index < this.sentCount) {
        this.sentBytes -= weight
        this.window.acknowledge(kept, now)
      }
      this.answeredThrough = Math.max(this.answeredThrough, cxid)
    }
    this.sentCount = Math.max(0, this.sentCount - count)
    return true
  }

  /** Marks all kept items as unsent, so that a new channel retransmits them. */
  rewind(): void {
    this.sentCount = 0
    this.sentBytes = 0
    this.window.reset()
  }

  /** Frees the items when the link ends. */
  clear(): void {
    this.kept = []
  }
}

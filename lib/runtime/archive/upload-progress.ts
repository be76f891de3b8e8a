/**
 * Records when the uploads last got further than before. A successful request alone is no progress, because a snapshot
 * whose last step keeps failing would be repeated forever.
 */
import { type Zxid, zxidZero } from '../../base/zxid.ts'
import type { Clock } from '../../ports/clock.ts'

export class UploadProgress {
  at: number = Number.NEGATIVE_INFINITY
  readonly #clock: Clock
  #zxid: Zxid = zxidZero
  /** The most parts that one attempt at a snapshot has stored since `#zxid` was archived. */
  #parts = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Forgets how far earlier uploads got. */
  reset(): void {
    this.#zxid = zxidZero
    this.#parts = 0
  }

  noteArchived(zxid: Zxid): void {
    if (zxid <= this.#zxid) return
    this.#zxid = zxid
    this.#parts = 0
    this.at = this.#clock.now()
  }

  noteParts(count: number): void {
    if (count <= this.#parts) return
    this.#parts = count
    this.at = this.#clock.now()
  }
}

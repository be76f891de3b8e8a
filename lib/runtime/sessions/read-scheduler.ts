/**
 * Divides each event-loop turn's read budget fairly among a member's sessions and streams. Local reads need no I/O, so
 * without a budget a read loop would block the event loop, and without fair shares a few busy clients would starve the
 * rest.
 */

import type { Clock } from '../../ports/clock.ts'
import { CoalescedTask } from '../../system/coalesced-task.ts'

/** A session or stream that can be paused when it exhausts its read budget. `pump` resumes it. */
export interface Reader {
  pump(): void
}

export const readsPerTurn = 1000
/** Copying this many bytes counts as one more read. */
export const bytesPerRead = 10_000
/** The minimum number of reads that a resumed reader may perform, to amortize the fixed cost of resuming it. */
const shareMin = 16

export class ReadScheduler {
  /** Whether the state may be read now. */
  readonly #isReadable: () => boolean
  /** The paused readers, in the order in which they will be resumed. */
  readonly #waiting = new Set<Reader>()
  /** The number of reads performed in this turn. */
  #count = 0
  /** The read count (`#count`) at which the current session or stream has used up its share of this turn's budget. */
  #shareEnd = readsPerTurn
  readonly #nextTurn: CoalescedTask

  constructor(clock: Pick<Clock, 'defer'>, isReadable: () => boolean) {
    this.#nextTurn = new CoalescedTask(
      (run) => clock.defer(run),
      () => this.#begin(),
    )
    this.#isReadable = isReadable
  }

  /**
   * Charges `count` reads to the budget if any budget is left. Otherwise returns false and calls the reader's `pump` in
   * a later turn.
   */
  mayRead(reader: Reader, count: number): boolean {
    const may = this.mayReadAtOnce(count)
    if (!may) this.#waiting.add(reader)
    return may
  }

  /**
   * Like `mayRead`, but does not queue the reader if the budget is exhausted. A batch of reads cannot be split, so it
   * may exceed the remaining budget.
   */
  mayReadAtOnce(count: number = 1): boolean {
    this.#nextTurn.schedule()
    if (this.#count >= this.#shareEnd || !this.#isReadable()) return false
    this.#count += count
    return true
  }

  /** Charges the equivalent of `count` additional reads for an expensive read. */
  note(count: number): void {
    this.#count += count
  }

  /** Queues a reader, so that its `pump` method is called in the next event-loop turn. */
  continueNextTurn(reader: Reader): void {
    this.#waiting.add(reader)
    this.#nextTurn.schedule()
  }

  delete(reader: Reader): void {
    this.#waiting.delete(reader)
  }

  /**
   * Starts a new turn and resumes the readers round-robin. An unserved reader keeps its position, and a reader that
   * uses up its share moves to the back.
   */
  #begin(): void {
    this.#count = 0
    const { size } = this.#waiting
    // Copy only the readers that one turn can serve, because every stream of the member may be waiting.
    const readers: Reader[] = []
    for (const reader of this.#waiting) if (readers.push(reader) === readsPerTurn) break
    for (const [index, reader] of readers.entries()) {
      const left = readsPerTurn - this.#count
      if (left <= 0) break
      // The reader may have been removed while an earlier reader ran.
      if (!this.#waiting.delete(reader)) continue
      this.#shareEnd = this.#count + Math.max(shareMin, left / (size - index))
      reader.pump()
    }
    this.#shareEnd = readsPerTurn
    if (this.#waiting.size > 0) this.#nextTurn.schedule()
  }
}

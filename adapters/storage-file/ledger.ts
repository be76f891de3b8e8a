/**
 * The ledger is the file store's in-memory index: all key-value pairs, the current checkpoint, and the segment that
 * holds each log record. Recovery builds the ledger and every commit updates it.
 *
 * A commit updates the ledger before it writes to disk. The ledger is never rolled back: after a failed commit, it is
 * rebuilt from disk.
 */

import { firstWhere } from '../../lib/base/arrays.ts'
import { assert } from '../../lib/base/errors.ts'
import type { LogRecord } from '../../lib/ports/index.ts'
import { hex } from '../storage-shared/store-fault.ts'
import type { CheckpointReference, WalChange } from './change.ts'

interface Kept {
  readonly last: bigint
  readonly segment: number
  /** The record itself, retained only until `takeRecords` is called. */
  readonly record: LogRecord | undefined
}

export class Ledger {
  readonly values = new Map<string, Uint8Array>()
  checkpoint: CheckpointReference | undefined
  /** The log records in ascending zxid order. */
  #records: Kept[] = []
  #isTaken = false

  /** Returns the recovered log records. After this call the ledger no longer retains record bodies. */
  takeRecords(): LogRecord[] {
    const records = this.#records.map(({ record }) => record as LogRecord)
    this.#records = this.#records.map((kept) => ({ ...kept, record: undefined }))
    this.#isTaken = true
    return records
  }

  /** Returns the oldest segment that holds a live record, or `current` if the log is empty. */
  oldestSegment(current: number): number {
    return this.#records[0]?.segment ?? current
  }

  /**
   * Applies a change to the in-memory index. `segment` is the number of the log segment that stores the change. The
   * parts of the change are applied in the order that the `Storage` interface specifies.
   */
  apply({ isBase, values, truncateAfter, checkpoint, purgeThrough, append }: WalChange, segment: number): void {
    if (isBase) this.values.clear()
    for (const [name, value] of values) {
      if (value === undefined) this.values.delete(name)
      else this.values.set(name, value)
    }
    if (isBase || checkpoint !== undefined) this.checkpoint = checkpoint
    if (truncateAfter !== undefined) this.#records.splice(this.#firstAbove(truncateAfter))
    if (purgeThrough !== undefined) this.#records.splice(0, this.#firstAbove(purgeThrough))
    let newest = this.#records.at(-1)?.last
    for (const record of append) {
      const { first, last } = record
      assert(first <= last, () => `a log record has an invalid zxid range: ${hex(first)} to ${hex(last)}`)
      assert(
        newest === undefined || newest < first,
        () => `the record starting at ${hex(first)} is not contiguous with the log`,
      )
      this.#records.push({ last, segment, record: this.#isTaken ? undefined : record })
      newest = last
    }
  }

  #firstAbove(zxid: bigint): number {
    return firstWhere(0, this.#records.length, (index) => (this.#records[index]?.last ?? zxid) > zxid)
  }
}

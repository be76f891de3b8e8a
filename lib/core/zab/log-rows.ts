/**
 * Compact storage for the in-memory batches of a log, oldest first. Each batch's metadata is a row in typed arrays. The
 * batch object is kept until the batch is applied. The batch is then *packed*: only its encoded bytes are kept, in
 * pooled blocks, for DIFF synchronization. A busy member retains about ten thousand applied batches and drops one for
 * each new batch. As objects, these batches would survive long enough for the garbage collector to copy them
 * repeatedly.
 */
import { type Block, type BlockLengths, Blocks } from '../../base/blocks.ts'
import { type Zxid, zxidPlus } from '../../base/zxid.ts'
import { type Batch, countOf, type EncodedBatch, PackedBatch, weightOfBatch } from './batch.ts'

const rowsMin = 64
/** The columns of a row: the batch's entry count, its size in bytes, and its offset within its block. */
const numberOf = { count: 0, weight: 1, offset: 2 } as const
const numbersPerRow = 3

export class LogRows {
  readonly #memory: Blocks
  #firsts = new BigUint64Array(rowsMin)
  #numbers = new Uint32Array(rowsMin * numbersPerRow)
  /**
   * For each row, the batch object or, once the batch is packed, the block that holds its encoded bytes. Slots of
   * dropped rows are cleared to allow garbage collection.
   */
  readonly #contents: (Block | Batch | undefined)[] = []
  /** The index of the first live row. Earlier rows have been dropped. */
  #start = 0
  #end = 0
  /** Rows below this index are packed: only their encoded bytes are kept. */
  #packedEnd = 0
  /** Recreates an `EncodedBatch` from packed bytes. */
  #encodedAt: EncodedBatch['at'] | undefined
  #entries = 0
  #weight = 0

  constructor(lengths: BlockLengths) {
    this.#memory = new Blocks(lengths, (length) => new Uint8Array(length))
  }

  /** The number of batches. */
  get length(): number {
    return this.#end - this.#start
  }

  get unpackedCount(): number {
    return this.#end - this.#packedEnd
  }

  /** The total number of entries in all batches. */
  get entries(): number {
    return this.#entries
  }

  /** The total size in bytes: exact for packed batches, estimated for the rest. */
  get weight(): number {
    return this.#weight
  }

  add(batch: Batch): void {
    if (this.#end === this.#firsts.length) this.#makeRoom()
    const row = this.#end
    this.#firsts[row] = batch.first
    this.#numbers[row * numbersPerRow + numberOf.count] = countOf(batch)
    this.#numbers[row * numbersPerRow + numberOf.weight] = weightOfBatch(batch)
    this.#contents[row] = batch
    this.#end += 1
    this.#count(row, 1)
  }

  /** Copies the encoded bytes of all batches up to zxid `applied` into pooled blocks and releases the batch objects. */
  pack(applied: Zxid): void {
    for (let row = this.#packedEnd; row < this.#end && this.lastOf(row - this.#start) <= applied; row += 1) {
      const { encoded } = this.#contents[row] as Batch
      if (encoded === undefined) return
      const { length } = encoded.bytes
      const block = this.#memory.hold(length)
      block.bytes.set(encoded.bytes, block.used)
      this.#count(row, -1)
      this.#numbers[row * numbersPerRow + numberOf.weight] = length
      this.#count(row, 1)
      this.#numbers[row * numbersPerRow + numberOf.offset] = block.used
      this.#contents[row] = block
      block.used += length
      this.#packedEnd = row + 1
      this.#encodedAt = encoded.at
    }
  }

  /** Returns the first zxid of a batch. Here and in the methods below, `index` 0 is the oldest live batch. */
  firstOf(index: number): Zxid {
    return this.#firsts[this.#start + index] as Zxid
  }

  countOf(index: number): number {
    return this.#numberAt(this.#start + index, numberOf.count)
  }

  lastOf(index: number): Zxid {
    return zxidPlus(this.firstOf(index), this.countOf(index) - 1)
  }

  weightOf(index: number): number {
    return this.#numberAt(this.#start + index, numberOf.weight)
  }

  /**
   * Returns the batch at `index`. Callers must not retain the batch, because its bytes may point into a pooled block
   * that is reused once the row is dropped.
   */
  at(index: number): Batch {
    const row = this.#start + index
    if (row >= this.#packedEnd) return this.#contents[row] as Batch
    const { bytes } = this.#contents[row] as Block
    const offset = this.#numberAt(row, numberOf.offset)
    const encodedAt = this.#encodedAt as EncodedBatch['at']
    const encoded = encodedAt(bytes.subarray(offset, offset + this.weightOf(index)))
    return new PackedBatch(this.firstOf(index), this.countOf(index), encoded)
  }

  dropFirst(): void {
    this.#release(this.#start)
    this.#start += 1
    this.#packedEnd = Math.max(this.#packedEnd, this.#start)
  }

  dropLast(): void {
    this.#end -= 1
    this.#release(this.#end)
    this.#packedEnd = Math.min(this.#packedEnd, this.#end)
  }

  #release(row: number): void {
    this.#count(row, -1)
    if (row < this.#packedEnd) this.#memory.release(this.#contents[row] as Block)
    this.#contents[row] = undefined
  }

  #count(row: number, sign: 1 | -1): void {
    this.#entries += sign * this.#numberAt(row, numberOf.count)
    this.#weight += sign * this.#numberAt(row, numberOf.weight)
  }

  #numberAt(row: number, which: number): number {
    return this.#numbers[row * numbersPerRow + which] as number
  }

  /**
   * Makes room for more rows by moving the live rows to the front. Also doubles the capacity if more than half of the
   * rows are live.
   */
  #makeRoom(): void {
    const { length } = this.#firsts
    const [firsts, numbers] = [this.#firsts, this.#numbers]
    if (this.#start < length / 2) {
      this.#firsts = new BigUint64Array(2 * length)
      this.#numbers = new Uint32Array(2 * length * numbersPerRow)
    }
    this.#firsts.set(firsts.subarray(this.#start, this.#end))
    this.#numbers.set(numbers.subarray(this.#start * numbersPerRow, this.#end * numbersPerRow))
    this.#contents.copyWithin(0, this.#start, this.#end)
    this.#end -= this.#start
    this.#packedEnd -= this.#start
    this.#start = 0
    this.#contents.length = this.#end
  }
}

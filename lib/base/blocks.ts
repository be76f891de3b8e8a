/**
 * A pool allocator for short-lived byte buffers that are released in roughly FIFO order. Without pooling, buffers that
 * survive the young generation are freed only by a full GC, and their off-heap memory forces frequent full GCs: about
 * two per second on a busy member with a 12 MiB heap.
 *
 * The caller owns an allocation until it calls `release`, and must not keep a reference to the bytes afterwards.
 */

export interface Block<T extends Uint8Array = Uint8Array> {
  readonly bytes: T
  /** The number of bytes allocated so far, which is also the offset of the next item. */
  used: number
  /** The number of allocations in this block that have not been released. */
  held: number
}

/**
 * Bounds on the block size. Each new block doubles in size, from `min` up to `max`. An oversized item gets a larger
 * block.
 */
export interface BlockLengths {
  readonly min: number
  readonly max: number
}

/** The maximum number of empty blocks kept for reuse, to absorb bursts of allocations and releases. */
const sparesMax = 16
/** A larger block is never kept for reuse, so that an idle process retains little memory. */
const reusedBytesMax = 0x14_0000
/** The maximum total size of the blocks that are kept for reuse. */
const spareBytesMax = 4 * reusedBytesMax

export class Blocks<T extends Uint8Array = Uint8Array> {
  readonly #lengths: BlockLengths
  readonly #make: (length: number) => T
  #length: number
  #last: Block<T> | undefined
  /** Empty blocks available for reuse. */
  readonly #spares: Block<T>[] = []

  constructor(lengths: BlockLengths, make: (length: number) => T) {
    this.#lengths = lengths
    this.#make = make
    this.#length = lengths.min
  }

  /**
   * Starts an allocation and returns a block with at least `lengthMax` free bytes, beginning at offset `block.used`.
   * The caller must add the number of bytes written to `block.used`.
   */
  hold(lengthMax: number): Block<T> {
    const block = this.#withRoom(lengthMax)
    block.held += 1
    return block
  }

  /** Releases one allocation in the block. The block is recycled once all its allocations are released. */
  release(block: Block<T>): void {
    block.held -= 1
    if (block.held > 0) return
    block.used = 0
    const isUseful = block.bytes.length >= this.#length / 2 && block.bytes.length <= reusedBytesMax
    if (block === this.#last) this.#last = undefined
    if (!isUseful) return
    const spares = this.#spares
    spares.push(block)
    while (spares.length > sparesMax || lengthOf(spares) > spareBytesMax) spares.shift()
  }

  #withRoom(length: number): Block<T> {
    const last = this.#last
    if (last !== undefined && last.used + length <= last.bytes.length) return last
    this.#last = this.#spare(length) ?? this.#another(length)
    return this.#last
  }

  #spare(length: number): Block<T> | undefined {
    const lengthMax = Math.max(2 * length, this.#lengths.max)
    const index = this.#spares.findLastIndex(({ bytes }) => bytes.length >= length && bytes.length <= lengthMax)
    return index === -1 ? undefined : this.#spares.splice(index, 1)[0]
  }

  #another(length: number): Block<T> {
    const bytes = this.#make(length > this.#length ? roundedUp(length) : this.#length)
    this.#length = Math.min(2 * this.#length, this.#lengths.max)
    return { bytes, used: 0, held: 0 }
  }
}

const lengthOf = (blocks: readonly Block[]): number => blocks.reduce((sum, { bytes }) => sum + bytes.length, 0)

/** Adds up to an eighth to the length of an oversized block, so that it also fits later items of a similar size. */
function roundedUp(length: number): number {
  if (length > reusedBytesMax) return length
  const step = 2 ** Math.max(0, 28 - Math.clz32(length))
  return Math.ceil(length / step) * step
}

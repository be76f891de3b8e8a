/**
 * Splits a byte stream into frames, each with a four-byte length prefix. Chunk boundaries may fall anywhere. Bytes are
 * copied only when a frame spans several chunks.
 */
const lengthBytes = 4

/**
 * Buffered chunks are concatenated once there are this many, because even a one-byte chunk costs about 100 bytes of
 * memory.
 */
const chunksMax = 1024

export class FrameReader {
  readonly #bytesMax: number
  readonly #TooLong: new (
    message: string,
  ) => Error
  #chunks: Buffer[] = []
  /** The number of chunks at the end of `#chunks` that have not been concatenated yet. */
  #newChunks = 0
  #buffered = 0
  /** The length of the current frame, or `undefined` until its prefix has been read. */
  #wanted: number | undefined

  /** @param TooLong - The error class that `next` throws for an oversized frame. */
  constructor(bytesMax: number, TooLong: new (message: string) => Error = RangeError) {
    this.#bytesMax = bytesMax
    this.#TooLong = TooLong
  }

  /** Whether a frame has been partially received. */
  get isInside(): boolean {
    return this.#buffered > 0 || this.#wanted !== undefined
  }

  /** The number of buffered bytes that have not been consumed. */
  get length(): number {
    return this.#buffered
  }

  push(chunk: Buffer): void {
    if (chunk.length === 0) return
    this.#chunks.push(chunk)
    this.#buffered += chunk.length
    this.#newChunks += 1
    if (this.#newChunks < chunksMax) return
    this.#chunks.push(Buffer.concat(this.#chunks.splice(-chunksMax)))
    this.#newChunks = 0
  }

  /**
   * Returns the next complete frame, if any. Throws as soon as a length prefix exceeds the limit, without waiting for
   * the body.
   */
  next(): Buffer | undefined {
    if (this.#wanted === undefined) {
      if (this.#buffered < lengthBytes) return undefined
      const length = this.#take(lengthBytes).readUInt32BE(0)
      if (length > this.#bytesMax)
        throw new this.#TooLong(`the other side sent a frame of ${length} bytes; the limit is ${this.#bytesMax}`)
      this.#wanted = length
    }
    if (this.#buffered < this.#wanted) return undefined
    const frame = this.#take(this.#wanted)
    this.#wanted = undefined
    return frame
  }

  #take(length: number): Buffer {
    this.#buffered -= length
    if (length === 0) return Buffer.alloc(0)
    const first = this.#takeFromChunk(length)
    if (first.length === length) return first
    // Join only this frame's bytes, so that a view of the frame keeps nothing else in memory.
    const parts = [first]
    for (let left = length - first.length; left > 0; ) {
      const part = this.#takeFromChunk(left)
      parts.push(part)
      left -= part.length
    }
    return Buffer.concat(parts, length)
  }

  #takeFromChunk(lengthMax: number): Buffer {
    const chunk = this.#chunks[0] as Buffer
    if (chunk.length > lengthMax) {
      this.#chunks[0] = chunk.subarray(lengthMax)
      return chunk.subarray(0, lengthMax)
    }
    this.#chunks.shift()
    this.#newChunks = Math.min(this.#newChunks, this.#chunks.length)
    return chunk
  }
}

/**
 * Reads a file sequentially in 1 MiB pieces, with read-ahead. Even a cached read is slow because of page faults in the
 * destination buffer, and read-ahead lets another core handle those faults while the caller processes earlier pieces.
 * Read-ahead ramps up gradually, so little is wasted if the caller needs only the start of the file.
 */
import { allSettled } from '../../lib/base/all-settled.ts'
import { StoreFault } from '../storage-shared/store-fault.ts'
import type { OpenFile } from './files.ts'

const pieceBytes = 0x10_0000
/** The maximum number of reads in flight, in addition to the read being awaited. */
const aheadMax = 3
/** The maximum number of buffers in use: the piece returned last, the piece being awaited, and the read-ahead. */
export const piecesAtOnceMax: number = aheadMax + 2

export class Pieces {
  readonly #file: OpenFile
  readonly #name: string
  readonly #size: number
  readonly #memoryFor: (start: number, end: number) => Buffer
  readonly #coming: Promise<Buffer>[] = []
  /** The offset of the first piece that has not been requested yet. */
  #start: number
  #taken = 0

  /** Reads from offset `start`. `memoryFor` supplies the destination buffer for a range of the file. */
  constructor(
    file: OpenFile,
    name: string,
    size: number,
    start: number,
    memoryFor: (start: number, end: number) => Buffer,
  ) {
    this.#file = file
    this.#name = name
    this.#size = size
    this.#start = start
    this.#memoryFor = memoryFor
  }

  /** Returns the next piece, or an empty buffer at the end of the file. */
  async next(): Promise<Buffer> {
    while (this.#start < this.#size && this.#coming.length <= Math.min(this.#taken, aheadMax)) {
      const piece = this.#read(this.#start, Math.min(this.#start + pieceBytes, this.#size))
      // Avoid an unhandled rejection if this piece is never awaited. A caller that awaits it still gets the error.
      piece.catch(() => {})
      this.#coming.push(piece)
    }
    this.#taken += 1
    return (await this.#coming.shift()) ?? Buffer.alloc(0)
  }

  async #read(start: number, end: number): Promise<Buffer> {
    this.#start = end
    const piece = this.#memoryFor(start, end)
    const filled = await this.#file.read(piece, start)
    if (filled < piece.length)
      throw new StoreFault(`${this.#name} ends at offset ${start + filled}, before its expected size`)
    return piece
  }

  /** Waits for outstanding reads and closes the file. */
  async close(): Promise<void> {
    await allSettled(this.#coming)
    await this.#file.close()
  }
}

/**
 * A segment of the write-ahead log: a header page, then frames, then zeros or stale data from a previous use. A segment
 * file is fully allocated before it is renamed into place. Appending a frame therefore changes no file system metadata,
 * and a file that is shorter than the size in its header must have been truncated externally.
 *
 *     0  8 bytes  magic      12  u32      segment number     24  u64  file size
 *     8  u32      version    16  8 bytes  store id           32  u32  CRC of bytes 0-31
 *
 * Frames start at offset 4096, so writing a frame never rewrites the header page.
 */

import { StoreFault } from '../storage-shared/store-fault.ts'
import { crcOf } from './crc.ts'
import type { Files, OpenFile } from './files.ts'
import { findHeader, frameHeaderBytes } from './frame.ts'
import { segmentName } from './layout.ts'
import { Pieces } from './pieces.ts'

const magic = Buffer.from('emcoordj')
const version = 1
const crcOffset = 32
export const pageBytes = 4096
/** The block size for zero-filling and scanning a segment. */
const pieceBytes = 0x10_0000
/**
 * Returns the block size for zero-filling a log segment in the background, while log writes compete for the disk. A new
 * store fills its small segments quickly and so preallocates often. Small segments therefore use smaller blocks; 1 MiB
 * blocks would delay about 0.2 % of a new store's log writes.
 */
const pieceBesideLog = ({ bytes }: Segment): number => Math.max(0x1_0000, Math.min(pieceBytes, Math.ceil(bytes / 16)))

/** The contents of a segment's header. */
export interface Segment {
  readonly number: number
  /** The store id in hex. A reset generates a new id. */
  readonly store: string
  readonly bytes: number
}

/** Returns the seed for the CRCs of the segment's frame headers. */
export const seedOf = (segment: Segment): number => crcOf(headerPage(segment).subarray(0, crcOffset))

export function headerPage({ number, store, bytes }: Segment): Buffer {
  const page = Buffer.alloc(pageBytes)
  page.set(magic, 0)
  page.writeUInt32BE(version, 8)
  page.writeUInt32BE(number, 12)
  page.set(Buffer.from(store, 'hex'), 16)
  page.writeBigUInt64BE(BigInt(bytes), 24)
  page.writeUInt32BE(crcOf(page.subarray(0, crcOffset)), crcOffset)
  return page
}

/** Decodes and validates a segment's header page. */
export function decodeHeaderPage(page: Buffer, name: string): Segment {
  if (page.length < pageBytes) throw new StoreFault(`${name} is truncated (${page.length} bytes)`)
  if (crcOf(page.subarray(0, crcOffset)) !== page.readUInt32BE(crcOffset)) {
    throw new StoreFault(`the header of ${name} does not match its checksum (offset 0)`)
  }
  if (!page.subarray(0, magic.length).equals(magic)) throw new StoreFault(`${name} is not a write-ahead log segment`)
  // Every format version computes the header CRC in the same way. A valid CRC with an unknown version therefore
  // indicates a file from another release, not corruption.
  if (page.readUInt32BE(8) !== version) {
    const reason = `${name} has format ${page.readUInt32BE(8)}, but this release only supports format ${version}`
    throw new StoreFault(reason, 'COORD_STORE_FAILED')
  }
  return {
    number: page.readUInt32BE(12),
    store: page.toString('hex', 16, 24),
    bytes: Number(page.readBigUInt64BE(24)),
  }
}

/**
 * Writes a fully allocated segment, optionally with a first frame, under a temporary name. It becomes part of the log
 * when the caller renames it. If `signal` aborts, it rejects before the next block.
 */
export async function writeSegment(
  files: Files,
  name: string,
  segment: Segment,
  first: readonly Uint8Array[] = [],
  signal?: AbortSignal,
): Promise<void> {
  await withFile(files, name, 'new', async (file) => {
    const firstBytes = first.reduce((sum, { length }) => sum + length, 0)
    await file.write([headerPage(segment), ...first], 0)
    // A segment that is created with a first frame is the store's initial segment. No log writes run concurrently yet,
    // so it is zero-filled in large blocks.
    const zeros = Buffer.alloc(first.length > 0 ? Math.min(pieceBytes, segment.bytes) : pieceBesideLog(segment))
    for (let at = pageBytes + firstBytes; at < segment.bytes; at += zeros.length) {
      signal?.throwIfAborted()
      await file.write([zeros.subarray(0, segment.bytes - at)], at)
      // Sync after each block, so that a concurrent log write never has to wait for a large amount of dirty data to be
      // flushed.
      await file.sync()
    }
    await file.sync()
  })
}

/** Recycles a segment file of the same size by rewriting its header, which invalidates the old frames. */
export async function rewriteSegment(files: Files, name: string, segment: Segment): Promise<void> {
  await withFile(files, name, 'edit', async (file) => {
    await file.write([headerPage(segment)], 0)
    await file.sync()
  })
}

/** Reads a segment, loading its bytes on demand. */
export class SegmentReader {
  readonly segment: Segment
  readonly name: string
  readonly bytes: Buffer
  readonly #file: OpenFile
  readonly #pieces: Pieces
  #loaded: number

  private constructor(file: OpenFile, name: string, segment: Segment, page: Buffer) {
    this.#file = file
    this.name = name
    this.segment = segment
    // Leave the buffer uninitialized, so that the OS allocates physical memory only for the part of the segment that is
    // actually read.
    this.bytes = Buffer.allocUnsafeSlow(segment.bytes)
    this.bytes.set(page)
    this.#loaded = page.length
    const memoryFor = (start: number, end: number): Buffer => this.bytes.subarray(start, end)
    this.#pieces = new Pieces(file, name, segment.bytes, page.length, memoryFor)
  }

  static async open(files: Files, number: number): Promise<SegmentReader> {
    const name = segmentName(number)
    const file = await files.open(name, 'read')
    try {
      const page = Buffer.alloc(pageBytes)
      const filled = await file.read(page, 0)
      const segment = decodeHeaderPage(page.subarray(0, filled), name)
      if (segment.number !== number) throw new StoreFault(`${name} was created as ${segmentName(segment.number)}`)
      const size = await file.size()
      if (size !== segment.bytes)
        throw new StoreFault(`${name} is ${size} bytes, but its header specifies ${segment.bytes} bytes`)
      return new SegmentReader(file, name, segment, page)
    } catch (error) {
      await file.close()
      throw error
    }
  }

  /** Ensures that `bytes` is loaded up to offset `end`. */
  async load(end: number): Promise<void> {
    while (this.#loaded < Math.min(end, this.bytes.length)) this.#loaded += (await this.#pieces.next()).length
  }

  /**
   * Returns the offset of the first valid frame header at or after the frame-aligned offset `from`. The part of the
   * segment that is not loaded yet is scanned through one reused buffer, to avoid holding a mostly empty segment in
   * memory.
   */
  async findHeader(from: number): Promise<number | undefined> {
    const seed = seedOf(this.segment)
    const loaded = findHeader(this.bytes.subarray(from, this.#loaded), seed)
    if (loaded !== undefined) return from + loaded
    if (from >= this.bytes.length || this.#loaded === this.bytes.length) return undefined
    const rest = Math.max(from, this.#loaded - frameHeaderBytes)
    const window = Buffer.allocUnsafeSlow(Math.min(pieceBytes, this.bytes.length - rest))
    for (let start = rest; start < this.bytes.length; start += window.length - frameHeaderBytes) {
      const filled = await this.#file.read(window, start)
      const found = findHeader(window.subarray(0, filled), seed)
      if (found !== undefined) return start + found
      if (start + filled >= this.bytes.length) break
    }
    return undefined
  }

  close(): Promise<void> {
    return this.#pieces.close()
  }
}

async function withFile(
  files: Files,
  name: string,
  mode: 'new' | 'edit',
  use: (file: OpenFile) => Promise<void>,
): Promise<void> {
  const file = await files.open(name, mode)
  try {
    await use(file)
  } finally {
    await file.close()
  }
}

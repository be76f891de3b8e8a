/**
 * Writes and reads checkpoint files. A checkpoint is written under a staging name that recovery ignores. Once complete
 * and durable it is renamed to its numbered name, and it takes effect when a frame in the write-ahead log references
 * that number.
 *
 *     0  8 bytes  magic      12  u32      file number     24  u64  zxid
 *     8  u32      version    16  8 bytes  store id        32  u32  CRC of bytes 0-31
 *    36  chunks, each: u32 length, u32 CRC of the length and data (seeded with the previous CRC), data
 *
 * The write-ahead log records the chunk count, the file size and the last CRC, so recovery detects missing chunks and
 * chunks from another checkpoint.
 */

import { assert } from '../../lib/base/errors.ts'
import type { Checkpoint, ChunkTaker, StagedChunks, StorageChange } from '../../lib/ports/index.ts'
import { hex, StoreFault } from '../storage-shared/store-fault.ts'
import type { CheckpointReference } from './change.ts'
import { crcOf } from './crc.ts'
import type { Files, OpenFile } from './files.ts'
import { checkpointName, stagingName } from './layout.ts'
import { Pieces, piecesAtOnceMax } from './pieces.ts'

const magic = Buffer.from('emcoordc')
const version = 1
const crcOffset = 32
const headerBytes = 36
const chunkHeadBytes = 8
/** A checkpoint that is being written is synced in increments of this many bytes, which keeps the final sync short. */
const flushBytes = 0x10_0000
/**
 * The maximum number of unsynced bytes in a checkpoint file. Beyond this limit, writes wait for the sync in progress.
 */
const unflushedBytesMax = 16 * 0x10_0000
const pieceBytes = 0x10_0000

interface Staged {
  readonly file: OpenFile
  readonly zxid: bigint
  readonly number: number
  count: number
  bytes: number
  crc: number
  flushedBytes: number
  isFlushing: boolean
  /** The latest background sync. It never rejects; it resolves to the error if the sync failed. */
  flushing: Promise<{ readonly error: unknown } | undefined>
}

/** Writes a checkpoint incrementally to the staging file. */
export class Staging {
  readonly #files: Files
  readonly #store: string
  #number: number
  #staged: Staged | undefined

  /** @param number - The highest number that a checkpoint file has had. */
  constructor(files: Files, store: string, number: number) {
    this.#files = files
    this.#store = store
    this.#number = number
  }

  async add({ zxid, from, chunks }: StagedChunks): Promise<void> {
    if (from === 0) await this.#begin(zxid)
    const staged = this.#staged
    assert(
      staged?.zxid === zxid && staged.count === from,
      `chunk ${from} is out of sequence with the staged checkpoint chunks`,
    )
    for (const portion of portionsOf(chunks)) await write(staged, portion)
  }

  /** Syncs the staging file and renames it to its numbered checkpoint name. */
  async finish({ zxid, chunks }: NonNullable<StorageChange['checkpoint']>): Promise<CheckpointReference> {
    const staged = this.#staged
    const isStaged = staged?.zxid === zxid && staged.count === chunks
    assert(isStaged, () => `the checkpoint at ${hex(zxid)} does not match the staged chunks`)
    await settled(staged)
    await staged.file.sync()
    this.#staged = undefined
    this.#number = staged.number
    await staged.file.close()
    await this.#files.rename(stagingName(staged.number), checkpointName(staged.number))
    await this.#files.syncDirectory()
    return { zxid, number: staged.number, chunks, bytes: staged.bytes, crc: staged.crc }
  }

  /** Abandons the staged checkpoint and frees its space. */
  async close(): Promise<void> {
    const staged = this.#staged
    this.#staged = undefined
    await staged?.flushing
    // Use the descriptor, because the name may belong to another owner of the store by now.
    await staged?.file.truncate(0).catch(() => {})
    await staged?.file.close()
  }

  async #begin(zxid: bigint): Promise<void> {
    await this.close()
    // The file number advances only when a checkpoint is completed. If the previous checkpoint was abandoned, its
    // number is reused and its temporary file is overwritten.
    const number = this.#number + 1
    const header = Buffer.alloc(headerBytes)
    header.set(magic, 0)
    header.writeUInt32BE(version, 8)
    header.writeUInt32BE(number, 12)
    header.set(Buffer.from(this.#store, 'hex'), 16)
    header.writeBigUInt64BE(zxid, 24)
    const crc = crcOf(header.subarray(0, crcOffset))
    header.writeUInt32BE(crc, crcOffset)
    const file = await this.#files.open(stagingName(number), 'new')
    this.#staged = {
      file,
      zxid,
      number,
      count: 0,
      bytes: headerBytes,
      crc,
      flushedBytes: 0,
      isFlushing: false,
      flushing: Promise.resolve(undefined),
    }
    await file.write([header], 0)
  }
}

/** Groups chunks into batches of about `pieceBytes`, so that other work can run between the writes. */
function* portionsOf(chunks: readonly Uint8Array[]): Iterable<readonly Uint8Array[]> {
  let portion: Uint8Array[] = []
  let bytes = 0
  for (const chunk of chunks) {
    portion.push(chunk)
    bytes += chunk.length
    if (bytes < pieceBytes) continue
    yield portion
    portion = []
    bytes = 0
  }
  if (portion.length > 0) yield portion
}

async function write(staged: Staged, chunks: readonly Uint8Array[]): Promise<void> {
  const parts: Uint8Array[] = []
  const { bytes: offset } = staged
  for (const chunk of chunks) {
    const head = Buffer.allocUnsafe(chunkHeadBytes)
    head.writeUInt32BE(chunk.length, 0)
    staged.crc = crcOf(chunk, crcOf(head.subarray(0, 4), staged.crc))
    head.writeUInt32BE(staged.crc, 4)
    staged.bytes += chunkHeadBytes + chunk.length
    parts.push(head, chunk)
  }
  staged.count += chunks.length
  await staged.file.write(parts, offset)
  const unflushed = staged.bytes - staged.flushedBytes
  if (unflushed < flushBytes || (staged.isFlushing && unflushed < unflushedBytesMax)) return
  await settled(staged)
  flush(staged)
}

function flush(staged: Staged): void {
  staged.flushedBytes = staged.bytes
  staged.isFlushing = true
  staged.flushing = staged.file.sync().then(
    () => {
      staged.isFlushing = false
      return undefined
    },
    (error: unknown) => ({ error }),
  )
}

async function settled(staged: Staged): Promise<void> {
  const failure = await staged.flushing
  if (failure !== undefined) throw failure.error
}

/**
 * Reads and verifies the checkpoint that the write-ahead log references. If `take` is given, it is called with each
 * chunk once that chunk's CRC has been checked. The checkpoint as a whole is verified only when the promise resolves.
 */
export async function readCheckpoint(
  files: Files,
  store: string,
  reference: CheckpointReference,
  take?: ChunkTaker,
): Promise<Checkpoint> {
  const { zxid, number } = reference
  const name = checkpointName(number)
  const reader = await CheckpointReader.open(files, name, take === undefined ? ownMemory : reusedMemory())
  try {
    const { size } = reader
    if (size !== reference.bytes)
      throw new StoreFault(`${name} is ${size} bytes, but the write-ahead log expects ${reference.bytes} bytes`)
    const header = await reader.take(headerBytes)
    const crc = crcOf(header.subarray(0, crcOffset))
    const isWhole = header.readUInt32BE(crcOffset) === crc
    // Every format version computes the header CRC in the same way. A valid CRC with an unknown version therefore
    // indicates a file from another release, not corruption.
    if (isWhole && header.readUInt32BE(8) !== version) {
      const reason = `${name} has format ${header.readUInt32BE(8)}, but this release only supports format ${version}`
      throw new StoreFault(reason, 'COORD_STORE_FAILED')
    }
    const isSound =
      isWhole &&
      header.subarray(0, magic.length).equals(magic) &&
      header.readUInt32BE(12) === number &&
      header.toString('hex', 16, 24) === store &&
      header.readBigUInt64BE(24) === zxid
    if (!isSound) throw new StoreFault(`the header of ${name} does not match the checkpoint at ${hex(zxid)} (offset 0)`)
    return { zxid, chunks: await readChunks(reader, name, crc, reference, take) }
  } finally {
    await reader.close()
  }
}

async function readChunks(
  reader: CheckpointReader,
  name: string,
  headerCrc: number,
  reference: CheckpointReference,
  take: ChunkTaker | undefined,
): Promise<Uint8Array[]> {
  let crc = headerCrc
  const chunks: Uint8Array[] = []
  for (let count = 0; count < reference.chunks; count += 1) {
    const { offset } = reader
    const wrong = (problem: string): StoreFault =>
      new StoreFault(`chunk ${count} of ${name} ${problem} (offset ${offset})`)
    if (reader.left < chunkHeadBytes) throw wrong('is missing')
    const head = await reader.take(chunkHeadBytes)
    const length = head.readUInt32BE(0)
    const expected = head.readUInt32BE(4)
    const lengthCrc = crcOf(head.subarray(0, 4), crc)
    if (length > reader.left) throw wrong('is longer than the file')
    const chunk = await reader.take(length)
    crc = crcOf(chunk, lengthCrc)
    if (expected !== crc) throw wrong('does not match its checksum')
    if (take === undefined) chunks.push(chunk)
    else await take(chunk, reference.chunks)
  }
  if (reader.left > 0)
    throw new StoreFault(`${name} has more than the expected ${reference.chunks} chunks (offset ${reader.offset})`)
  if (crc !== reference.crc) throw new StoreFault(`${name} is not the checkpoint that the write-ahead log references`)
  return chunks
}

type MemoryFor = (start: number, end: number) => Buffer

const ownMemory: MemoryFor = (start, end) => Buffer.allocUnsafeSlow(end - start)

/**
 * Returns an allocator that cycles through a few buffers, because the page faults of freshly allocated memory cost more
 * than processing the data.
 */
function reusedMemory(): MemoryFor {
  const buffers: Buffer[] = []
  let cursor = 0
  return (start, end) => {
    const index = cursor % piecesAtOnceMax
    cursor += 1
    buffers[index] ??= ownMemory(start, end)
    return buffers[index].subarray(0, end - start)
  }
}

/** Reads a checkpoint file sequentially. */
class CheckpointReader {
  readonly size: number
  readonly #pieces: Pieces
  #piece: Buffer = Buffer.alloc(0)
  /** The number of bytes consumed from the current read buffer, `#piece`. */
  #taken = 0
  offset = 0

  private constructor(file: OpenFile, name: string, size: number, memoryFor: MemoryFor) {
    this.size = size
    this.#pieces = new Pieces(file, name, size, 0, memoryFor)
  }

  static async open(files: Files, name: string, memoryFor: MemoryFor): Promise<CheckpointReader> {
    const file = await files.open(name, 'read')
    try {
      return new CheckpointReader(file, name, await file.size(), memoryFor)
    } catch (error) {
      await file.close()
      throw error
    }
  }

  get left(): number {
    return this.size - this.offset
  }

  /**
   * Consumes the next `bytes` bytes, which must not exceed `left`. If the range lies within one read buffer, the result
   * is a view of that buffer. When buffers are reused, the view is valid only until the next call.
   */
  async take(bytes: number): Promise<Buffer> {
    assert(bytes <= this.left, () => `${bytes} bytes at offset ${this.offset} of ${this.size}`)
    this.offset += bytes
    if (this.#taken === this.#piece.length) await this.#nextPiece()
    const end = this.#taken + bytes
    if (end <= this.#piece.length) {
      const part = this.#piece.subarray(this.#taken, end)
      this.#taken = end
      return part
    }
    const whole = Buffer.allocUnsafeSlow(bytes)
    for (let filled = 0; filled < bytes; ) {
      if (this.#taken === this.#piece.length) await this.#nextPiece()
      const copied = this.#piece.copy(whole, filled, this.#taken)
      this.#taken += copied
      filled += copied
    }
    return whole
  }

  async #nextPiece(): Promise<void> {
    this.#piece = await this.#pieces.next()
    this.#taken = 0
  }

  close(): Promise<void> {
    return this.#pieces.close()
  }
}

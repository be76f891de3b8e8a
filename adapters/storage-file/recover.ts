/**
 * Reads and verifies a store without modifying it. Each frame is checked by its CRCs, its sequence number and its link
 * to the previous frame, across all segments. The checkpoint is checked against its reference in the write-ahead log.
 *
 * Only the very last frame may be invalid, and only if no valid header follows it. Such a frame is a torn write that
 * was never acknowledged. Any other inconsistency throws a `StoreFault` with the file and offset. Recovery cannot
 * detect that the last frames are missing entirely; the other members detect that loss, because they record the highest
 * zxid that this member has acknowledged.
 */

import type { Checkpoint, ChunkTaker, LogRecord } from '../../lib/ports/index.ts'
import { nextTurn } from '../../lib/system/system-timers.ts'
import { StoreFault } from '../storage-shared/store-fault.ts'
import { decodeChange } from './change.ts'
import { readCheckpoint } from './checkpoint-file.ts'
import { crcOf } from './crc.ts'
import type { Files } from './files.ts'
import { type FrameHeader, frameAlignment, frameHeaderBytes, headerAt, spanOf } from './frame.ts'
import { checkpointName, type Listing, segmentName } from './layout.ts'
import { Ledger } from './ledger.ts'
import { pageBytes, type Segment, SegmentReader, seedOf } from './segment.ts'
import type { Position } from './write-ahead-log.ts'

/**
 * The number of frames to decode before yielding to the event loop. A log of unbatched writes can have very many
 * frames.
 */
const changesAtOnce = 500

export interface Recovered {
  readonly ledger: Ledger
  readonly records: LogRecord[]
  readonly checkpoint: Checkpoint | undefined
  /** The position at which the next frame will be written. */
  readonly end: Position
  /** The raw bytes and offset of the last valid frame. */
  readonly last: { readonly bytes: Uint8Array; readonly offset: number }
  /** The number of the oldest required segment. */
  readonly oldest: number
}

interface Frame {
  readonly header: FrameHeader
  readonly offset: number
}

/** A verified segment. It can have over 100,000 frames, which would fill a small heap if they were kept as objects. */
interface Contents {
  readonly segment: Segment
  readonly bytes: Buffer
  /** The last valid frame. Undefined for a preallocated segment that was never written to. */
  readonly last: Frame | undefined
  /** The aligned offset after the last valid frame. */
  readonly end: number
  readonly lastBytes: Uint8Array
}

/**
 * Recovers a store that has at least one segment. If `take` is given, it is called with each chunk of the checkpoint.
 */
export async function recover(files: Files, { segments: journals }: Listing, take?: ChunkTaker): Promise<Recovered> {
  const log = await readLog(files, journals)
  const reference = log.ledger.checkpoint
  if (reference !== undefined && !(await files.list()).includes(checkpointName(reference.number))) {
    throw new StoreFault(`${checkpointName(reference.number)} is missing`)
  }
  const taker = take && ((chunk: Uint8Array, chunks: number) => take(chunk, chunks + log.records.length))
  return { ...log, checkpoint: reference && (await readCheckpoint(files, log.end.segment.store, reference, taker)) }
}

/** Keeps only the live records, so that the rest of the segments is freed before the checkpoint is loaded. */
async function readLog(files: Files, journals: readonly number[]): Promise<Omit<Recovered, 'checkpoint'>> {
  const newest = await readNewest(files, journals)
  const last = newest.last as Frame
  const { number } = newest.segment
  const { oldest } = last.header
  const ledger = new Ledger()
  let before: Frame | undefined
  for (let each = oldest; each <= number; each += 1) {
    const contents = each === number ? newest : await readNeeded(files, each, journals)
    before = await replay(ledger, contents, newest.segment, before)
  }
  return {
    ledger,
    records: ledger.takeRecords(),
    end: { segment: newest.segment, offset: newest.end, sequence: last.header.sequence, crc: last.header.crc },
    last: { bytes: newest.lastBytes, offset: last.offset },
    oldest,
  }
}

/** Returns the values of a damaged store, from the frames before the damage in the newest segment that has any. */
export async function salvageValues(files: Files, { segments }: Listing): Promise<ReadonlyMap<string, Uint8Array>> {
  const values = new Map<string, Uint8Array>()
  for (const number of segments.toReversed()) {
    await readNeeded(files, number, segments, (payload) => {
      for (const [name, bytes] of decodeChange(payload).values) {
        if (bytes === undefined) values.delete(name)
        else values.set(name, bytes)
      }
    }).catch(() => {})
    if (values.size > 0) break
  }
  return values
}

/** Reads the newest segment that contains a frame, skipping preallocated segments. */
async function readNewest(files: Files, journals: readonly number[]): Promise<Contents> {
  const prepared: Segment[] = []
  for (let number = journals.at(-1) ?? 0; number > 0; number -= 1) {
    const contents = await readNeeded(files, number, journals)
    if (contents.last === undefined) {
      prepared.push(contents.segment)
      continue
    }
    const foreignSegment = prepared.find(({ store }) => store !== contents.segment.store)
    if (foreignSegment !== undefined)
      throw new StoreFault(`${segmentName(foreignSegment.number)} belongs to another store`)
    return contents
  }
  throw new StoreFault('no log segment contains a valid frame')
}

async function readNeeded(
  files: Files,
  number: number,
  journals: readonly number[],
  onFrame?: (payload: Buffer) => void,
): Promise<Contents> {
  if (!journals.includes(number)) throw new StoreFault(`${segmentName(number)} is missing`)
  const reader = await SegmentReader.open(files, number)
  try {
    return await readFrames(reader, onFrame)
  } finally {
    await reader.close()
  }
}

async function readFrames(reader: SegmentReader, onFrame?: (payload: Buffer) => void): Promise<Contents> {
  const { segment, bytes, name } = reader
  const seed = seedOf(segment)
  let last: Frame | undefined
  let offset = pageBytes
  let lastEnd = offset
  for (let count = 1; ; count += 1) {
    await reader.load(offset + frameHeaderBytes)
    const header = headerAt(bytes, offset, seed)
    if (header === undefined) break
    if (last !== undefined) assertFollows(header, last.header, name, offset)
    const end = offset + frameHeaderBytes + header.length
    if (end > bytes.length) break
    await reader.load(end)
    const payload = bytes.subarray(offset + frameHeaderBytes, end)
    if (crcOf(payload) !== header.payloadCrc) break
    onFrame?.(payload)
    last = { header, offset }
    if (count % changesAtOnce === 0) await nextTurn()
    lastEnd = end
    offset += spanOf(end - offset)
  }
  const behind = await reader.findHeader(offset + frameAlignment)
  if (behind !== undefined) {
    throw new StoreFault(
      `${name} has a damaged frame at offset ${offset}, followed by a valid frame at offset ${behind}`,
    )
  }
  const lastBytes = new Uint8Array(bytes.subarray(last?.offset ?? lastEnd, lastEnd))
  return { segment, bytes, last, end: offset, lastBytes }
}

function assertFollows(header: FrameHeader, before: FrameHeader, name: string, offset: number): void {
  if (header.sequence === before.sequence + 1 && header.link === before.crc && header.oldest >= before.oldest) return
  const reason = `has frame ${header.sequence}, which does not follow frame ${before.sequence} (offset ${offset})`
  throw new StoreFault(`${name} ${reason}`)
}

/** Applies a segment's frames to the ledger and returns the last frame. */
async function replay(
  ledger: Ledger,
  { segment, bytes, last }: Contents,
  newest: Segment,
  before: Frame | undefined,
): Promise<Frame | undefined> {
  const name = segmentName(segment.number)
  if (segment.store !== newest.store)
    throw new StoreFault(`${name} belongs to a different store than ${segmentName(newest.number)}`)
  if (last === undefined) throw new StoreFault(`${name} has no valid frame at offset ${pageBytes}`)
  const seed = seedOf(segment)
  for (let offset = pageBytes, count = 1; offset <= last.offset; count += 1) {
    const header = headerAt(bytes, offset, seed) as FrameHeader
    if (count === 1 && before !== undefined) assertFollows(header, before.header, name, offset)
    const end = offset + frameHeaderBytes + header.length
    const change = decodeChange(bytes.subarray(offset + frameHeaderBytes, end))
    if (change.isBase !== (count === 1))
      throw new StoreFault(`${name} has a missing or misplaced base frame (offset ${offset})`)
    ledger.apply(change, segment.number)
    if (count % changesAtOnce === 0) await nextTurn()
    offset += spanOf(end - offset)
  }
  return last
}

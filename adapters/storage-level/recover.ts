/**
 * Reads and verifies a store: each entry by its CRC, each log record and checkpoint chunk by its link to its
 * predecessor, and the whole store against the seal, a summary that is written with every batch. Any inconsistency
 * throws a `StoreFault`; nothing is skipped.
 *
 * Batches are atomic, so torn writes cannot occur. The checks detect batches that are missing from the middle of the
 * history and entries that were corrupted at rest.
 */
import type { Checkpoint, LogRecord, StoredState } from '../../lib/ports/index.ts'
import { hex, StoreFault } from '../storage-shared/store-fault.ts'
import { decodeFrame, type Frame, type Kind } from './frame.ts'
import { generationPrefix, indexOf, logPrefix, manifestKey, rangeOf, sealKey, valuePrefix } from './layout.ts'
import { decodeGeneration, decodeSeal, emptyLedger, type Ledger, type Summary, summaryOf } from './ledger.ts'

/**
 * The part of an abstract-level database that the store uses. It is declared structurally because `AbstractLevel` is
 * invariant in its encoding types, so no single instantiation accepts every database.
 */
export interface Level {
  /** The database's feature manifest. `permanence` is true if data survives a restart. */
  readonly supports: { readonly permanence?: boolean | undefined }
  /** Opens the database. */
  open(): Promise<void>
  /** Closes the database. */
  close(): Promise<void>
  /** Reads a value. Resolves to undefined if the key does not exist. */
  get(key: string, options: Encodings): Promise<unknown>
  /** Iterates over the keys in a range. */
  keys(options: Range & { readonly keyEncoding: 'utf8' }): { all(): Promise<unknown[]> }
  /** Iterates over the entries in a range. */
  iterator(options: Range & Encodings): {
    all(): Promise<[unknown, unknown][]>
    nextv(size: number): Promise<[unknown, unknown][]>
    close(): Promise<void>
  }
  /** Applies puts and deletes atomically. */
  batch(operations: never[], options: object): Promise<void>
}

interface Range {
  readonly gte: string
  readonly lt: string
}

interface Encodings {
  readonly keyEncoding: 'utf8'
  readonly valueEncoding: 'view'
}

export interface Recovered {
  readonly state: StoredState
  readonly ledger: Ledger
}

interface KeyedFrame {
  readonly key: string
  readonly frame: Frame
}

export async function recover(db: Level): Promise<Recovered> {
  const ledger = emptyLedger()
  const seal = await readOne(db, sealKey, 'seal')
  const sealed = seal === undefined ? summaryOf(ledger) : decodeSeal(seal)
  ledger.commits = seal?.first ?? 0n
  ledger.base = sealed.base
  const state: StoredState = {
    values: await readValues(db, ledger),
    checkpoint: await readCheckpoint(db, ledger),
    records: await readRecords(db, ledger),
  }
  compareWithSeal(summaryOf(ledger), sealed)
  return { state, ledger }
}

export async function readValues(db: Level, ledger: Ledger = emptyLedger()): Promise<Map<string, Uint8Array>> {
  const values = new Map<string, Uint8Array>()
  for (const { key, frame } of await readRange(db, valuePrefix, 'value')) {
    const name = key.slice(valuePrefix.length)
    ledger.values.set(name, frame.crc)
    values.set(name, frame.body)
  }
  return values
}

async function readCheckpoint(db: Level, ledger: Ledger): Promise<Checkpoint | undefined> {
  const manifest = await readOne(db, manifestKey, 'manifest')
  if (manifest !== undefined) ledger.generation = decodeGeneration(manifest)
  // Look for chunks left over from a checkpoint that was never completed. They are deleted at a start, or else when
  // the next checkpoint is committed.
  ledger.extent = await extentOf(db, generationPrefix(ledger.generation + 1))
  const chunks = (await readRange(db, generationPrefix(ledger.generation), 'chunk')).reverse()
  const expected = Number(manifest?.last ?? 0n)
  if (chunks.length !== expected) {
    throw new StoreFault(`the checkpoint has ${chunks.length} chunks, but its manifest lists ${expected}`)
  }
  let link = 0
  for (const { key, frame } of chunks) {
    if (frame.link !== link) throw new StoreFault(`${key} is out of sequence with the previous checkpoint chunk`)
    link = frame.crc
  }
  ledger.chunks = chunks.length
  if (manifest === undefined) return undefined
  if (manifest.link !== link) throw new StoreFault('the manifest and the chunks belong to different checkpoints')
  ledger.manifest = manifest.crc
  return { zxid: manifest.first, chunks: chunks.map(({ frame }) => frame.body) }
}

async function readRecords(db: Level, ledger: Ledger): Promise<LogRecord[]> {
  let link = ledger.base
  let before = 'where it was purged'
  const records: LogRecord[] = []
  for (const { frame } of await readRange(db, logPrefix, 'record')) {
    if (frame.link !== link)
      throw new StoreFault(`the log has a gap or an overlap between ${before} and ${hex(frame.first)}`)
    link = frame.crc
    before = hex(frame.last)
    ledger.records.push({ last: frame.last, crc: frame.crc })
    records.push({ first: frame.first, last: frame.last, bytes: frame.body })
  }
  return records
}

/**
 * The fields that recovery compares with the stored summary. `base` is excluded because it is verified separately,
 * against the predecessor CRC in the first log record.
 */
type Compared = Exclude<keyof Summary, 'base'>

const differences: Readonly<Record<Compared, string>> = {
  records: 'the number of log records does not match the last commit record',
  head: 'the end of the log does not match the last commit record',
  values: 'a stored value is missing or does not match the last commit record',
  manifest: 'the checkpoint is missing or does not match the last commit record',
}

function compareWithSeal(found: Summary, sealed: Summary): void {
  for (const [field, difference] of Object.entries(differences) as [Compared, string][]) {
    if (found[field] !== sealed[field]) throw new StoreFault(difference)
  }
}

const encodings: Encodings = { keyEncoding: 'utf8', valueEncoding: 'view' }

async function readOne(db: Level, key: string, kind: Kind): Promise<Frame | undefined> {
  const stored = await db.get(key, encodings)
  return stored === undefined ? undefined : decodeFrame(key, kind, copyIfInMemory(db, stored as Uint8Array))
}

/**
 * Returns bytes that the caller may modify safely. An in-memory database returns its internal buffers, so its results
 * are copied.
 */
function copyIfInMemory({ supports }: Level, stored: Uint8Array): Uint8Array {
  return supports.permanence === true ? stored : new Uint8Array(stored)
}

/** The number of entries read and verified per batch. */
const entriesAtOnce = 64

async function readRange(db: Level, prefix: string, kind: Kind): Promise<KeyedFrame[]> {
  const frames: KeyedFrame[] = []
  const iterator = db.iterator({ ...rangeOf(prefix), ...encodings })
  try {
    for (let coming = iterator.nextv(entriesAtOnce); ; ) {
      const entries = (await coming) as [string, Uint8Array][]
      if (entries.length === 0) return frames
      // Prefetch the next batch while verifying this batch. If verification throws, the prefetched result is ignored.
      coming = iterator.nextv(entriesAtOnce)
      coming.catch(() => {})
      for (const [key, stored] of entries)
        frames.push({ key, frame: decodeFrame(key, kind, copyIfInMemory(db, stored)) })
    }
  } finally {
    await iterator.close()
  }
}

/** Returns the highest chunk index under the prefix plus one, or 0 if there are no chunks. */
async function extentOf(db: Level, prefix: string): Promise<number> {
  const [highest] = (await db.keys({ ...rangeOf(prefix), keyEncoding: 'utf8' }).all()) as string[]
  return highest === undefined ? 0 : indexOf(highest) + 1
}

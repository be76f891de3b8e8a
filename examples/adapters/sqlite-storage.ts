/** A `Storage` adapter on `node:sqlite`, for Node.js 24 or later. Each commit is one synced transaction. */
import { rmSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { crc32 } from 'node:zlib'
import { CoordError } from 'embedded-coord'
import type { LogRecord, Storage, StorageChange, StoredState } from 'embedded-coord/ports'

// The exclusive locking mode keeps other processes out until the database is closed.
const schema = `
  pragma locking_mode = exclusive; pragma journal_mode = wal; pragma synchronous = full;
  create table if not exists named (name text primary key, bytes blob, crc integer);
  create table if not exists log (last integer primary key, first integer, bytes blob, crc integer);
  create table if not exists staged (position integer primary key, bytes blob, crc integer);
  create table if not exists chunks (position integer primary key, bytes blob, crc integer);
  create table if not exists checkpoint (zxid integer)`

const sqliteErrors = { busy: 5, corrupt: 11, notADatabase: 26 }

export class SqliteStorage implements Storage {
  readonly durable = true
  readonly #file: string
  #db: DatabaseSync | undefined
  #isDamaged = false
  #isClosed = false

  constructor(file: string) {
    this.#file = file
  }

  async open(): Promise<StoredState> {
    if (this.#isClosed) throw new CoordError('COORD_CLOSED')
    try {
      return read(this.#connect())
    } catch (cause) {
      // Report damage only if it is certain, because a member replaces the contents of a damaged store.
      const { errcode, message } = cause as Error & { errcode?: number }
      this.#isDamaged =
        cause instanceof Damage || errcode === sqliteErrors.corrupt || errcode === sqliteErrors.notADatabase
      const other = errcode === sqliteErrors.busy ? 'COORD_STORE_LOCKED' : 'COORD_STORE_FAILED'
      throw new CoordError(this.#isDamaged ? 'COORD_STORE_DAMAGED' : other, `${this.#file}: ${message}`, { cause })
    }
  }

  /** If this fails, the member calls `open`, which reconnects and reports any damage. */
  async readBack(): Promise<StoredState> {
    if (this.#db === undefined) throw new CoordError('COORD_CLOSED')
    return read(this.#db)
  }

  async commit(change: StorageChange): Promise<void> {
    let db = this.#db
    if (db === undefined) throw new CoordError('COORD_CLOSED')
    if (this.#isDamaged) {
      if (change.reset !== true) throw new CoordError('COORD_STORE_DAMAGED')
      this.#disconnect()
      for (const suffix of ['-wal', '']) rmSync(this.#file + suffix, { force: true })
      db = this.#connect()
    }
    db.exec('begin immediate')
    try {
      write(db, change)
      db.exec('commit')
    } finally {
      if (db.isTransaction) db.exec('rollback')
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#disconnect()
  }

  #connect(): DatabaseSync {
    this.#disconnect()
    this.#isDamaged = false
    this.#db = new DatabaseSync(this.#file, { readBigInts: true })
    this.#db.exec(schema)
    return this.#db
  }

  #disconnect(): void {
    this.#db?.close()
    this.#db = undefined
  }
}

class Damage extends Error {}

function read(db: DatabaseSync): StoredState {
  // SQLite checks its own structures, but has no checksums for the data.
  const { quick_check: problem } = db.prepare('pragma quick_check').get() as { quick_check: string }
  if (problem !== 'ok') throw new Damage(problem)
  const rows = <Row>(table: string): (Row & { bytes: Uint8Array })[] => {
    const all = db.prepare(`select * from ${table} order by 1`).all() as (Row & { bytes: Uint8Array; crc: bigint })[]
    if (all.some(({ bytes, crc }) => crc32(bytes) !== Number(crc))) throw new Damage(`wrong checksum in ${table}`)
    return all
  }
  const checkpoint = db.prepare('select zxid from checkpoint').get() as { zxid: bigint } | undefined
  return {
    values: new Map(rows<{ name: string }>('named').map(({ name, bytes }) => [name, bytes])),
    checkpoint: checkpoint && { zxid: checkpoint.zxid, chunks: rows('chunks').map(({ bytes }) => bytes) },
    records: rows<LogRecord>('log').map(({ first, last, bytes }) => ({ first, last, bytes })),
  }
}

function write(db: DatabaseSync, change: StorageChange): void {
  const { reset, values = [], truncateAfter, stage, checkpoint, purgeThrough, append = [] } = change
  const put = (table: string, bytes: Uint8Array, ...keys: (string | number | bigint)[]): unknown =>
    db
      .prepare(`replace into ${table} values (${'?, '.repeat(keys.length)}ifnull(?, x''), ?)`)
      .run(...keys, bytes, crc32(bytes))
  if (reset) for (const table of ['named', 'log', 'staged', 'chunks', 'checkpoint']) db.exec(`delete from ${table}`)
  for (const [name, bytes] of values) {
    if (bytes === undefined) db.prepare('delete from named where name = ?').run(name)
    else put('named', bytes, name)
  }
  if (truncateAfter !== undefined) db.prepare('delete from log where last > ?').run(truncateAfter)
  if (stage !== undefined) {
    if (stage.from === 0) db.exec('delete from staged')
    for (const [index, bytes] of stage.chunks.entries()) put('staged', bytes, stage.from + index)
  }
  if (checkpoint !== undefined) {
    db.exec('delete from chunks; insert into chunks select * from staged; delete from staged; delete from checkpoint')
    db.prepare('insert into checkpoint values (?)').run(checkpoint.zxid)
  }
  if (purgeThrough !== undefined) db.prepare('delete from log where last <= ?').run(purgeThrough)
  for (const { first, last, bytes } of append) put('log', bytes, last, first)
}

/**
 * Keeps a failed write, including one of the application, from losing later commits. LevelDB keeps appending after
 * the partial record, and its next start drops everything after that record. The data is still in memory, so writing
 * it to a table saves it. After a failed sync or table, LevelDB instead rejects all writes until it is reopened.
 */
import { randomBytes } from 'node:crypto'
import { open, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../lib/base/errors.ts'
import { ignoreAbsence } from '../../lib/base/system-errors.ts'
import { removeFile } from '../../lib/system/busy-files.ts'
import { NeedsReopening } from './failures.ts'
import { logsAmong } from './files.ts'

type Write = (...args: unknown[]) => Promise<void>

/** The methods through which all writes of a classic-level database and its sublevels pass. */
export interface LevelWrites extends Record<'_put' | '_del' | '_batch' | '_clear', Write> {
  readonly status: string
  iterator(options: object): { nextv(size: number): Promise<unknown[][]>; close(): Promise<void> }
  detachResource(resource: object): void
  _chainedBatch(): { _write: Write }
  compactRange(start: string, end: string, options: object): Promise<void>
}

/** LevelDB drops the request for a table if it groups the request with a concurrent write. */
const flushesMax = 50
/** The room that a table and a manifest record may need beyond the size of the logs. */
const marginBytes = 0x1_0000

export class TornLogGuard {
  readonly #db: LevelWrites
  readonly #directory: string
  readonly #writes = new Set<Promise<void>>()
  readonly #clears = new Set<Promise<void>>()
  #failures: number
  #repairedFailures = 0
  #repair: Promise<void> | undefined

  constructor(db: LevelWrites, directory: string) {
    this.#db = db
    this.#directory = directory
    // A write may have failed already.
    this.#failures = db.status === 'open' ? 1 : 0
    for (const name of ['_put', '_del', '_batch'] as const) db[name] = this.#observed(db[name].bind(db), this.#writes)
    const clearAtOnce = this.#observed(db._clear.bind(db), this.#writes)
    const clearInBatches = this.#observed((options) => this.#clearInBatches(options as object), this.#clears)
    // Only the native method outlasts the closing of its snapshot.
    db._clear = (options) => ((options as { snapshot?: unknown }).snapshot ? clearAtOnce : clearInBatches)(options)
    const createBatch = db._chainedBatch.bind(db)
    db._chainedBatch = () => {
      const batch = createBatch()
      batch._write = this.#observed(batch._write.bind(batch), this.#writes)
      return batch
    }
  }

  #observed(write: Write, running: Set<Promise<void>>): Write {
    return (...args) => {
      const written = write(...args)
      const end = (failures: number): void => {
        running.delete(ended)
        this.#failures += failures
      }
      const ended = written.then(
        () => end(0),
        () => end(1),
      )
      running.add(ended)
      return written
    }
  }

  /** Opening starts a new log. */
  onClosed(): void {
    this.#repairedFailures = this.#failures
  }

  /** Runs `write`, and resolves once no partial record precedes its data. */
  async guard(write: () => Promise<void>, unusedKey: string): Promise<void> {
    if (this.#failures > this.#repairedFailures) await this.#repairLog(unusedKey)
    await write()
    // An earlier write may report its failure later, from another thread.
    if (this.#writes.size > 0) await Promise.all(this.#writes)
    if (this.#failures > this.#repairedFailures) await this.#repairLog(unusedKey)
  }

  /**
   * Replaces the native `clear`, which does the same. That can take minutes, and a commit would have to wait for its end
   * to learn whether a write has failed.
   */
  async #clearInBatches(options: object): Promise<void> {
    const keysOnly = { keys: true, values: false, keyEncoding: 'buffer', valueEncoding: 'buffer', signal: undefined }
    const entries = this.#db.iterator({ ...options, ...keysOnly })
    // Closing the database must wait for the deletion instead of ending it.
    this.#db.detachResource(entries)
    try {
      for (;;) {
        const removals = (await entries.nextv(1000)).map(([key]) => ({ type: 'del', key }))
        if (removals.length === 0) return
        await this.#db._batch(removals, {})
      }
    } finally {
      await entries.close()
    }
  }

  async finishClears(): Promise<void> {
    await Promise.all(this.#clears)
  }

  async #repairLog(unusedKey: string): Promise<void> {
    for (const failures = this.#failures; this.#repairedFailures < failures; ) {
      this.#repair ??= this.replaceLog(unusedKey).finally(() => {
        this.#repair = undefined
      })
      await this.#repair
    }
  }

  /** Moves the log's data into a table. Any compaction does that, but reports no failure. */
  async replaceLog(unusedKey: string): Promise<void> {
    const failures = this.#failures
    const logs = logsAmong(await readdir(this.#directory))
    // A table that does not fit would stop the database for the application too.
    await this.#requireRoom(logs)
    for (let flushes = 0; flushes < flushesMax; flushes++) {
      await this.#db.compactRange('\0', '\0', { keyEncoding: 'utf8' })
      if (!(await readdir(this.#directory)).some((name) => logs.includes(name))) {
        this.#repairedFailures = Math.max(this.#repairedFailures, failures)
        return
      }
      await this.#requireWritable(unusedKey)
    }
    throw new Error(`LevelDB could not replace its log ${logs.join(', ')} after a failed write`)
  }

  /** LevelDB has stopped for good if it rejects a write both before and after the disk has accepted one. */
  async #requireWritable(unusedKey: string): Promise<void> {
    // The private method runs none of the application's hooks, but must not be called on a closed database.
    const write = async (): Promise<void> => (this.#db.status === 'open' ? this.#db._del(unusedKey, {}) : undefined)
    try {
      await write()
    } catch {
      await this.#requireRoom([])
      await write().catch((cause: unknown) => Promise.reject(new NeedsReopening(messageOf(cause), { cause })))
    }
  }

  async #requireRoom(logs: readonly string[]): Promise<void> {
    let bytes = marginBytes
    for (const log of logs) bytes += (await stat(join(this.#directory, log)).catch(ignoreAbsence))?.size ?? 0
    const path = join(this.#directory, 'coord-probe')
    try {
      await using file = await open(path, 'w')
      // The file system may compress.
      await file.writeFile(randomBytes(bytes))
      await file.datasync()
    } finally {
      await removeFile(path)
    }
  }
}

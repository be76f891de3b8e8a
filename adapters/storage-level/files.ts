/** Checks LevelDB's files for data loss that LevelDB itself does not report. */

import { type BigIntStats, readdirSync, statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { otherStoreRemedy } from '../../lib/base/ensemble-text.ts'
import { emitWarning } from '../../lib/system/warnings.ts'
import { mayCacheAttributes, revalidate } from '../storage-shared/attribute-cache.ts'
import { StoreFault } from '../storage-shared/store-fault.ts'
import { NeedsReopening } from './failures.ts'

/**
 * Throws COORD_STORE_DAMAGED if LevelDB's CURRENT file or manifest is missing. This check must run before LevelDB opens
 * the directory: without CURRENT, LevelDB creates a new database and deletes the remaining files. Returns whether a
 * database exists.
 */
export async function requireCompleteDatabase(directory: string): Promise<boolean> {
  const files = await readdir(directory)
  if (!files.includes('CURRENT')) {
    if (files.some(holdsData)) throw new StoreFault('its file CURRENT is missing')
    // This is not an error, because a member of an ensemble copies the data from the others.
    if (files.some((file) => /^(?:journal|host)-\d+$/.test(file)))
      emitWarning(
        'COORD_WARN_STORE',
        `LevelDB starts empty in ${directory}, and ignores the data that FileStorage or the share option has stored there`,
        `A member with peers copies the data from them. Otherwise, ${otherStoreRemedy}.`,
      )
    return false
  }
  const manifest = await currentManifest(directory)
  if (/^MANIFEST-\d+$/.test(manifest) && !files.includes(manifest))
    throw new StoreFault(`its file ${manifest} is missing`)
  return true
}

export const isDatabaseFile = (name: string): boolean => /^(?:CURRENT|MANIFEST-\d+|\d+\.(?:ldb|sst|log))$/.test(name)

/**
 * Whether the presence of this file shows that the database once held data. MANIFEST-000001 is excluded, because
 * LevelDB writes it before CURRENT when it creates a database. After a crash at that point, the manifest exists
 * although the database never held data.
 */
function holdsData(file: string): boolean {
  return /^\d+\.(?:ldb|sst|log)$/.test(file) || (/^MANIFEST-\d+$/.test(file) && file !== 'MANIFEST-000001')
}

export async function currentManifest(directory: string): Promise<string> {
  return (await readFile(join(directory, 'CURRENT'), 'latin1')).trim()
}

/**
 * Detects that the files of an open LevelDB were deleted, moved or overwritten. LevelDB itself keeps appending to its
 * open write-ahead log and reports success, although the data would be missing after a restart.
 *
 * While LevelDB is open, LOCK and CURRENT never change, and the manifest and the log only grow. This class never opens
 * LOCK, because closing any descriptor of that file releases the process's POSIX lock.
 */
export class LiveFiles {
  readonly #directory: string
  readonly #cachesAttributes: boolean
  readonly #fixed: readonly TrackedFile[]
  #log: TrackedFile

  private constructor(directory: string, manifest: string, cachesAttributes: boolean) {
    this.#directory = directory
    this.#cachesAttributes = cachesAttributes
    this.#fixed = [
      new TrackedFile(directory, 'LOCK'),
      new TrackedFile(directory, 'CURRENT', true),
      new TrackedFile(directory, manifest),
    ]
    const log = newestLog(directory)
    if (log === undefined) throw replaced(join(directory, '*.log'))
    this.#log = new TrackedFile(directory, log)
  }

  /** Starts to track the database that is open in `directory`. */
  static async track(directory: string): Promise<LiveFiles> {
    return new LiveFiles(directory, await currentManifest(directory), await mayCacheAttributes(directory))
  }

  /** Runs `write`, and rejects if the files were deleted or replaced before or during the write. */
  async guard(write: () => Promise<void>): Promise<void> {
    // Check before writing too, because a write would extend a truncated log and hide the truncation.
    if (this.#checkFiles() === 'lost') this.#followRotation(true)
    await write()
    if (this.#cachesAttributes) await revalidate(join(this.#directory, 'CURRENT'))
    const log = this.#checkFiles()
    if (log !== 'grown') this.#followRotation(log === 'lost')
  }

  /**
   * Throws if LOCK, CURRENT or the manifest was lost, and returns the state of the write-ahead log. A lost log is not
   * necessarily an error, because LevelDB may have rotated it.
   */
  #checkFiles(): FileState {
    for (const file of this.#fixed) if (file.poll() === 'lost') throw replaced(file.path)
    return this.#log.poll()
  }

  /**
   * Switches to tracking the newest write-ahead log, if LevelDB has started one. LevelDB starts a new log when its
   * memtable is full, and deletes the previous log after compaction. Throws if `isRequired` is set and there is no
   * newer log.
   */
  #followRotation(isRequired: boolean): void {
    const newest = newestLog(this.#directory)
    if (newest !== undefined && numberOf(newest) > numberOf(this.#log.name)) {
      this.#log = new TrackedFile(this.#directory, newest)
    } else if (isRequired) throw replaced(this.#log.path)
  }
}

type FileState = 'unchanged' | 'grown' | 'lost'

/** Monitors a file that is expected to keep its inode and never shrink. */
class TrackedFile {
  readonly name: string
  readonly path: string
  readonly #isImmutable: boolean
  #last: BigIntStats

  constructor(directory: string, name: string, isImmutable: boolean = false) {
    this.name = name
    this.path = join(directory, name)
    this.#isImmutable = isImmutable
    this.#last = statSync(this.path, { bigint: true })
  }

  /** Compares the file with its state at the previous call. */
  poll(): FileState {
    const last = this.#last
    const now = statSync(this.path, { bigint: true, throwIfNoEntry: false })
    if (now === undefined || now.dev !== last.dev || now.ino !== last.ino) return 'lost'
    if (now.size < last.size || (this.#isImmutable && now.mtimeNs !== last.mtimeNs)) return 'lost'
    this.#last = now
    return now.size > last.size ? 'grown' : 'unchanged'
  }
}

/** Returns the write-ahead logs, oldest first. */
export const logsAmong = (names: readonly string[]): string[] =>
  names.filter((name) => /^\d+\.log$/.test(name)).sort((a, b) => numberOf(a) - numberOf(b))

const newestLog = (directory: string): string | undefined => logsAmong(readdirSync(directory)).at(-1)

export const numberOf = (log: string): number => Number.parseInt(log, 10)

const replaced = (path: string): Error => new NeedsReopening(`${path} was deleted or replaced while it was in use`)

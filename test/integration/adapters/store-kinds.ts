/** The on-disk stores and the ways to replace their files, for tests that run against both stores. */
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { FileStore } from '../../../adapters/storage-file/file-store.ts'
import { NodeFiles, type OpenFile, type OpenMode } from '../../../adapters/storage-file/files.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { GuardedStorage } from '../../../adapters/storage-shared/guarded-storage.ts'
import { lock } from '../../../adapters/storage-shared/lock.ts'
import { codeOf } from '../../../lib/base/system-errors.ts'
import type { Storage } from '../../../lib/ports/index.ts'

export interface StoreKind {
  /** The class that an application constructs. */
  readonly name: string
  /** Matches the files of the write-ahead log. */
  readonly logFile: RegExp
  readonly create: (directory: string) => Storage
  /** A store that awaits `beforeWrite` before each write to its log. The hook can stall or fail the write. */
  readonly intercepted: (directory: string, beforeWrite: () => Promise<unknown>) => Storage
}

const segmentBytes = 0x1_0000

export const storeKinds: readonly StoreKind[] = [
  {
    name: 'FileStorage',
    logFile: /^journal-/,
    create: (directory) => new FileStorage(directory, { segmentBytes }),
    intercepted: (directory, beforeWrite) => {
      class InterceptedFiles extends NodeFiles {
        override async open(name: string, mode: OpenMode): Promise<OpenFile> {
          const file = await super.open(name, mode)
          const write = file.write.bind(file)
          if (mode === 'durable') file.write = (...args) => beforeWrite().then(() => write(...args))
          return file
        }
      }
      const store = new FileStore(new InterceptedFiles(directory), segmentBytes, () => lock(directory))
      return new GuardedStorage(store, true)
    },
  },
  {
    name: 'ClassicLevel',
    logFile: /^\d+\.log$/,
    create: (directory) => levelStorage(new ClassicLevel(directory)),
    intercepted: (directory, beforeWrite) => {
      const db = new ClassicLevel(directory)
      const batch = db.batch.bind(db) as (...args: unknown[]) => Promise<void>
      db.batch = ((...args: unknown[]) => beforeWrite().then(() => batch(...args))) as never
      return levelStorage(db)
    },
  },
]

/** A store creates files in the background. The `maxRetries` of `rmSync` would not list the directory again. */
function remove(directory: string): void {
  try {
    rmSync(directory, { recursive: true })
  } catch (error) {
    if (codeOf(error) !== 'ENOTEMPTY') throw error
    remove(directory)
  }
}

export const replacements = {
  deleted: (directory: string): void => remove(directory),
  moved: (directory: string): void => renameSync(directory, `${directory}-moved`),
  'replaced by a backup': (directory: string, backup: string): void => {
    renameSync(directory, `${directory}-old`)
    cpSync(backup, directory, { recursive: true })
  },
  // Like `cp`, this keeps the inodes.
  'overwritten in place': (directory: string, backup: string): void => {
    for (const name of readdirSync(backup)) writeFileSync(join(directory, name), readFileSync(join(backup, name)))
  },
} as const

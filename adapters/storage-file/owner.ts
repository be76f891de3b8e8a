/**
 * The owner file, which identifies the process that opened the store last. The file fences out processes that the lock
 * in `storage-shared/lock.ts` cannot exclude: processes on other machines, or in containers that share the volume but
 * not the kernel or network namespace.
 *
 * - A process writes the owner file before it reads the write-ahead log, and finds its own identity in the file after
 *   each log write, before it acknowledges the write. A new owner therefore sees every acknowledged write.
 * - The previous owner may still complete a log write, so the new owner appends to a copy of the last segment. The
 *   owner file marks the takeover as pending until that copy is in place, in case the new owner fails first.
 * - A process checks its ownership after it opens a file for writing, so it never writes to a later owner's files.
 *
 * The file contains one line: `<token>@<lock scope> process <pid> of <host>`, with `?` in place of `@` while a takeover
 * is pending.
 */
import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { isWindows } from '../../lib/system/platform.ts'
import { StoreFault } from '../storage-shared/store-fault.ts'
import type { Files, OpenFile, OpenMode } from './files.ts'
import { newOwnerName, ownerName } from './layout.ts'

const ownerFileBytesMax = 1024
const tokenLength = 32

export class Owner {
  readonly #files: Files
  /** This process's identity in the owner file. Undefined until the process first takes ownership. */
  #token: string | undefined
  /** The owner file's version (its inode and change time) when this process last confirmed that it owns the store. */
  #seen: string | undefined

  constructor(files: Files) {
    this.#files = files
  }

  /**
   * Takes ownership of the store by writing the owner file. Returns true if the previous owner may still be using the
   * store; the caller must then replace the last segment and call `completeTakeover`. Rejects with COORD_STORE_LOCKED
   * if this process owned the store earlier and has since lost ownership.
   * @param reach - Identifies the scope of the directory lock, such as one host and network namespace, or undefined if
   * the scope is unknown. A previous owner with the same scope must have released the lock.
   * @param isNew - Whether this process has just created the store, which therefore has no owner file yet.
   */
  async take(reach: string | undefined, isNew: boolean = false): Promise<boolean> {
    await this.check()
    const token = this.#token ?? randomBytes(tokenLength / 2).toString('hex')
    const line = `${token}?${reach} process ${process.pid} of ${hostname()}\n`
    // Delete any leftover temporary owner file instead of reusing it. A stalled process may still have that file open,
    // and could write to it after it has been renamed into place.
    await this.#files.remove(newOwnerName)
    const file = await this.#files.open(newOwnerName, 'new')
    try {
      await file.write([Buffer.from(line).subarray(0, ownerFileBytesMax)], 0)
      await file.sync()
    } finally {
      await file.close()
    }
    // Read the previous owner as late as possible, because another process may have taken over during the sync.
    const before = await this.#read()
    this.#rejectOtherOwner(before)
    await this.#files.rename(newOwnerName, ownerName)
    this.#token = token
    await this.#files.syncDirectory()
    if (before === '') return !isNew
    return reach === undefined || !before.includes(`@${reach} `)
  }

  /**
   * Marks the takeover as complete in the owner file, meaning that no previous owner can still write to the log. If a
   * crash loses the mark, the next owner merely copies the last segment again.
   */
  completeTakeover(): Promise<void> {
    return this.#mark('@')
  }

  /**
   * Makes the next owner copy the last segment, because this process may still write to it after releasing the lock. A
   * crash that loses the mark also prevents that write.
   */
  async fenceLateWrites(): Promise<void> {
    if (isWindows()) throw new Error('Windows cannot replace a file that is open')
    await this.#mark('?')
  }

  /** Edits the file in place, because a rename could overwrite the owner file of a process that has taken over since. */
  async #mark(separator: '@' | '?'): Promise<void> {
    const file = await this.open(ownerName, 'edit')
    try {
      await file.write([Buffer.from(separator)], tokenLength)
    } finally {
      await file.close()
    }
  }

  /** Opens a file for writing, unless another process has taken ownership of the store. */
  async open(name: string, mode: OpenMode): Promise<OpenFile> {
    // Open without truncating, and truncate only after the ownership check. If another process has taken over the
    // store, the file may already contain the new owner's data.
    const file = await this.#files.open(name, mode === 'new' ? 'create' : mode)
    try {
      await this.check()
      if (mode === 'new') await file.truncate(0)
      return file
    } catch (error) {
      await file.close()
      throw error
    }
  }

  /**
   * A fast ownership check that uses only file metadata. True means that the owner file is unchanged since it last
   * identified this process. False means that the caller must read the file.
   */
  get isUnchanged(): boolean {
    return this.#seen !== undefined && this.#files.versionOf(ownerName) === this.#seen
  }

  /**
   * Rejects with COORD_STORE_LOCKED if another process has taken ownership of the store. Resolves to true if the owner
   * file identifies this process, and to false if the file is missing or empty or this process never took ownership.
   */
  async check(): Promise<boolean> {
    if (this.#token === undefined) return false
    const version = this.#files.versionOf(ownerName)
    if (version !== undefined && version === this.#seen) return true
    const found = await this.#read()
    if (found === '') return false
    this.#rejectOtherOwner(found)
    this.#seen = version
    return true
  }

  /**
   * Throws COORD_STORE_LOCKED if this process took ownership of the store earlier, but the owner file now identifies
   * another process.
   */
  #rejectOtherOwner(contents: string): void {
    if (this.#token === undefined || contents === '' || contents.startsWith(this.#token)) return
    const owner = /^\S+ (.+)\n$/.exec(contents)?.[1] ?? 'another program'
    throw new StoreFault(`${owner} has opened it`, 'COORD_STORE_LOCKED')
  }

  /**
   * Rejects unless the owner file identifies this process. Unlike `check`, it also rejects if the file is missing or
   * empty, because that could hide a takeover by another process.
   */
  async confirm(): Promise<void> {
    if (!(await this.check())) throw new Error(`the lock file ${ownerName} was deleted or emptied while it was in use`)
  }

  /**
   * Reads the owner file, or returns an empty string if the file does not exist. Existence is tested by opening the
   * file, because a network file system may cache directory listings.
   */
  async #read(): Promise<string> {
    const file = await this.#files.open(ownerName, 'read').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
    })
    if (file === undefined) return ''
    try {
      const found = Buffer.alloc(ownerFileBytesMax)
      return found.toString('utf8', 0, await file.read(found, 0))
    } finally {
      await file.close()
    }
  }
}

/** Wraps `files` so that renames, removals and opening a file for writing fail once another process owns the store. */
export function ownedFiles(files: Files, owner: Owner): Files {
  return {
    directory: files.directory,
    makeDirectory: () => files.makeDirectory(),
    measure: async () => files.measure?.(),
    list: () => files.list(),
    versionOf: (name) => files.versionOf(name),
    open: (name, mode) => (mode === 'read' ? files.open(name, mode) : owner.open(name, mode)),
    rename: async (from, to) => {
      await owner.check()
      await files.rename(from, to)
    },
    remove: async (name) => {
      await owner.check()
      await files.remove(name)
    },
    syncDirectory: () => files.syncDirectory(),
  }
}

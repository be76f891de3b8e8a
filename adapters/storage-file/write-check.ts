/**
 * Verifies that each write to the log file will still be there after a restart. A write through an open descriptor
 * succeeds even if an operator has deleted, moved or truncated the file, or has restored a backup over it.
 *
 * After every write, the file at the log's path must have its original length and contain both the new write and the
 * previous write. The file is also checked before a write, to avoid modifying a file that was moved away or restored.
 *
 * On a local Linux file system, small writes are verified by reopening the path and reading them back from the page
 * cache. Reading back avoids `stat`: since Linux 6.13, a `stat` makes the next write update the file's timestamps,
 * which can add a metadata write to the sync. If the read-back fails for any reason, the check falls back to `stat` and
 * compares the file's inode and length.
 */
import { closeSync, constants, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { codeOf } from '../../lib/base/system-errors.ts'
import { isLinux } from '../../lib/system/platform.ts'

/**
 * The number of leading bytes that are kept to recognize a write later. They hold the frame header, whose checksum
 * identifies the whole frame.
 */
const prefixBytes = 32

/**
 * A reusable buffer for reading writes back. Larger writes are verified with `stat`, which is cheaper than comparing
 * their contents.
 */
const scratch = Buffer.allocUnsafeSlow(0x8000)

interface Written {
  readonly bytes: Uint8Array
  readonly position: number
}

export class WriteCheck {
  readonly #fd: number
  readonly #path: string
  readonly #inode: bigint
  readonly #size: number
  readonly #readsBack: boolean
  /**
   * The flags for reopening the file to verify a write. O_NOATIME avoids updating the access time, and O_NONBLOCK keeps
   * `open` from blocking if the file was replaced by a FIFO.
   */
  #flags = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOATIME
  /** The file offset and first bytes of the previous write, used to verify that the file still contains that write. */
  #previous: Written | undefined

  constructor(fd: number, path: string, cachesAttributes: boolean) {
    const { ino, size } = fstatSync(fd, { bigint: true })
    this.#fd = fd
    this.#path = path
    this.#inode = ino
    this.#size = Number(size)
    this.#readsBack = isLinux() && !cachesAttributes
  }

  /** Throws if the file is no longer at its path or has lost the previous write. */
  before(): void {
    if (!this.#isAtPath(undefined)) this.#requireSameFile(undefined)
  }

  /**
   * Verifies a completed write, and throws if the file currently at the log's path does not contain it. The write must
   * not overlap the previous write.
   */
  after(parts: readonly Uint8Array[], position: number): void {
    const first = parts.find(({ length }) => length > 0)
    const prefix = first && { bytes: first.subarray(0, prefixBytes), position }
    const isFound = first !== undefined && parts.length === 1 && this.#isAtPath({ bytes: first, position })
    if (!isFound) this.#requireSameFile(prefix)
    this.#previous = prefix
  }

  /**
   * Reopens the log file by path, and returns true if it contains both the previous write and the write `latest`. A
   * result of false does not prove that data was lost, so the caller must then check the file with `stat`.
   */
  #isAtPath(latest: Written | undefined): boolean {
    const previous = this.#previous
    if (!this.#readsBack || previous === undefined) return false
    const { bytes, position } = latest ?? previous
    const offset = position - previous.position
    const length = offset + bytes.length
    if (offset < 0 || length > scratch.length) return false
    let fd: number | undefined
    try {
      fd = openSync(this.#path, this.#flags)
      if (readSync(fd, scratch, 0, length, previous.position) < length || !isInScratch(previous.bytes, 0)) return false
      if (latest === undefined) return true
      return isInScratch(latest.bytes, offset) && readSync(fd, scratch, 0, 1, Math.max(0, this.#size - 1)) === 1
    } catch (error) {
      // Only the user who owns a file may open it with O_NOATIME.
      if (codeOf(error) === 'EPERM') this.#flags &= ~constants.O_NOATIME
      return false
    } finally {
      if (fd !== undefined) closeSync(fd)
    }
  }

  #requireSameFile(latest: Written | undefined): void {
    const found = statSync(this.#path, { bigint: true, throwIfNoEntry: false })
    if (found?.ino !== this.#inode) throw new Error(`${this.#path} was deleted or replaced while it was in use`)
    if (!this.#contains(this.#previous) || !this.#contains(latest))
      throw new Error(`${this.#path} was overwritten while it was in use`)
    if (found.size < this.#size) throw new Error(`${this.#path} was truncated while it was in use`)
  }

  #contains(written: Written | undefined): boolean {
    if (written === undefined) return true
    const { bytes, position } = written
    return readSync(this.#fd, scratch, 0, bytes.length, position) === bytes.length && isInScratch(bytes, 0)
  }
}

const isInScratch = (bytes: Uint8Array, offset: number): boolean =>
  scratch.compare(bytes, 0, bytes.length, offset, offset + bytes.length) === 0

/** Safe access to the current user's files in world-writable directories. */
import { closeSync, constants, fstatSync, lstatSync, openSync, readFileSync, type Stats, unlinkSync } from 'node:fs'
import { isAbsent } from '../base/system-errors.ts'

const isOwnFile = (found: Stats): boolean => found.isFile() && found.uid === (process.getuid?.() ?? found.uid)

/**
 * Reads a regular file that the current user owns. Returns undefined if the path is missing or is not such a file,
 * because another user may have planted a file, a symbolic link or a blocking pipe there. Throws if the file cannot be
 * read.
 */
export function textOfOwnFile(path: string): string | undefined {
  let file: number | undefined
  try {
    if (!isOwnFile(lstatSync(path))) return undefined
    // O_NOFOLLOW and O_NONBLOCK protect against the file being swapped for a symbolic link or a pipe after the `lstat`
    // call. Windows has neither flag.
    file = openSync(path, constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0))
    return isOwnFile(fstatSync(file)) ? readFileSync(file, 'utf8') : undefined
  } catch (error) {
    if (isAbsent(error)) return undefined
    throw error
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

export function removeQuietly(path: string): void {
  try {
    unlinkSync(path)
  } catch {
    // Another process has already removed the file, or it belongs to another user.
  }
}

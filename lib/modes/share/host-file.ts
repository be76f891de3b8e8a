/**
 * The `host-<number>` entries on macOS and Windows. On these systems an entry cannot be a hard link to a socket, so it
 * is a regular file (a host file) that contains the socket's address.
 *
 * An unresponsive host may still be alive, so its death must be proven:
 *
 * - Windows: the named pipe no longer exists. A pipe exists for as long as any process has it open.
 * - macOS: the host file can be locked. The host locks the file before it claims an entry, and the kernel releases the
 *   lock when the process exits. A refused connection alone is not proof, because a full backlog also causes refusals.
 */
import { closeSync, constants, openSync, writeSync } from 'node:fs'
import { readFile } from '../../system/disk.ts'
import { exclusiveOpenFlags } from '../../system/platform.ts'

/**
 * Creates and locks a file that contains the host's socket address. Returns a function that releases the lock, after
 * which other processes consider the host dead.
 */
export function writeHostFile(path: string, address: string): () => void {
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | exclusiveOpenFlags(), 0o600)
  writeSync(file, address)
  return () => closeSync(file)
}

/**
 * Reads the host process's socket address from a `host-<number>` file, or returns `undefined` if the file cannot be
 * read.
 */
export function readHostFile(path: string): Promise<string | undefined> {
  return readFile(path).then(String, () => undefined)
}

/**
 * Whether the process that wrote this `host-<number>` file has definitely exited. `code` is the error code from a
 * failed attempt to connect to the address in the file.
 */
export function hasEnded(path: string, code: string): boolean {
  if (code !== 'ENOENT' && code !== 'ECONNREFUSED') return false
  try {
    closeSync(openSync(path, constants.O_RDONLY | exclusiveOpenFlags()))
    return true
  } catch {
    return false
  }
}

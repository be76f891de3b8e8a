/**
 * Creates the temporary directory in which a backup is staged. Several locations are tried, because backups must also
 * work in a container whose file system is mostly read-only.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CoordError, messageOf } from '../base/errors.ts'
import { emitWarning } from './warnings.ts'

/** The locations to try, in order. `/dev/shm` comes last because it uses memory and is small in containers. */
const defaultDirectories = (): readonly string[] => [tmpdir(), '/var/tmp', process.cwd(), '/dev/shm']

/**
 * Creates a directory in the first writable location. The caller must remove it. Rejects with `COORD_SNAPSHOT_FAILED`
 * if no location is writable.
 */
export async function scratchDirectory(candidates: readonly string[] = defaultDirectories()): Promise<string> {
  let last: unknown
  for (const folder of candidates) {
    try {
      return await mkdtemp(join(folder, 'embedded-coord-'))
    } catch (error) {
      last = error
    }
  }
  const where = candidates.join(', ')
  const reason = `cannot create a temporary file in any of ${where}: set TMPDIR to a writable directory`
  throw new CoordError('COORD_SNAPSHOT_FAILED', reason, { cause: last })
}

/** Never rejects, because a leftover directory must neither hide the outcome of its work nor end the application. */
export async function removeScratchDirectory(path: string): Promise<void> {
  try {
    // Listing the directory needs a descriptor, and the lack of one may be what has just failed the work.
    await rm(path, { recursive: true, force: true, maxRetries: 4 })
  } catch (error) {
    emitWarning(
      'COORD_WARN_STORE',
      `cannot remove the temporary directory ${path}: ${messageOf(error)}`,
      'Delete it, because it may contain a copy of the data.',
    )
  }
}

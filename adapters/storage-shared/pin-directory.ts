/**
 * Keeps a locked directory open, so that its inode number is not reused if the directory is deleted. A lock's name is
 * derived from the inode number, so an unrelated new directory with the same number would appear to be locked.
 *
 * On macOS and the BSDs, the directory is opened with `O_EXLOCK`, so the descriptor is the lock itself.
 */
import { type BigIntStats, closeSync, constants, fstatSync, openSync, statSync } from 'node:fs'
import { codeOf } from '../../lib/base/system-errors.ts'
import { exclusiveOpenFlags, isWindows } from '../../lib/system/platform.ts'
import { type HeldLock, lockedError, noLock } from './held-lock.ts'

interface PinnedDirectory extends HeldLock {
  readonly stats: BigIntStats
  /** Whether the descriptor excludes other processes. */
  readonly isExclusive: boolean
}

export function pinDirectory(directory: string, what: string): PinnedDirectory {
  // Windows does not reuse file ids right away, and an open handle would prevent deletion.
  if (isWindows()) return { ...noLock, stats: statSync(directory, { bigint: true }), isExclusive: false }
  const exclusive = openExclusively(directory, what)
  const descriptor = exclusive ?? openSync(directory, 'r')
  try {
    return {
      stats: fstatSync(descriptor, { bigint: true }),
      isExclusive: exclusive !== undefined,
      release: async () => closeSync(descriptor),
    }
  } catch (error) {
    closeSync(descriptor)
    throw error
  }
}

/** Returns undefined if the directory cannot be locked. */
function openExclusively(directory: string, what: string): number | undefined {
  if (exclusiveOpenFlags() === 0) return undefined
  try {
    return openSync(directory, constants.O_RDONLY | exclusiveOpenFlags())
  } catch (error) {
    if (codeOf(error) === 'EAGAIN') throw lockedError(what, error)
    // File systems without locks report various codes. Any other error recurs when the directory is opened normally.
    return undefined
  }
}

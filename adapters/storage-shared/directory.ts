/** Creates the directory of a store. */

import { dirname } from 'node:path'
import { codeOf } from '../../lib/base/system-errors.ts'
import { hasType, mkdir, stat } from '../../lib/system/disk.ts'
import { syncDirectory } from '../../lib/system/sync-directory.ts'

/**
 * Durably creates `directory`, an absolute path, unless it exists. The directory is accessible only to the current
 * user, because a store may hold passwords. Missing parents are created if `createsParents` is true.
 */
export async function createStoreDirectory(directory: string, createsParents: boolean): Promise<void> {
  await (createsParents ? createWithParents : create)(directory, 0o700)
}

/**
 * Creates one level at a time, because each new entry must be synced. A recursive `mkdir` does not reliably identify
 * the new entries: on Windows, it returns a path in another notation (`\\?\C:\…`).
 */
async function createWithParents(directory: string, mode?: number): Promise<void> {
  try {
    await create(directory, mode)
  } catch (error) {
    const parent = dirname(directory)
    // A root can be missing too, such as an unmapped drive on Windows.
    if (codeOf(error) !== 'ENOENT' || parent === directory) throw error
    await createWithParents(parent)
    await create(directory, mode)
  }
}

async function create(directory: string, mode?: number): Promise<void> {
  try {
    await mkdir(directory, mode)
  } catch (error) {
    // The code is not always EEXIST: Windows reports EPERM for the root of a drive.
    const found = await stat(directory).catch((cause: unknown) => {
      // ENOENT means a dangling link. Any other error explains more than EEXIST does.
      if (codeOf(error) === 'EEXIST' && codeOf(cause) !== 'ENOENT') throw cause
      return undefined
    })
    if (found !== undefined && hasType(found, 'directory')) return
    throw error
  }
  await syncDirectory(dirname(directory))
}

/** Syncs a directory to disk (fsync), which makes the creation, renaming and removal of its entries durable. */
import promises from 'node:fs/promises'
import { isDeniedByRuntime } from '../base/system-errors.ts'
import { open } from './disk.ts'
import { isWindows } from './platform.ts'

/**
 * The error codes from file systems that cannot fsync a directory, such as VirtualBox shared folders and older CIFS
 * mounts.
 */
const unsupported: ReadonlySet<string | undefined> = new Set(['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'])

/**
 * Syncs the directory at `path`. Does nothing if the file system does not support this. Rejects on any other error,
 * because the directory's entries may not be durable.
 */
export async function syncDirectory(path: string): Promise<void> {
  // Windows cannot open a directory for syncing. NTFS journals directory entries itself.
  if (isWindows()) return
  const handle = await open(path, 'r')
  try {
    await handle.sync().catch(async (error: unknown) => {
      if (!isDeniedByRuntime(error)) throw error
      // The permission model of Node.js 20.20 disables `fsync` on a descriptor, but permits it on a `FileHandle`.
      await using permitted = await promises.open(path, 'r')
      await permitted.sync()
    })
  } catch (error) {
    if (!unsupported.has((error as NodeJS.ErrnoException).code)) throw error
  } finally {
    await handle.close()
  }
}

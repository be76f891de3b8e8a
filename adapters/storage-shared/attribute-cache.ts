/**
 * Works around attribute caching on network file systems. NFS and EFS cache `stat` results for up to 60 seconds
 * (`acregmax`), so a check based on `stat` can miss changes by another host. Opening a file forces the NFS client to
 * revalidate the file with the server (close-to-open consistency). Without that, a member could go on confirming writes
 * to a store that another host has replaced.
 */
import { open } from '../../lib/system/disk.ts'
import { identifyFileSystem } from '../../lib/system/file-systems.ts'
import { isLinux } from '../../lib/system/platform.ts'

/**
 * Whether `stat` may return stale results in `directory`. An unknown file system is assumed to cache attributes. Only
 * Linux has stable file system type numbers, so other platforms are assumed to use a local disk.
 */
export async function mayCacheAttributes(directory: string): Promise<boolean> {
  if (!isLinux()) return false
  try {
    return !(await identifyFileSystem(directory)).isLocal
  } catch {
    return true
  }
}

/** Refreshes the cached attributes of a file. Rejects with ENOENT or ESTALE if the file is gone. */
export async function revalidate(path: string): Promise<void> {
  await (await open(path, 'r')).close()
}

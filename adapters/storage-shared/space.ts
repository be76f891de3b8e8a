/** Measures the disk space of a store's directory. */
import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { mayInspectSystem } from '../../lib/base/platform.ts'
import type { StorageSpace } from '../../lib/ports/storage.ts'

export type DirectorySpace = Omit<StorageSpace, 'logReserveBytes'>

/** Resolves with undefined if the file system or the runtime does not reveal the free space. */
export async function measureDirectory(directory: string): Promise<DirectorySpace | undefined> {
  if (!mayInspectSystem()) return undefined
  const before = await statfs(directory)
  if (!(before.blocks > 0 && before.bsize > 0 && before.bavail >= 0)) return undefined
  let usedBytes = 0
  for (const name of await readdir(directory))
    usedBytes += (await stat(join(directory, name)).catch(() => undefined))?.size ?? 0
  // A file that grows or is deleted in the meantime must not make the volume appear smaller.
  const after = await statfs(directory)
  return { freeBytes: Math.max(before.bavail, after.bavail) * after.bsize, usedBytes }
}

/** Measures the disk space of a store's directory. */
import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { mayInspectSystem } from '../../lib/base/platform.ts'
import type { StorageSpace } from '../../lib/ports/storage.ts'

export type DirectorySpace = Omit<StorageSpace, 'logReserveBytes'>

const attemptsMax = 5

/** Resolves with undefined if the file system or the runtime does not reveal the free space. */
export async function measureDirectory(directory: string): Promise<DirectorySpace | undefined> {
  if (!mayInspectSystem()) return undefined
  const sizeOf = async (name: string): Promise<number> =>
    (await stat(join(directory, name)).catch(() => undefined))?.size ?? 0
  for (let attempt = 1; ; attempt++) {
    const { blocks, bsize, bavail: before } = await statfs(directory)
    if (!(blocks > 0 && bsize > 0 && before >= 0)) return undefined
    const sizes = await Promise.all((await readdir(directory)).map(sizeOf))
    const { bavail: after } = await statfs(directory)
    // A file that has grown or was deleted in the meantime counts both as used and as free.
    if (Math.abs(after - before) > blocks / 100 && attempt < attemptsMax) continue
    return { freeBytes: Math.max(before, after) * bsize, usedBytes: sizes.reduce((sum, size) => sum + size, 0) }
  }
}

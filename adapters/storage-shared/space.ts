/** Measures the disk space of a store's directory. */
import type { StatsFs } from 'node:fs'
import { join } from 'node:path'
import type { StorageSpace } from '../../lib/ports/storage.ts'
import { readdir, readFile, stat, statfs } from '../../lib/system/disk.ts'
import { mayInspectSystem } from '../../lib/system/platform.ts'

export type DirectorySpace = Omit<StorageSpace, 'logReserveBytes'>

const attemptsMax = 5

/** ext4 withholds these blocks even from root. */
const internalBlocksOf = (blocks: number): number => Math.min(Math.floor(blocks / 50), 4096)

let hasSystemUsers: Promise<boolean> | undefined

/** Whether this process may use the blocks that are reserved for root. The root of a rootless container may not. */
async function isRoot(): Promise<boolean> {
  if (process.geteuid?.() !== 0) return false
  hasSystemUsers ??= readFile('/proc/self/uid_map').then(
    (map) => /^\s*0\s+0\s/m.test(String(map)),
    () => true,
  )
  return hasSystemUsers
}

/** Blocks are counted in `frsize`, which older versions of Node.js do not report. */
type Volume = Pick<StatsFs, 'blocks' | 'bsize' | 'bfree' | 'bavail'> & { readonly frsize?: number }

export function freeBytesOf({ blocks, bsize, frsize, bfree, bavail }: Volume, usesReserve: boolean): number {
  return Math.max(bavail, usesReserve ? bfree - internalBlocksOf(blocks) : 0) * (frsize || bsize)
}

/**
 * Resolves with undefined if the file system or the runtime does not reveal the free space. That includes a report of
 * no space at all, which some file systems give while they are writable.
 */
export async function measureDirectory(directory: string): Promise<DirectorySpace | undefined> {
  if (!mayInspectSystem()) return undefined
  const usesReserve = await isRoot()
  const sizeOf = async (name: string): Promise<number | undefined> =>
    (await stat(join(directory, name)).catch(() => undefined))?.size
  for (let attempt = 1; ; attempt++) {
    const volume = await statfs(directory)
    const before = freeBytesOf(volume, usesReserve)
    if (!(volume.blocks > 0 && before > 0)) return undefined
    const sizes = await Promise.all((await readdir(directory)).map(sizeOf))
    const after = freeBytesOf(await statfs(directory), usesReserve)
    const usedBytes = sizes.reduce<number>((sum, size = 0) => sum + size, 0)
    // A file that has grown or was deleted in the meantime counts both as used and as free, and a renamed file as neither.
    const isSteady = Math.abs(after - before) <= (before + usedBytes) / 100 && !sizes.includes(undefined)
    if (isSteady || attempt === attemptsMax)
      return { freeBytes: Math.max(before, after), usedBytes, isUnsteady: !isSteady }
  }
}

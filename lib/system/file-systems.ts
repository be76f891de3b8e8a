/** Identifies the file system of a directory. Only Linux has stable file system type numbers. */
import { statfs } from './disk.ts'

/** The file systems that are known to be local, by their `statfs` type number. */
const localTypes: ReadonlySet<number> = new Set([
  0xef53, // ext2, ext3, ext4
  0x5846_5342, // XFS
  0x9123_683e, // Btrfs
  0x2fc1_2fc1, // ZFS
  0xf2f5_2010, // F2FS
  0x0102_1994, // tmpfs
  0x794c_7630, // overlayfs
])

interface FileSystem {
  /** The `statfs` type number. */
  readonly type: number
  /** Whether the file system is known to be attached to this machine only. */
  readonly isLocal: boolean
}

export async function identifyFileSystem(directory: string): Promise<FileSystem> {
  // 32-bit systems sign-extend the type.
  const type = (await statfs(directory)).type >>> 0
  return { type, isLocal: localTypes.has(type) }
}

/** The remedy for `EROFS`. A container's read-only root is a far more common cause than a disk failure. */
export const readOnlyAdvice =
  'use a directory on a writable volume, or if this file system was writable before, check the system log for a disk failure'

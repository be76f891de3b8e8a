/**
 * Restores the permissions of a shared directory. If a pod has `securityContext.fsGroup`, the kubelet gives the group
 * read and write access to everything on the volume at each mount, so mode 700 becomes 2770.
 */

import { join } from 'node:path'
import { pushAll } from '../../base/arrays.ts'
import { isAbsent } from '../../base/system-errors.ts'
import { chmod, type FileStats, hasType, lstat, readdir } from '../../system/disk.ts'

const setGroupId = 0o2000
const sticky = 0o1000

/** Whether `name` is one of the entries that this library creates in a shared directory (directory.ts). */
const isOwnEntry = (name: string): boolean => /^(?:host-\d+|own-[\da-f]+(?:-link)?|store|ensemble|pid)$/.test(name)

/** Whether a directory with these entries has been used for a shared member. */
export const hasMemberData = (names: readonly string[]): boolean =>
  names.some((name) => /^host-\d+$/.test(name)) || (names.includes('store') && names.every(isOwnEntry))

/**
 * Whether the directory's mode is too permissive and may safely be reset. A directory that has other purposes, such as
 * /tmp or a home directory, is never changed. Neither is a world-writable directory, because any user may have tampered
 * with its contents.
 */
export function mayRestrict({ mode }: Pick<FileStats, 'mode'>, names: readonly string[]): boolean {
  if ((mode & 0o077) === 0 || (mode & (sticky | 0o002)) !== 0) return false
  // Also allow resetting a directory that has no data yet if its mode is 2770, which Kubernetes sets for `fsGroup`
  // volumes. The previous pod may have been killed after creating the directory but before storing any data.
  return hasMemberData(names) || ((mode & 0o7777) === (setGroupId | 0o770) && names.every(isOwnEntry))
}

interface ForeignEntry {
  /** The entry's path, relative to the shared directory. */
  readonly name: string
  readonly uid: number
}

/**
 * Removes group and world access from the directory and from the member's files. If a file belongs to another user,
 * returns that file and leaves the directory's mode unchanged. Later attempts to open the directory then repeat the
 * ownership check, and fail until an operator removes the file or changes its owner.
 */
export async function restrict(
  root: string,
  { uid, mode }: Pick<FileStats, 'uid' | 'mode'>,
): Promise<ForeignEntry | undefined> {
  const foreign = await findForeign(root, uid, async () => {})
  if (foreign !== undefined) return foreign
  // Users in the directory's group can add files until this chmod completes, so file ownership is checked again
  // afterwards.
  await chmod(root, 0o700)
  let isVerified = false
  try {
    const added = await findForeign(root, uid, async (path, found) => {
      const isTooWide = found.uid === uid && !hasType(found, 'symlink') && (found.mode & 0o077) !== 0
      if (isTooWide) await chmod(path, found.mode & 0o700)
    })
    isVerified = added === undefined
    return added
  } finally {
    if (!isVerified) await chmod(root, mode & 0o7777)
  }
}

/**
 * Recursively finds an entry that belongs to neither `owner` nor root. Calls `visit` for each directory before listing
 * it, and does not follow symbolic links.
 */
async function findForeign(
  root: string,
  owner: number,
  visit: (path: string, found: FileStats) => Promise<void>,
): Promise<ForeignEntry | undefined> {
  const pending = (await readdir(root)).filter(isOwnEntry)
  for (const name of pending) {
    const path = join(root, name)
    try {
      const found = await lstat(path)
      if (found.uid !== owner && found.uid !== 0) return { name, uid: found.uid }
      await visit(path, found)
      if (hasType(found, 'directory'))
        pushAll(
          pending,
          (await readdir(path)).map((child) => join(name, child)),
        )
    } catch (error) {
      // Ignore missing files, because the running member may delete files during the walk.
      if (!isAbsent(error)) throw error
    }
  }
  return undefined
}

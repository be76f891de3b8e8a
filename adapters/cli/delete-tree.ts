/**
 * Deletes the nodes that a tree copy's source does not have. Ephemeral nodes and their ancestors stay, because deleting
 * a holder's node would pass its lock on. No delete is recursive, so a holder that arrives meanwhile is safe too.
 */
import { hasCode, ignoring } from '../../lib/base/errors.ts'
import type { Client } from '../../lib/coord/client.ts'
import type { Stat } from '../../lib/index.ts'
import { isEphemeral, joined, nodesAtOnce } from './walk-tree.ts'

export interface Deletion {
  readonly to: Client<Uint8Array>
  /** Resolves with false to keep a node and its descendants. */
  readonly mayDelete: (path: string) => Promise<boolean>
  /** Deletes a node without children or, in a dry run, checks the permission. */
  readonly remove: (path: string) => Promise<void>
  /** Receives the nodes that cannot be read. Without it, such a node fails the deletion. */
  readonly denied: ((path: string) => void) | undefined
}

/** Deletes the named children of `parent`, and resolves with the roots of the subtrees that were deleted entirely. */
export async function deleteChildren(deletion: Deletion, parent: string, names: readonly string[]): Promise<string[]> {
  const deleted: (readonly string[])[] = []
  for (let start = 0; start < names.length; start += nodesAtOnce) {
    const paths = names.slice(start, start + nodesAtOnce).map((name) => joined(parent, `/${name}`))
    const visit = async (path: string): Promise<Stat | undefined> => {
      const stat = await readable(deletion, path, deletion.to.exists(path))
      return stat === undefined || isEphemeral(stat) || !(await deletion.mayDelete(path)) ? undefined : stat
    }
    const stats = await Promise.all(paths.map(visit))
    // Delete the leaves at once, so that they share a write.
    const leaves = paths.filter((_, index) => stats[index]?.numChildren === 0)
    const removals = await Promise.all(leaves.map((path) => isRemoved(deletion, path)))
    deleted.push(leaves.filter((_, index) => removals[index]))
    // Descend into one subtree at a time, so that the concurrency does not multiply with the depth.
    const parents = paths.filter((_, index) => (stats[index]?.numChildren ?? 0) > 0)
    for (const path of parents) deleted.push(await deleteParent(deletion, path))
  }
  return deleted.flat()
}

async function deleteParent(deletion: Deletion, path: string): Promise<readonly string[]> {
  const listed = await readable(deletion, path, deletion.to.getChildren(path))
  if (listed === undefined) return []
  const deleted = new Set(await deleteChildren(deletion, path, listed.children))
  const isEmpty = listed.children.every((name) => deleted.has(`${path}/${name}`))
  return isEmpty && (await isRemoved(deletion, path)) ? [path] : [...deleted]
}

const isRemoved = async ({ remove }: Deletion, path: string): Promise<boolean> =>
  (await remove(path)
    .catch(ignoring('COORD_NO_NODE'))
    .then(() => true, ignoring('COORD_NOT_EMPTY'))) === true

async function readable<T>({ denied }: Deletion, path: string, read: Promise<T>): Promise<T | undefined> {
  try {
    return await read
  } catch (error) {
    if (denied !== undefined && hasCode(error, 'COORD_NO_AUTH')) denied(path)
    else if (!hasCode(error, 'COORD_NO_NODE')) throw error
    return undefined
  }
}

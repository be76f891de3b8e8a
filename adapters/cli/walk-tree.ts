/**
 * Traverses a znode tree for the `import` and `export` commands. The preflight checks and the copy operation both use
 * this traversal, so they skip the same znodes.
 */

import type { NodeModeInfo } from '../../lib/api/results.ts'
import { hasCode } from '../../lib/base/errors.ts'
import type { AclEntry, Quota, Stat } from '../../lib/index.ts'

/** The reads that a tree copy makes of its source, which is a client or a backup. */
export interface TreeSource {
  getChildren(path: string): Promise<{ readonly children: readonly string[]; readonly stat: Stat }>
  getData(path: string): Promise<{ readonly data: Uint8Array | undefined; readonly stat: Stat }>
  /** A backup also provides `storedAcl`, which preserves ACL inheritance when a node is copied. */
  getAcl(path: string): Promise<{
    readonly acl: readonly AclEntry[]
    readonly stat: Stat
    readonly storedAcl?: readonly AclEntry[] | undefined
  }>
  getMode(path: string): Promise<Pick<NodeModeInfo, 'mode' | 'ttlMs'> & { readonly isRecipeParent?: boolean }>
  getQuota(path: string): Promise<Quota | undefined>
}

export interface TreeNode {
  /** The path relative to the root of the walk, or '' for the root itself. */
  readonly path: string
  readonly parent: TreeNode | undefined
  readonly stat: Stat
  /** The names of the children, excluding `/zookeeper`. */
  readonly children: readonly string[]
}

/** The number of nodes that are read and copied concurrently. */
export const nodesAtOnce = 50
/**
 * The lowest `ephemeralOwner` value that is not a session id. ZooKeeper uses values from this point upwards to mark
 * container and TTL znodes.
 */
const specialOwnerMin = 0x8000_0000_0000_0000n

export const isEphemeral = ({ ephemeralOwner }: Pick<Stat, 'ephemeralOwner'>): boolean =>
  ephemeralOwner !== 0n && ephemeralOwner < specialOwnerMin

/** Joins two absolute paths. `below` may also be ''. */
export const joined = (above: string, below: string): string =>
  above === '/' ? below || '/' : below === '/' ? above : above + below

/** Returns the path that a node of the subtree `from` has in a copy at `to`. */
export const moved = (path: string, from: string, to: string): string =>
  joined(to, from === '/' ? path : path.slice(from.length))

export const parentOf = (path: string): string => path.slice(0, Math.max(1, path.lastIndexOf('/')))

/** Whether a child is `/zookeeper`, where each ensemble keeps its own configuration and quotas. */
export const isReservedChild = (path: string, name: string): boolean => path === '/' && name === 'zookeeper'

/**
 * Yields the nodes of a tree in batches. A node comes in a later batch than its parent, and siblings come in the listed
 * order. Skips subtrees that are deleted during the walk, and throws if the root does not exist.
 */
export async function* walkTree(
  client: Pick<TreeSource, 'getChildren'>,
  root: string,
  denied?: (path: string) => void,
): AsyncGenerator<readonly TreeNode[]> {
  const read = async (path: string, parent?: TreeNode): Promise<TreeNode | undefined> => {
    const at = joined(root, path)
    try {
      const { children, stat } = await client.getChildren(at)
      return {
        path,
        parent,
        stat,
        children: at === '/' ? children.filter((name) => !isReservedChild(at, name)) : children,
      }
    } catch (error) {
      if (path !== '' && hasCode(error, 'COORD_NO_NODE')) return undefined
      if (denied === undefined || !hasCode(error, 'COORD_NO_AUTH')) throw error
      denied(at)
      return undefined
    }
  }
  // Descend first, so that only the names along the current branches are in memory.
  const open: { readonly node: TreeNode; visited: number }[] = []
  for (let reads = [read('')]; reads.length > 0; ) {
    const nodes = (await Promise.all(reads)).filter((node) => node !== undefined)
    yield nodes
    for (const node of nodes.toReversed()) if (node.children.length > 0) open.push({ node, visited: 0 })
    reads = []
    for (let top = open.at(-1); top !== undefined && reads.length < nodesAtOnce; top = open.at(-1)) {
      reads.push(read(`${top.node.path}/${top.node.children[top.visited]}`, top.node))
      top.visited += 1
      if (top.visited === top.node.children.length) open.pop()
    }
  }
}

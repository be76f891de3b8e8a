/**
 * Changes data that was read before. A version alone does not say that a node is unchanged: one that was deleted and created again begins
 * at version 0, too. So these writes name the node's czxid as well.
 */
import { ignoring, type NodeContent, type RecipeSession, type Stat } from './context.ts'

/** Resolves with undefined, and writes nothing, if the node has changed since `read`, or has gone. */
export async function replaceData(
  session: RecipeSession,
  path: string,
  read: { readonly version: number; readonly czxid: bigint },
  data: Uint8Array | undefined,
  signal?: AbortSignal,
): Promise<Stat | undefined> {
  const write = { type: 'setData', path, data, version: read.version } as const
  const results = await session
    .multi([write], { ifHeld: { path, token: read.czxid }, signal })
    .catch(ignoring('COORD_BAD_VERSION', 'COORD_LOCK_LOST', 'COORD_NO_NODE'))
  return results?.[0].stat
}

/**
 * Writes what `change` makes of a node, and begins again if another process was first. Resolves with false if `change` returns undefined.
 * COORD_NO_NODE where there is no such node.
 */
export async function rewrite(
  session: RecipeSession,
  path: string,
  change: (found: NodeContent) => Uint8Array | undefined,
  signal?: AbortSignal,
): Promise<boolean> {
  for (;;) {
    const found = await session.getData(path, { signal })
    const data = change(found)
    if (data === undefined) return false
    if ((await replaceData(session, path, found.stat, data, signal)) !== undefined) return true
  }
}

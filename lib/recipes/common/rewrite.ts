/**
 * Compare-and-set writes. A matching version does not prove that a node is unchanged, because a recreated node restarts
 * at version 0. These writes therefore check the node's czxid as well.
 */
import type { MultiOperation } from '../../api/options/call-options.ts'
import type { RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import type { NodeContent, Stat } from './nodes.ts'

type Read = { readonly version: number; readonly czxid: bigint }

/**
 * Replaces a node's data and returns the new stat. Returns undefined without writing if the node was changed or deleted
 * since `read`.
 */
export function replaceData(
  session: RecipeSession,
  path: string,
  read: Read,
  data: Uint8Array | undefined,
  signal?: AbortSignal,
): Promise<Stat | undefined> {
  return writeIfSame(session, path, read, [{ type: 'setData', path, data, version: read.version }], signal)
}

/** Like {@link replaceData}, but recreates the node, because a TTL can only be set at creation. */
export function replaceNode(
  session: RecipeSession,
  path: string,
  read: Read,
  data: Uint8Array,
  ttlMs: number,
): Promise<Stat | undefined> {
  return writeIfSame(session, path, read, [
    { type: 'delete', path, version: read.version },
    { type: 'create', path, data, mode: 'persistent-ttl', ttlMs },
  ])
}

async function writeIfSame(
  session: RecipeSession,
  path: string,
  { czxid }: Read,
  operations: readonly MultiOperation<Uint8Array>[],
  signal?: AbortSignal,
): Promise<Stat | undefined> {
  const results = await session
    .multi(operations, { ifHeld: { path, token: czxid }, signal })
    .catch(ignoring('COORD_BAD_VERSION', 'COORD_LOCK_LOST', 'COORD_NO_NODE'))
  return (results?.at(-1) as { readonly stat: Stat } | undefined)?.stat
}

/**
 * Runs a read-modify-write cycle, retrying on conflict. Resolves with false if `change` returns undefined. Rejects with
 * `COORD_NO_NODE` if the node does not exist.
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

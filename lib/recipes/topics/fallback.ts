/**
 * Publishes with znode operations below feature level 6. This code is permanent: after an offline upgrade, an ensemble
 * keeps the level of its old stores until its last voter has started.
 */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { createIn } from '../common/parents.ts'
import { nameOf, parentOf } from '../common/paths.ts'

export const messageNode = { mode: 'persistent-ttl', ttlMs: 600_000 } as const

/** Resolves with the zxid of the write. It can take several attempts, so later messages must wait for it. */
export async function writeMessageNode(
  context: RecipeContext,
  session: RecipeSession,
  path: string,
  data?: Uint8Array,
): Promise<bigint> {
  for (;;) {
    const stat = await session.setData(path, data).catch(ignoring('COORD_NO_NODE'))
    if (stat !== undefined) return stat.mzxid
    const creation = createIn(context, session, parentOf(path), nameOf(path), data, messageNode)
    const created = await creation.catch(ignoring('COORD_NODE_EXISTS'))
    if (created !== undefined) return created.stat.mzxid
  }
}

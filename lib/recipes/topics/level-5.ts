/**
 * Publishes with znode operations, for ensembles below feature level 6, which lack the `topic` operation.
 *
 * A message node expires by its TTL, so a write can fail and need a retry that later messages must not overtake. Only
 * writes to recently written nodes are therefore pipelined, because those nodes cannot have expired.
 */
import { ignoring, type RecipeContext } from '../common/context.ts'
import { createIn } from '../common/parents.ts'
import { nameOf, parentOf } from '../common/paths.ts'

const messageNode = { mode: 'persistent-ttl', ttlMs: 600_000 } as const

export class NodeWriter {
  /** The paths that have been written in the current period, which is half as long as the TTL. */
  #recent = new Set<string>()
  #periodEnd = Number.NEGATIVE_INFINITY

  /** Resolves with the zxid of the write. Calls `block` if later messages must wait for this write. */
  write(
    context: RecipeContext,
    path: string,
    data: Uint8Array | undefined,
    block: (written: Promise<unknown>) => void,
  ): Promise<bigint> {
    if (context.clock.now() >= this.#periodEnd) {
      this.#recent = new Set()
      this.#periodEnd = context.clock.now() + messageNode.ttlMs / 2
    }
    const recent = this.#recent
    const written = writeNode(context, path, data)
    if (!recent.has(path)) block(written.then(() => recent.add(path)))
    return written
  }
}

async function writeNode(context: RecipeContext, path: string, data: Uint8Array | undefined): Promise<bigint> {
  for (const { session } = context; ; ) {
    const stat = await session.setData(path, data).catch(ignoring('COORD_NO_NODE'))
    if (stat !== undefined) return stat.mzxid
    const creation = createIn(context, session, parentOf(path), nameOf(path), data, messageNode)
    const created = await creation.catch(ignoring('COORD_NODE_EXISTS'))
    if (created !== undefined) return created.stat.mzxid
  }
}

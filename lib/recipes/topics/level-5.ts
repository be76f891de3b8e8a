/**
 * Publishes with znode operations, for ensembles below feature level 6, which lack the `topic` operation.
 *
 * A message node expires by its TTL, so a write can fail and need a retry that later messages must not overtake. Only
 * writes to recently written nodes are therefore pipelined. They are conditional on the node's czxid, so that they all
 * fail and are retried in order if the application deletes the node.
 */
import { ignoring, type RecipeContext, type RecipeSession, type Stat } from '../common/context.ts'
import { createIn } from '../common/parents.ts'
import { nameOf, parentOf } from '../common/paths.ts'

const messageNode = { mode: 'persistent-ttl', ttlMs: 600_000 } as const

export class NodeWriter {
  /** The czxids of the nodes that have been written in the current period, which is half as long as the TTL. */
  #recent = new Map<string, bigint>()
  #periodEnd = Number.NEGATIVE_INFINITY
  #lastUnpipelined: Promise<unknown> = Promise.resolve()

  /** Resolves with the zxid of the write. Calls `block` if later messages must wait for this write. */
  async write(
    context: RecipeContext,
    path: string,
    data: Uint8Array | undefined,
    block: (until: Promise<unknown>) => void,
  ): Promise<bigint> {
    const { session, clock } = context
    if (clock.now() >= this.#periodEnd)
      [this.#recent, this.#periodEnd] = [new Map(), clock.now() + messageNode.ttlMs / 2]
    const [recent, token] = [this.#recent, this.#recent.get(path)]
    if (token !== undefined) {
      const update = session.multi([{ type: 'setData', path, data }], { ifHeld: { path, token } })
      const results = await update.catch(ignoring('COORD_LOCK_LOST'))
      if (results !== undefined) return results[0].stat.mzxid
    }
    const written = this.#lastUnpipelined.then(() => writeNode(context, session, path, data))
    this.#lastUnpipelined = written.then(({ czxid }) => recent.set(path, czxid)).catch(() => {})
    block(this.#lastUnpipelined)
    return (await written).mzxid
  }
}

async function writeNode(
  context: RecipeContext,
  session: RecipeSession,
  path: string,
  data?: Uint8Array,
): Promise<Stat> {
  for (;;) {
    const stat = await session.setData(path, data).catch(ignoring('COORD_NO_NODE'))
    if (stat !== undefined) return stat
    const creation = createIn(context, session, parentOf(path), nameOf(path), data, messageNode)
    const created = await creation.catch(ignoring('COORD_NODE_EXISTS'))
    if (created !== undefined) return created.stat
  }
}

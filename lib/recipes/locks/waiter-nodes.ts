/**
 * Creates the ephemeral sequential nodes of waiters and leases.
 *
 * Invariant: a node is either returned to the caller, or deleted in the background. Each name has a unique prefix, by
 * which the node can be found after a create with an unknown outcome.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { Limiter } from '../../api/waiting/limiter.ts'
import { throwIfAborted } from '../../system/aborts.ts'
import { untilAborted } from '../../system/bounded-waits.ts'
import { deleteOwn } from '../common/nodes.ts'
import type { OwnWatch } from '../common/own-watch.ts'
import { createIn } from '../common/parents.ts'
import { below, nameOf } from '../common/paths.ts'
import { untilResumed } from '../common/quorum.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { Shared } from '../common/shared.ts'
import { trackCleanup } from './cleanups.ts'
import { plain, type WaiterKind } from './contenders.ts'
import { sequenceEndError } from './sequences.ts'

/** A contender's node in a wait queue. It exists until `leave` is called or its session ends. */
export interface WaiterNode {
  readonly session: RecipeSession
  readonly path: string
  /**
   * The fencing token, which is the czxid of the waiter node. A write that passes this token in `ifHeld` is applied
   * only while the node exists.
   */
  readonly token: bigint
  /** Deletes the node, which unblocks its successor. Never rejects. */
  readonly leave: () => Promise<void>
  readonly ownWatch?: OwnWatch | undefined
}

interface NumberedNode extends WaiterNode {
  readonly sequence: number
}

/**
 * Creates a node whose sequence number is higher than those of all earlier nodes. ZooKeeper's counter stops at 2³¹ − 1,
 * or turns negative. An embedded-coord ensemble counts on, so its second attempt succeeds.
 */
export async function createWaiter(...args: Parameters<typeof createSequential>): Promise<NumberedNode> {
  const [, , queuePath, , signal] = args
  for (let attempt = 1; attempt <= 2; attempt += 1) {
    const waiter = await createSequential(...args)
    if (waiter.sequence >= 0 && waiter.sequence !== 2 ** 31 - 1) return waiter
    await untilAborted(waiter.leave(), signal)
  }
  throw sequenceEndError(queuePath)
}

interface SequentialOptions extends Partial<Pick<WaiterKind, 'suffix' | 'tag'>> {
  readonly ownWatch?: OwnWatch | undefined
}

/** Creates an ephemeral sequential node with a unique prefix. On failure, removes any node that was created. */
export async function createSequential(
  context: RecipeContext,
  session: RecipeSession,
  queuePath: string,
  data: Uint8Array | undefined,
  signal: AbortSignal | undefined,
  { suffix = plain.suffix, tag = '', ownWatch }: SequentialOptions = {},
): Promise<NumberedNode> {
  throwIfAborted(signal)
  if (session.state === 'suspended') await untilResumed(context, session, queuePath, signal)
  const id = tag + context.uniqueName().slice(tag.length)
  try {
    const options = { mode: 'ephemeral-sequential', signal } as const
    const { path, stat } = await createIn(context, session, queuePath, id + suffix, data, options, ownWatch)
    const sequence = Number(nameOf(path).slice(id.length + suffix.length))
    const leave = (): Promise<void> => deleteOwn(context, session, path, ownWatch)
    return { session, path, sequence, token: stat.czxid, ownWatch, leave }
  } catch (error) {
    // Delete the waiter node in case it was created despite the error, or the request is still in flight. An orphaned
    // node would block all later waiters indefinitely.
    trackCleanup(session, deleteByPrefix(context, session, queuePath, id), queuePath)
    throw error
  }
}

/** For each wait queue, the ids that the next sweep looks for. A burst of calls can time out together. */
const sweeps = new Shared<RecipeSession, { readonly ids: string[]; readonly turns: Limiter }>()

/** Deletes the sequential node whose name starts with `id`, after a create with an unknown outcome. Never rejects. */
export function deleteByPrefix(
  context: RecipeContext,
  session: RecipeSession,
  queuePath: string,
  id: string,
): Promise<void> {
  const sweep = async (ids: ReadonlySet<string>): Promise<void> => {
    if (ids.size === 0) return
    await retryThroughOutages(context, session, async () => {
      await flushWrites(session)
      const { children } = await session.getChildren(queuePath)
      const names = children.filter((name) => ids.has(name.slice(0, id.length)))
      await Promise.all(names.map((name) => deleteOwn(context, session, below(queuePath, name))))
    })
  }
  return sweeps.use(
    session,
    queuePath,
    () => ({ ids: [], turns: new Limiter(1) }),
    ({ ids, turns }) => {
      ids.push(id)
      return turns.run(() => sweep(new Set(ids.splice(0))))
    },
  )
}

/**
 * Resolves once every earlier write of the session, including aborted calls, has either been applied or can no longer
 * be applied. A no-op write serves as the barrier, because a session's writes are applied in order.
 */
export async function flushWrites(session: RecipeSession): Promise<void> {
  await session.multi([{ type: 'check', path: '/' }])
}

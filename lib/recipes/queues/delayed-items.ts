/**
 * Delayed queue items. They are stored under a separate parent node, with names that start with their due time. On each
 * take, consumers move the due items into the queue, one transaction per item.
 *
 * An item is due only when both the consumer's clock and the leader's clock have reached its due time, so a single fast
 * clock cannot cause early delivery. The due time is computed on the producer's clock, so a slow producer clock does
 * cause early delivery.
 */

import type { WatchListener } from '../../api/options/call-options.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { untilAborted } from '../../system/bounded-waits.ts'
import { readNode } from '../common/nodes.ts'
import { createIn, listChildren } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { claimOnce } from '../locks/take-or-wait.ts'
import { type Delayed, delayedIdOf, delayedOf, itemPrefix, type QueuePaths } from './queue-tree.ts'

/** The maximum number of items moved per batch. */
const pageSize = 100

/** The maximum wait before rereading the wall clock, which may have been adjusted. */
const pollIntervalMsMax = 60_000

/** The wait before another attempt to move an item that was skipped. */
const retryMs = 2000

export interface Moved {
  /** The number of items that were moved. */
  readonly count: number
  /** Milliseconds until the next check, or undefined if there are no delayed items. */
  readonly nextMs: number | undefined
}

export async function putDelayed(
  context: RecipeContext,
  paths: QueuePaths,
  item: { readonly rank: string; readonly data: Uint8Array | undefined; readonly delayMs: number },
  signal: AbortSignal | undefined,
): Promise<string> {
  const id = delayedIdOf(context.clock.wallNow() + item.delayMs, item.rank, context.uniqueName())
  await retryAcrossSessions(context, signal, (session) =>
    createIn(context, session, paths.delayed, id, item.data, { signal }),
  )
  return id
}

/**
 * Moves the delayed items that are due into the queue. `watch` is called when the delayed items change.
 *
 * Compares the wall clocks of two machines, this machine and the leader, and uses the earlier time. One wrong clock can
 * therefore cause late delivery, but not early delivery.
 */
export async function moveDue(
  context: RecipeContext,
  session: RecipeSession,
  paths: QueuePaths,
  watch: WatchListener | undefined,
  signal: AbortSignal | undefined,
): Promise<Moved> {
  let count = 0
  // Most queues have no delayed items, so check with `exists` first. Listing a missing node would throw, and
  // constructing that error costs more than taking an item.
  const isThere = (await session.exists(paths.delayed, { signal })) !== undefined
  if (!isThere && (watch === undefined || (await session.exists(paths.delayed, { watch, signal })) === undefined))
    return { count, nextMs: undefined }
  /** Whether due items were skipped. A node of another program, such as a child, may prevent their move. */
  let isBlocked = false
  const done = (nextMs?: number): Moved => ({
    count,
    nextMs: isBlocked ? Math.min(nextMs ?? retryMs, retryMs) : nextMs,
  })
  for (let after: string | undefined; ; ) {
    const names = await listChildren(session, paths.delayed, { watch, after, limit: pageSize, signal })
    const delayed = names.flatMap((name) => delayedOf(name) ?? [])
    const [first] = delayed
    if (first === undefined) return done()
    let now = context.clock.wallNow()
    if (first.dueAt <= now) {
      // Write to the parent node to read the leader's clock from the resulting mtime. If the node is missing, all items
      // have already been moved.
      const stat = await session.setData(paths.delayed, undefined, { signal }).catch(ignoring('COORD_NO_NODE'))
      now = Math.min(now, stat?.mtime ?? 0)
    }
    const due = delayed.filter(({ dueAt }) => dueAt <= now)
    if (due.length === 0) return done(Math.min(first.dueAt - now, pollIntervalMsMax))
    const moved = await untilAborted(Promise.all(due.map((item) => move(context, session, paths, item))), signal)
    count += moved.filter(Boolean).length
    if (moved.includes(true)) continue
    isBlocked = true
    after = due.at(-1)?.id
  }
}

/** Moves one item into the queue. Resolves with false if another process has already moved or removed it. */
async function move(
  context: RecipeContext,
  session: RecipeSession,
  { delayed, items }: QueuePaths,
  { id, rank }: Delayed,
): Promise<boolean> {
  const path = below(delayed, id)
  const found = await readNode(session, path, {})
  if (found === undefined) return false
  const item = { path: below(items, itemPrefix(rank, id)), data: found.data, mode: 'persistent-sequential' } as const
  const moved = await claimOnce(context, session, items, [
    { type: 'delete', path },
    { type: 'create', ...item },
  ])
  return moved !== undefined
}

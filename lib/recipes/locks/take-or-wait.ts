/**
 * Takes a resource, such as a permit or a queue item, at once or through a wait queue.
 *
 * Invariant: a call leaves no waiter node behind, however it ends. The wait queue only provides fairness, and the
 * write that takes the resource decides who has it.
 */

import type { MultiOperation, MultiOptions } from '../../api/options/call-options.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { hasCode } from '../../base/errors.ts'
import { stopWaiting, untilAborted } from '../../system/bounded-waits.ts'
import { isConflict, isOutage } from '../common/failures.ts'
import type { Stat } from '../common/nodes.ts'
import { childCount, ensureParent } from '../common/parents.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { backOff } from '../common/waiting.ts'
import { watchUntil } from '../common/watch-until.ts'
import { afterCleanups } from './cleanups.ts'
import { plain, type WaiterKind } from './contenders.ts'
import { throughSurge } from './surge.ts'
import { type EarlySteps, enqueue, hasWaiters } from './wait-queue.ts'
import type { WaiterNode } from './waiter-nodes.ts'

/** The callbacks of {@link takeOrWait}. Each resolves with undefined if nothing is available. */
interface ConsumerSteps<T> extends Pick<WaiterKind, 'tag'>, EarlySteps<T | 'lost'> {
  /** The fast path, tried before enqueuing. `countWaiting` reads an upper bound on the number of queued consumers. */
  readonly takeAtOnce?: (session: RecipeSession, countWaiting: () => Promise<number>) => Promise<T | undefined>
  /**
   * Tries to take the resource once the waiter is at the head of the wait queue. On success, it must delete the waiter
   * node. Returns `lost` if that node is gone.
   */
  readonly takeFirst: (waiter: WaiterNode, watch: () => void) => Promise<T | 'lost' | undefined>
  /**
   * Set if taking the resource frees quota, as consuming a queue item does. If the waiter node cannot be created
   * because the quota is exhausted, the consumer then polls `takeAtOnce` instead of failing.
   */
  readonly freesSpace?: boolean
  /** See `AdmittingQueue.keepsCallOrder`. */
  readonly keepsCallOrder?: boolean
}

/** Takes a resource immediately if possible, and otherwise waits for it in a wait queue. */
export function takeOrWait<T>(
  context: RecipeContext,
  queuePath: string,
  signal: AbortSignal | undefined,
  steps: ConsumerSteps<T>,
): Promise<T> {
  const queue = { path: queuePath, kind: plain, keepsCallOrder: steps.keepsCallOrder === true }
  return throughSurge(context, queue, signal, () => takeOnceAdmitted(context, queuePath, signal, steps))
}

async function takeOnceAdmitted<T>(
  context: RecipeContext,
  queuePath: string,
  signal: AbortSignal | undefined,
  { takeAtOnce, takeFirst, tag, freesSpace = false, ...early }: ConsumerSteps<T>,
): Promise<T> {
  const countWaiting = (session: RecipeSession): Promise<number> =>
    afterCleanups(context, session, queuePath, signal, () => childCount(session, queuePath, signal))
  const tryImmediately = (): Promise<T | undefined> | undefined =>
    takeAtOnce &&
    retryAcrossSessions(context, signal, (session) => takeAtOnce(session, () => countWaiting(session))).catch(
      (error: unknown) => {
        if (isOutage(error) && signal?.aborted !== true) return undefined
        throw error
      },
    )
  const isBehind = early.handsOn === true && hasWaiters(context.session, queuePath)
  let taken: T | 'lost' | undefined = isBehind ? undefined : takeAtOnce && (await tryImmediately())
  for (let polls = 0; taken === undefined || taken === 'lost'; ) {
    const kind = { allowsTies: true, tag, ...plain }
    const waiter = await enqueue(context, queuePath, signal, kind, early).catch((error: unknown) => {
      if (!freesSpace || !hasCode(error, 'COORD_QUOTA_EXCEEDED')) throw error
    })
    if (waiter === undefined) {
      polls += 1
      await backOff(context, polls, signal)
      taken = await tryImmediately()
      continue
    }
    const tryAsFirst = async (session: RecipeSession, watch: () => void): Promise<T | 'lost' | undefined> => {
      if (session !== waiter.session) return 'lost'
      const found = await takeFirst(waiter, watch)
      if (found !== undefined) return found
      // Check that the waiter node still exists, because an external cleanup may have deleted the wait queue.
      return (await session.exists(waiter.path, { signal })) === undefined ? 'lost' : undefined
    }
    taken = waiter.taken
    try {
      taken ??= await watchUntil(context, tryAsFirst, signal)
    } finally {
      if (taken === undefined || taken === 'lost') void waiter.leave()
      waiter.handOn?.()
    }
  }
  return taken
}

/**
 * Tries to take a resource, such as a queue item, by committing two operations in one transaction. The second operation
 * must create a node under `parent`. If `waiter` is given, the transaction also deletes that wait queue node.
 *
 * Resolves with the transaction's zxid on success, with undefined if another process won the race, or with `lost` if
 * the waiter node is gone. Once `stop` has aborted, a transaction that lacked `parent` also resolves with undefined.
 */
export async function claimOnce(
  context: RecipeContext,
  session: RecipeSession,
  parent: string,
  operations: readonly [MultiOperation<Uint8Array>, MultiOperation<Uint8Array>],
  waiter?: WaiterNode,
  { stop, ...options }: MultiOptions & { readonly stop?: AbortSignal | undefined } = {},
): Promise<bigint | 'lost' | undefined> {
  const leave = waiter === undefined ? [] : [{ type: 'delete', path: waiter.path } as const]
  for (;;) {
    try {
      const [, created] = await session.multi([...operations, ...leave], options)
      return (created as { readonly stat: Stat }).stat.czxid
    } catch (error) {
      if (!isConflict(error)) throw error
      // The waiter node was deleted, either by an earlier attempt with an unknown outcome or by a cleanup.
      if (error.index === 2) return 'lost'
      if (error.index !== 1 || !hasCode(error, 'COORD_NO_NODE')) return undefined
    }
    await untilAborted(ensureParent(context, session, parent), stop, stopWaiting)
    if (stop?.aborted === true) return undefined
  }
}

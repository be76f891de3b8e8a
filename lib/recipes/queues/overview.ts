/** The operator overview of a queue. */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { minOf } from '../../base/arrays.ts'
import { countIn, listChildren, statsIn } from '../common/parents.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { longWait, type Trouble, waitingText } from '../common/troubles.ts'
import { isWaiter } from '../locks/contenders.ts'
import { hasLongSequence, listInOrder } from './item-order.ts'
import { attemptsOf, delayedOf, isDelayed, isItem, itemIdOf, queuePathsOf } from './queue-tree.ts'

export interface QueueOverview {
  /** The queue's path. */
  readonly path: string
  /** The number of items that are ready for delivery and that no consumer has taken. */
  readonly waiting: number
  /** The number of items that consumers hold. */
  readonly taken: number
  /** The number of items that are not due yet. */
  readonly delayed: number
  /** The number of consumers waiting for an item. */
  readonly consumers: number
  /** When the oldest available item was enqueued or, if it was delayed, became due. */
  readonly oldestAt: number | undefined
  /** The first items, in queue order. */
  readonly items: readonly QueueItemOverview[]
}

export interface QueueItemOverview {
  /** The item id, as returned by `put` and accepted by `remove`. */
  readonly id: string
  /** When the item was enqueued or became due. For an item that is still delayed, when it will be due. */
  readonly at: number
  /** Whether the item is ready for delivery, held by a consumer, or not due yet. */
  readonly state: 'waiting' | 'taken' | 'delayed'
  /** The number of deliveries so far. More than 1 means that a previous consumer died or released the item. */
  readonly attempts: number
  /** The session of the consumer that holds the item. */
  readonly session: bigint | undefined
  /** When a consumer took the item. */
  readonly takenAt: number | undefined
}

/**
 * Reads the overview of the queue at an absolute path. Due times come from the producer's clock, so this compares the
 * wall clocks of two machines. If either clock is wrong, delayed items are shown as due too early or too late.
 */
export function queueOverview(context: RecipeContext, path: string, limit: number): Promise<QueueOverview> {
  return retryAcrossSessions(context, async (session) => {
    const { items, taken, line: waitQueue, delayed } = queuePathsOf(path)
    const [all, held, consumers, later, oldest, next] = await Promise.all([
      countIn(session, items, isItem),
      countIn(session, taken, isItem),
      countIn(session, waitQueue, isWaiter),
      countIn(session, delayed, isDelayed),
      oldestIn(session, items),
      listChildren(session, delayed, { limit: Math.max(limit, dueMax) }),
    ])
    const now = context.clock.wallNow()
    const dueTimes = next.flatMap((id) => delayedOf(id)?.dueAt ?? [])
    // A delayed item counts as waiting once its due time has passed. Such an item stays under the `delayed` node until
    // a consumer moves it into the queue, which never happens if the queue has no consumers.
    const due = dueTimes.filter((at) => at <= now).length
    const names = await firstItems(session, items, limit)
    const found = await statsIn(session, items, names)
    // Each taken item has an ephemeral node under `taken`, which disappears when its consumer dies.
    const claims = await statsIn(session, taken, names)
    const first = [...found].map(([name, stat]): QueueItemOverview => {
      const by = claims.get(name)
      const parts = { id: itemIdOf(name, stat.czxid), at: stat.ctime, attempts: attemptsOf(stat) }
      return { ...parts, state: by ? 'taken' : 'waiting', session: by?.ephemeralOwner, takenAt: by?.ctime }
    })
    const rest = next.flatMap((id): readonly QueueItemOverview[] => {
      const at = delayedOf(id)?.dueAt
      const none = { session: undefined, takenAt: undefined }
      return at === undefined ? [] : [{ id, at, state: at <= now ? 'waiting' : 'delayed', attempts: 0, ...none }]
    })
    const oldestAt = minOf(dueTimes.slice(0, due), oldest)
    return {
      path,
      waiting: Math.max(0, all - held) + due,
      taken: held,
      delayed: Math.max(0, later - due),
      consumers,
      oldestAt: oldestAt === Number.POSITIVE_INFINITY ? undefined : oldestAt,
      items: [...first, ...rest].slice(0, limit),
    }
  })
}

export function queueTroubles(queue: QueueOverview, { clock }: RecipeContext): readonly Trouble[] {
  const { waiting: count, taken, consumers, oldestAt: since } = queue
  if (count === 0) return []
  const waiting = waitingText(count, 'item')
  if (taken + consumers === 0)
    return [{ kind: 'unattended', severity: 'warning', text: `${waiting}, but there are no consumers`, count, since }]
  if (since === undefined || clock.wallNow() - since <= longWait.ms) return []
  const text = `${waiting}, and the oldest has been due for ${longWait.text}`
  return [{ kind: 'blocked', severity: 'warning', text, count, since }]
}

async function firstItems(session: RecipeSession, items: string, limit: number, start?: string): Promise<string[]> {
  const { names } = await listInOrder(async (after = start) => {
    const page = await listChildren(session, items, { after, limit })
    return { names: page.filter(isItem), hasMore: page.length === limit }
  })
  return names
}

/** The maximum number of delayed items whose due time is checked. */
const dueMax = 100
/** The maximum number of distinct priorities to scan for the oldest item. */
const ranksMax = 100

/**
 * Returns when the oldest item was enqueued or became due. Items of one priority are in FIFO order, so only the first
 * item of each priority is checked.
 */
async function oldestIn(session: RecipeSession, items: string): Promise<number> {
  const first: string[] = []
  for (let after: string | undefined; first.length < ranksMax; ) {
    const [name] = await listChildren(session, items, { after, limit: 1 })
    if (name === undefined) break
    const [oldest = name] = isItem(name) && hasLongSequence(name) ? await firstItems(session, items, 1, after) : []
    first.push(oldest)
    // Skip to the next priority: `~` sorts after all digits and letters.
    const rank = isItem(name) ? /^(?:[a-z]|\d{9}-?)-/.exec(name)?.[0] : undefined
    after = rank === undefined ? name : `${rank}~`
  }
  const found = await statsIn(session, items, first.filter(isItem))
  return minOf(Array.from(found.values(), ({ ctime }) => ctime))
}

/**
 * The takes whose caller has stopped waiting after the claim was sent. Each is either adopted by exactly one later
 * `take` of the same client, or undone as soon as its item arrives.
 *
 * Undoing a claim takes about as long as making it. Without adoption, a consumer that polls with a short timeout could
 * spend each call on undoing the previous one, and never receive an item.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { Shared } from '../common/shared.ts'
import { trackCleanup } from '../locks/cleanups.ts'
import { forgetNames } from './queue-front.ts'
import type { QueueItem } from './queue-item.ts'

/** A take whose claim has been sent. */
export interface PendingTake<V> {
  readonly session: RecipeSession
  /** Resolves with undefined if the claim was rejected or lost. */
  readonly item: Promise<QueueItem<V> | undefined>
  /** Removes the claim after `item` has rejected. Never rejects. */
  readonly undo: () => Promise<void>
}

/** By client and queue. An item belongs to one namespace, whose codec decodes it. */
const adoptable = new Shared<object, Set<() => PendingTake<unknown>>>()

export function abandonTake(
  { owner }: RecipeContext,
  items: string,
  take: PendingTake<unknown>,
  hasPriorities: boolean,
): void {
  const { session } = take
  const { value: offers, leave } = adoptable.enter(owner, items, () => new Set())
  let isAdopted = false
  const adopt = (): PendingTake<unknown> => {
    isAdopted = true
    endOffer()
    return take
  }
  const endOffer = (): void => {
    if (offers.delete(adopt)) leave()
  }
  offers.add(adopt)
  // Any later reply could tell the application of a more urgent item, which its next take must then receive.
  if (hasPriorities) session.exists(items).then(endOffer, endOffer)
  const settle = async (undo: () => Promise<void> | undefined): Promise<void> => {
    if (isAdopted) return
    endOffer()
    await undo()
    // The cached names no longer include the item.
    forgetNames(session, items)
  }
  const settled = take.item.then(
    (item) => settle(() => item?.withdraw()),
    () => settle(take.undo),
  )
  trackCleanup(session, settled, items)
}

/** Takes over the client's oldest abandoned take of a queue, if there is any. */
export function adoptTake<V>({ owner }: RecipeContext<V>, items: string): PendingTake<V> | undefined {
  const [adopt] = adoptable.find(owner, items) ?? []
  return adopt?.() as PendingTake<V> | undefined
}

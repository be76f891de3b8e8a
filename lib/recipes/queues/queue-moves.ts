/**
 * Lets a consumer move its item to another queue, or delay it, when a budget rejects new items. A consumer has no
 * callback that would identify its writes, so each held item allows one `put` of about its size in the reserve.
 */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { withReserve } from '../../api/reserve.ts'
import { isBudgetError } from '../../base/budget-error.ts'

interface Placement {
  readonly folder: string
  readonly bytes: number
}

/** Room for what a consumer adds to the value, such as an error message. */
const addedBytesMax = 512

const ofClient = new WeakMap<object, QueueMoves>()

export class QueueMoves {
  /** The held items that have not allowed a `put` yet. */
  readonly unmoved: Set<Placement> = new Set()
  #needsReserve = false
  #putCount = 0

  static of({ owner }: RecipeContext): QueueMoves {
    if (!ofClient.has(owner)) ofClient.set(owner, new QueueMoves())
    return ofClient.get(owner) as QueueMoves
  }

  async put<T>(target: Placement, write: () => Promise<T>): Promise<T> {
    const number = ++this.#putCount
    if (this.#needsReserve) return await (this.#tryMove(target, write) ?? write())
    try {
      return await write()
    } catch (error) {
      if (!isBudgetError(error)) throw error
      this.#needsReserve = true
      // Repeating a `put` after a later one could reorder their items.
      const moved = number === this.#putCount ? this.#tryMove(target, write) : undefined
      if (moved === undefined) throw error
      return await moved
    }
  }

  #tryMove<T>({ folder, bytes }: Placement, write: () => Promise<T>): Promise<T> | undefined {
    for (const held of this.unmoved) {
      if (held.folder === folder || held.bytes + addedBytesMax < bytes) continue
      this.unmoved.delete(held)
      return withReserve(write)
    }
    return undefined
  }
}

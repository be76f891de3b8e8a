/**
 * What a session knows about the other sessions' nodes in a wait queue. A waiter never gains predecessors, so an old
 * listing gives an upper bound, and a long wait queue is not listed again for each item.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { firstWhere } from '../../base/arrays.ts'
import { listChildren, statsIn } from '../common/parents.ts'
import { isWaiter } from '../locks/contenders.ts'
import { sequenceOf } from '../locks/sequences.ts'
import { longQueueMin } from '../locks/wait-queue-order.ts'

interface Waiter {
  readonly name: string
  readonly sequence: number
}

/** One of the session's own nodes. */
export interface Place extends Waiter {
  /** The number of other sessions' nodes when this one was created. */
  readonly ahead: number
  isListed: boolean
}

const waiterOf = (name: string): Waiter => ({ name, sequence: Number(sequenceOf(name)) })

export class OtherWaiters {
  readonly #session: RecipeSession
  readonly #line: string
  /** In the order of the wait queue. */
  #listed: Waiter[] = []
  /** The last known number of all sessions' nodes. */
  length = 0
  /** False if another session's node precedes none of this session's. */
  mayExist = false

  constructor(session: RecipeSession, line: string) {
    this.#session = session
    this.#line = line
  }

  /** Returns the place of a new node, with which the wait queue has this `length`. */
  placeOf(name: string, ahead: number, length: number): Place {
    this.length = length
    this.mayExist = ahead > 0 || (this.mayExist && length > 1)
    return { ...waiterOf(name), ahead, isListed: false }
  }

  countBefore({ sequence, ahead, isListed }: Place): number {
    const listed = this.#listed
    return isListed ? firstWhere(0, listed.length, (index) => (listed[index] as Waiter).sequence >= sequence) : ahead
  }

  get firstName(): string {
    return this.#listed[0]?.name ?? ''
  }

  /** The place must be listed, and have a predecessor. */
  predecessorOf(place: Place): string {
    return (this.#listed[this.countBefore(place) - 1] as Waiter).name
  }

  forget(name: string): void {
    const index = this.#listed.findIndex((other) => other.name === name)
    if (index >= 0) this.#listed.splice(index, 1)
  }

  /** Forgets the deleted nodes among the first `count`. Resolves with false if a listing is cheaper or necessary. */
  async prune(first: Place, count: number): Promise<boolean> {
    if (!first.isListed || this.length < longQueueMin || count > longQueueMin) return false
    const names = this.#listed.slice(0, count).map(({ name }) => name)
    const found = await statsIn(this.#session, this.#line, [first.name, ...names])
    // A wait queue that was deleted counts from 0 again, so only a listing shows the order.
    if (!found.has(first.name)) return false
    for (const name of names) if (!found.has(name)) this.forget(name)
    return true
  }

  /** Lists the wait queue. Resolves with those of the session's places whose nodes are gone. */
  async list(places: readonly Place[]): Promise<ReadonlySet<Place>> {
    const names = new Set((await listChildren(this.#session, this.#line)).filter(isWaiter))
    this.length = names.size
    for (const place of places) place.isListed = true
    const lost = new Set(places.filter(({ name }) => !names.delete(name)))
    this.#listed = [...names].map(waiterOf).sort((a, b) => a.sequence - b.sequence)
    return lost
  }
}

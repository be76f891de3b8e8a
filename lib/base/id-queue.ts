/**
 * An array-backed map for items that have consecutive ids and are mostly removed in order, such as in-flight calls.
 *
 * A `Map` is slower under this churn, because V8 keeps reallocating its hash table. Each discarded table references the
 * next table, which keeps the entries alive until the next full GC. With a `Map`, half of a busy member's allocations
 * survived a minor GC.
 */
import { assert } from './errors.ts'

/**
 * The fields that change are not `#private`, because V8 writes such fields slowly until it has optimized a function.
 * Logging a queue therefore prints its items, so keep it in a `#private` field.
 */
export class IdQueue<T> {
  private slots: (T | undefined)[] = []
  /** The id of the item in slot 0. */
  private base = 1
  /** The index of the first occupied slot. */
  private head = 0
  private count = 0
  readonly #emptyMax: number

  /** `emptyMax` is the number of leading empty slots at which the array is compacted. */
  constructor(emptyMax = 1024) {
    this.#emptyMax = emptyMax
  }

  get isEmpty(): boolean {
    return this.head === this.slots.length
  }

  /** The number of items. */
  get size(): number {
    return this.count
  }

  /** The number of slots from the first item on, including holes left by out-of-order removals. */
  get length(): number {
    return this.slots.length - this.head
  }

  /** Adds an item under the id `number`, which must exceed all earlier ids. Skipped ids leave empty slots. */
  add(number: number, item: T): void {
    if (this.isEmpty) {
      // Setting the length would call into C++, and free the array's memory too.
      this.slots = []
      this.head = 0
      this.base = number
    }
    assert(number >= this.base + this.slots.length, 'ids must be added in increasing order')
    while (this.base + this.slots.length < number) this.slots.push(undefined)
    this.slots.push(item)
    this.count += 1
  }

  /** Appends an item under the next id. */
  push(item: T): void {
    this.add(this.base + this.slots.length, item)
  }

  get(number: number): T | undefined {
    return this.slots[number - this.base]
  }

  /** Removes and returns the item with the given id. */
  take(number: number): T | undefined {
    const item = this.get(number)
    if (item === undefined) return undefined
    this.slots[number - this.base] = undefined
    this.count -= 1
    while (this.head < this.slots.length && this.slots[this.head] === undefined) this.head += 1
    if (this.head >= this.#emptyMax && this.head * 2 >= this.slots.length) this.#compact()
    return item
  }

  get first(): T | undefined {
    return this.slots[this.head]
  }

  /** Removes and returns the first item. */
  shift(): T | undefined {
    return this.take(this.base + this.head)
  }

  /** Returns the first item that matches the predicate. An indexed loop is several times faster than the iterator. */
  find(isWanted: (item: T) => boolean): T | undefined {
    for (let index = this.head; index < this.slots.length; index += 1) {
      const item = this.slots[index]
      if (item !== undefined && isWanted(item)) return item
    }
    return undefined
  }

  /** Returns all items in id order. */
  values(): T[] {
    return [...this]
  }

  /** Iterates in id order, including items added during iteration. Do not remove items while iterating. */
  *[Symbol.iterator](): Generator<T, void, undefined> {
    for (let index = this.head; index < this.slots.length; index += 1) {
      const item = this.slots[index]
      if (item !== undefined) yield item
    }
  }

  *fromNewest(): Generator<T, void, undefined> {
    for (let index = this.slots.length - 1; index >= this.head; index -= 1) {
      const item = this.slots[index]
      if (item !== undefined) yield item
    }
  }

  #compact(): void {
    this.slots = this.slots.slice(this.head)
    this.base += this.head
    this.head = 0
  }
}

/** Fewer obsolete items than this are not worth a compaction. */
const obsoleteMin = 100

/**
 * A binary min-heap. `first` is the smallest item, and the children of the index `i` are `2i + 1` and `2i + 2`.
 *
 * Either all items have a rank, or none. Lower ranks come first, and `isBefore` then only breaks ties. The ranks have their
 * own array, because a field with a time would take three times the memory.
 */
export class Heap<T> {
  #items: T[] = []
  #ranks: number[] | undefined
  readonly #isBefore: (a: T, b: T) => boolean
  readonly #onPlaced: ((item: T, index: number) => void) | undefined

  /** `onPlaced` receives each new index of an item, for callers that use `removeAt` or `replaceAt`. */
  constructor(isBefore: (a: T, b: T) => boolean, onPlaced?: (item: T, index: number) => void) {
    this.#isBefore = isBefore
    this.#onPlaced = onPlaced
  }

  get size(): number {
    return this.#items.length
  }

  get first(): T | undefined {
    return this.#items[0]
  }

  at(index: number): T | undefined {
    return this.#items[index]
  }

  rankAt(index: number): number {
    return this.#ranks?.[index] ?? 0
  }

  push(item: T, rank?: number): void {
    const index = this.#items.length
    if (index === 0 && rank !== undefined) {
      // An empty array would grow by 17 elements, and many heaps never have a second item.
      this.#items = [item]
      this.#ranks = [rank]
    }
    this.replaceAt(index, item, rank)
  }

  /** Removes and returns the smallest item. */
  pop(): T | undefined {
    const first = this.#items[0]
    this.removeAt(0)
    return first
  }

  removeAt(index: number): void {
    const last = this.#items.pop() as T
    const rank = this.#ranks?.pop()
    if (index < this.#items.length) this.replaceAt(index, last, rank)
  }

  /** Puts an item at this index, which may be its own, and moves it up or down to its place. */
  replaceAt(index: number, item: T, rank = 0): void {
    const items = this.#items
    const ranks = this.#ranks
    const isBefore = this.#isBefore
    for (let at = index; ; ) {
      // The neighbour that takes the index `at`, unless the item belongs there.
      let next = at
      if (at > 0 && at <= index) {
        const above = (at - 1) >> 1
        const other = ranks?.[above] ?? 0
        if (rank === other ? isBefore(item, items[above] as T) : rank < other) next = above
      }
      let child = 2 * at + 1
      if (next === at && at >= index && child < items.length) {
        let other = ranks?.[child] ?? 0
        if (child + 1 < items.length) {
          const right = ranks?.[child + 1] ?? 0
          if (right === other ? isBefore(items[child + 1] as T, items[child] as T) : right < other) child += 1
          other = Math.min(other, right)
        }
        if (other === rank ? isBefore(items[child] as T, item) : other < rank) next = child
      }
      const placed = next === at ? item : (items[next] as T)
      items[at] = placed
      if (ranks !== undefined) ranks[at] = next === at ? rank : (ranks[next] as number)
      this.#onPlaced?.(placed, at)
      if (next === at) return
      at = next
    }
  }

  /** For callers that delete lazily, without ranks: removes the obsolete items once they outnumber the live ones. */
  compact(liveCount: number, isLive: (item: T) => boolean): void {
    if (this.#items.length <= 2 * liveCount + obsoleteMin) return
    const kept = this.#items.filter(isLive)
    this.#items.length = 0
    for (const item of kept) this.push(item)
  }
}

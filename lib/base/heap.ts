/** Fewer obsolete items than this are not worth a compaction. */
const obsoleteMin = 100

/** A binary min-heap. `first` is the smallest item. */
export class Heap<T> {
  readonly #items: T[] = []
  readonly #isBefore: (a: T, b: T) => boolean

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore
  }

  get size(): number {
    return this.#items.length
  }

  get first(): T | undefined {
    return this.#items[0]
  }

  push(item: T): void {
    const items = this.#items
    let at = items.length
    while (at > 0) {
      const above = (at - 1) >> 1
      const parent = items[above] as T
      if (!this.#isBefore(item, parent)) break
      items[at] = parent
      at = above
    }
    items[at] = item
  }

  /** For callers that delete lazily: removes the obsolete items once they outnumber the live ones. */
  compact(liveCount: number, isLive: (item: T) => boolean): void {
    if (this.#items.length <= 2 * liveCount + obsoleteMin) return
    const kept = this.#items.filter(isLive)
    this.#items.length = 0
    for (const item of kept) this.push(item)
  }

  /** Removes and returns the smallest item. */
  pop(): T | undefined {
    const items = this.#items
    const first = items[0]
    const last = items.pop()
    if (items.length === 0 || last === undefined) return first
    let at = 0
    for (;;) {
      const left = 2 * at + 1
      if (left >= items.length) break
      const right = left + 1
      const isRight = right < items.length && this.#isBefore(items[right] as T, items[left] as T)
      const child = isRight ? right : left
      if (!this.#isBefore(items[child] as T, last)) break
      items[at] = items[child] as T
      at = child
    }
    items[at] = last
    return first
  }
}

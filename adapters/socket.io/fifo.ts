/** A first-in, first-out queue with constant-time removal. `Array.shift` takes linear time on large arrays. */
export class Fifo<T> {
  #items: (T | undefined)[] = []
  #head = 0

  get length(): number {
    return this.#items.length - this.#head
  }

  /** Returns the item at `index`, where 0 is the oldest item. */
  at(index: number): T | undefined {
    return this.#items[this.#head + index]
  }

  *fromNewest(): Generator<T> {
    for (let index = this.length - 1; index >= 0; index -= 1) yield this.at(index) as T
  }

  push(item: T): void {
    this.#items.push(item)
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined
    const item = this.#items[this.#head]
    this.#items[this.#head] = undefined
    this.#head += 1
    if (this.#head >= this.length) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }
}

/** A priority queue of deadlines that keeps at most one deadline per key (`subject`). */
import { Heap } from './heap.ts'

interface Entry {
  readonly subject: string
  readonly at: number
}

/** Breaks ties by subject, so that the order does not depend on insertion order. */
const isBefore = (a: Entry, b: Entry): boolean => (a.at === b.at ? a.subject < b.subject : a.at < b.at)

export class DeadlineQueue {
  readonly #current = new Map<string, Entry>()
  /**
   * Cancelled and superseded entries are removed lazily. Compaction bounds the heap to about twice the number of
   * subjects.
   */
  readonly #entries = new Heap<Entry>(isBefore)

  /** The number of subjects. */
  get size(): number {
    return this.#current.size
  }

  /** The earliest deadline, or undefined if the queue is empty. */
  get nextAt(): number | undefined {
    for (let { first } = this.#entries; first !== undefined; { first } = this.#entries) {
      if (this.#isCurrent(first)) return first.at
      this.#entries.pop()
    }
    return undefined
  }

  /** Sets the deadline for `subject`, unless it already has an earlier deadline. */
  schedule(subject: string, at: number): void {
    const known = this.#current.get(subject)
    if (known !== undefined && known.at <= at) return
    const entry = { subject, at }
    this.#current.set(subject, entry)
    this.#entries.push(entry)
    this.#compact()
  }

  cancel(subject: string): void {
    if (this.#current.delete(subject)) this.#compact()
  }

  /** Removes and returns the next subject whose deadline has passed. */
  take(now: number): string | undefined {
    const { nextAt } = this
    if (nextAt === undefined || nextAt > now) return undefined
    const { subject } = this.#entries.pop() as Entry
    this.#current.delete(subject)
    return subject
  }

  /** Compares by identity, so that scheduling the same time again does not revive a cancelled entry. */
  #isCurrent(entry: Entry): boolean {
    return this.#current.get(entry.subject) === entry
  }

  #compact(): void {
    this.#entries.compact(this.#current.size, (entry) => this.#isCurrent(entry))
  }
}

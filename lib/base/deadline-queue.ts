/** A priority queue of deadlines that keeps at most one deadline per key (`subject`). */
import { Heap } from './heap.ts'

interface Entry {
  readonly subject: string
  readonly at: number
}

/** Breaks ties by subject, so that the order does not depend on insertion order. */
const isBefore = (a: Entry, b: Entry): boolean => (a.at === b.at ? a.subject < b.subject : a.at < b.at)

export class DeadlineQueue {
  readonly #times = new Map<string, number>()
  /**
   * Cancelled and superseded entries are removed lazily. Compaction bounds the heap to about twice the number of
   * subjects.
   */
  readonly #entries = new Heap<Entry>(isBefore)

  /** The number of subjects. */
  get size(): number {
    return this.#times.size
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
    const known = this.#times.get(subject)
    if (known !== undefined && known <= at) return
    this.#times.set(subject, at)
    this.#entries.push({ subject, at })
    this.#compact()
  }

  cancel(subject: string): void {
    if (this.#times.delete(subject)) this.#compact()
  }

  /** Removes and returns the next subject whose deadline has passed. */
  take(now: number): string | undefined {
    const { nextAt } = this
    if (nextAt === undefined || nextAt > now) return undefined
    const { subject } = this.#entries.pop() as Entry
    this.#times.delete(subject)
    return subject
  }

  #isCurrent({ subject, at }: Entry): boolean {
    return this.#times.get(subject) === at
  }

  #compact(): void {
    this.#entries.compact(this.#times.size, (entry) => this.#isCurrent(entry))
  }
}

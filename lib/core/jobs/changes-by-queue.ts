/**
 * Sorts the changes of one log entry by job queue. An entry can change thousands of queues, as when their results expire
 * together or their workers' session ends. If every dispatcher read every change, the time would be quadratic.
 */
import type { ChangeList } from '../tree/change-list.ts'
import type { TreeChange } from '../tree/operation.ts'
import type { PathIndex } from '../tree/path-index.ts'
import type { Steps } from '../tree/steps.ts'

/** Includes all of the entry's changes to a queue, in order, and may include others. The list grows with the entry. */
export interface ChangeSource {
  readonly changes: Pick<ChangeList, 'length' | 'at'>
}

export class ChangesByQueue<Queue> {
  readonly #entry: ChangeSource
  readonly #queues: PathIndex<Queue>
  readonly #positions = new Map<Queue, number[]>()
  #sorted = 0

  constructor(entry: ChangeSource, queues: PathIndex<Queue>) {
    this.#entry = entry
    this.#queues = queues
  }

  /** Returns the queue's changes so far, followed by all later changes. The result is valid until the next call. */
  *of(queue: Queue): Steps<ChangeSource> {
    const entry = this.#entry
    for (; this.#sorted < entry.changes.length; this.#sorted += 1) {
      const owner = this.#queues.nearest((entry.changes.at(this.#sorted) as TreeChange).path)
      if (owner !== undefined) this.#positionsOf(owner).push(this.#sorted)
      yield 1
    }
    const positions = this.#positionsOf(queue)
    const omitted = this.#sorted - positions.length
    return {
      changes: {
        get length() {
          return entry.changes.length - omitted
        },
        at: (index) => entry.changes.at(positions[index] ?? index + omitted),
      },
    }
  }

  #positionsOf(queue: Queue): number[] {
    const positions = this.#positions.get(queue) ?? []
    if (positions.length === 0) this.#positions.set(queue, positions)
    return positions
  }
}

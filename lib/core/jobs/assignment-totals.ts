/**
 * Sums up the assignments of all job queues. A leader near a budget needs the sum for every batch, so only the queues
 * that have changed are measured again.
 */
import type { DataTree } from '../tree/data-tree.ts'
import type { JobDispatcher } from './dispatcher.ts'

interface Total {
  count: number
  bytes: number
}

export class AssignmentTotals {
  readonly #total: Total = { count: 0, bytes: 0 }
  readonly #parts = new Map<JobDispatcher, Total>()
  readonly #unmeasured: Set<JobDispatcher>

  constructor(dispatchers: Iterable<JobDispatcher>) {
    this.#unmeasured = new Set(dispatchers)
  }

  noteChanged(dispatcher: JobDispatcher): void {
    this.#unmeasured.add(dispatcher)
  }

  delete(dispatcher: JobDispatcher): void {
    const part = this.#parts.get(dispatcher)
    this.#total.count -= part?.count ?? 0
    this.#total.bytes -= part?.bytes ?? 0
    this.#parts.delete(dispatcher)
    this.#unmeasured.delete(dispatcher)
  }

  measure(tree: DataTree): Total {
    for (const dispatcher of this.#unmeasured) {
      this.delete(dispatcher)
      const part = { count: 0, bytes: 0 }
      dispatcher.addAssignments(tree, part)
      this.#parts.set(dispatcher, part)
      this.#total.count += part.count
      this.#total.bytes += part.bytes
    }
    return { ...this.#total }
  }
}

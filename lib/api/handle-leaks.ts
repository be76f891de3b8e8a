/**
 * Warns of handles that an application opens per request and never closes. They pile up on the same paths, whereas a
 * topic or cache per customer has a path of its own.
 */
import { emitWarning } from '../system/warnings.ts'

/** The number of open handles of one class from which a path counts as crowded. */
const crowdedMin = 10
/** The number of open handles of one class, on all crowded paths together, that triggers the warning. */
const openMax = 1000

interface Counts {
  readonly byPath: Map<string, number>
  crowded: number
  hasWarned: boolean
}

const crowdedOf = (count: number): number => (count < crowdedMin ? 0 : count)

/** Counts the open handles of a client and all of its namespaces. */
export class HandleLeaks {
  readonly #paths = new Map<object, string>()
  readonly #byClass = new Map<unknown, Counts>()

  /** `siblings` is the most handles that its namespace, or any ancestor, has directly. A few per tenant are no leak. */
  add(handle: object, path: string, siblings: number): void {
    if (this.#paths.has(handle)) return
    this.#paths.set(handle, path)
    const counts = this.#count(handle, path, 1)
    if (Math.min(counts.crowded, siblings) < openMax || counts.hasWarned) return
    counts.hasWarned = true
    emitWarning(
      'COORD_WARN_HANDLE_LEAK',
      `${counts.crowded} ${handle.constructor.name} objects are open, which may be a leak: call close() on those that are no longer needed (${counts.byPath.get(path)} are for ${path || '/'})`,
    )
  }

  delete(handle: object): void {
    const path = this.#paths.get(handle)
    if (path === undefined) return
    this.#paths.delete(handle)
    this.#count(handle, path, -1)
  }

  #count(handle: object, path: string, change: 1 | -1): Counts {
    const counts: Counts = this.#byClass.get(handle.constructor) ?? { byPath: new Map(), crowded: 0, hasWarned: false }
    this.#byClass.set(handle.constructor, counts)
    const before = counts.byPath.get(path) ?? 0
    if (before + change === 0) counts.byPath.delete(path)
    else counts.byPath.set(path, before + change)
    counts.crowded += crowdedOf(before + change) - crowdedOf(before)
    return counts
  }
}

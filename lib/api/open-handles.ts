/**
 * Tracks the open handles, such as locks, watches and caches, that must be closed when their client closes. Objects
 * that hold no resources are not tracked, so they can be garbage collected.
 */
import { HandleLeaks } from './handle-leaks.ts'

export class OpenHandles extends Set<AsyncDisposable> {
  readonly #onUse: () => void
  readonly #leaks: HandleLeaks
  readonly #parent: OpenHandles | undefined

  /**
   * `onUse` is called when the first open handle is added to the set and when the last handle is removed. A namespace
   * passes the handles of its `parent`.
   */
  constructor(onUse: () => void, parent?: OpenHandles) {
    super()
    this.#onUse = onUse
    this.#parent = parent
    this.#leaks = parent === undefined ? new HandleLeaks() : parent.#leaks
  }

  /** Adds a handle. Only a handle with a `path` counts towards the leak warning. */
  override add(handle: AsyncDisposable, path?: string): this {
    super.add(handle)
    if (this.size === 1) this.#onUse()
    if (path !== undefined) this.#leaks.add(handle, path, this.#largestSize())
    return this
  }

  #largestSize(): number {
    return Math.max(this.size, this.#parent === undefined ? 0 : this.#parent.#largestSize())
  }

  override delete(handle: AsyncDisposable): boolean {
    const isDeleted = super.delete(handle)
    this.#leaks.delete(handle)
    if (isDeleted && this.size === 0) this.#onUse()
    return isDeleted
  }

  override clear(): void {
    for (const handle of this) this.#leaks.delete(handle)
    super.clear()
  }
}

/**
 * Tracks the open handles, such as locks, watches and caches, that must be closed when their client closes. Objects
 * that hold no resources are not tracked, so they can be garbage collected.
 */
import { emitWarning } from '../system/warnings.ts'

/**
 * The number of open handles of one class that triggers a leak warning. Reaching it usually means that the application
 * opens a handle per request and never closes it.
 */
const openMax = 1000

/** Holding thousands of locks is legitimate. A plain object is the library's own, which the application cannot close. */
const canLeak = (handle: AsyncDisposable): boolean => !('held' in handle) && handle.constructor !== Object

export class OpenHandles extends Set<AsyncDisposable> {
  readonly #onUse: () => void
  #hasWarned = false

  /** `onUse` is called when the first open handle is added to the set and when the last handle is removed. */
  constructor(onUse: () => void) {
    super()
    this.#onUse = onUse
  }

  override add(handle: AsyncDisposable): this {
    super.add(handle)
    if (this.size === 1) this.#onUse()
    if (this.size % openMax === 0 && !this.#hasWarned && canLeak(handle)) this.#warnOfMany()
    return this
  }

  override delete(handle: AsyncDisposable): boolean {
    const isDeleted = super.delete(handle)
    if (isDeleted && this.size === 0) this.#onUse()
    return isDeleted
  }

  #warnOfMany(): void {
    const counts = new Map<string, number>()
    for (const handle of this) {
      if (canLeak(handle)) counts.set(handle.constructor.name, (counts.get(handle.constructor.name) ?? 0) + 1)
    }
    for (const [name, count] of counts) {
      if (count < openMax) continue
      this.#hasWarned = true
      emitWarning(
        'COORD_WARN_HANDLE_LEAK',
        `${count} ${name} objects are open, which may be a leak: call close() on those that are no longer needed`,
      )
    }
  }
}

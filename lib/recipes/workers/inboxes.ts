/** The data of an inbox whose worker closed without a run. Earlier releases ignore it. */
export const closedIdle: Uint8Array = Uint8Array.of(0x31)

/** The data of an inbox whose worker has failed many runs in a row (worker-health.ts). */
export const failing: Uint8Array = Uint8Array.of(0x32)

/**
 * Tracks the contents of each worker's inbox (the parent node of its assignments), including the inboxes of dead
 * workers. An inbox and its items may be reported in any order.
 */
export class Inboxes<T> {
  readonly #inboxes = new Set<string>()
  readonly #items = new Map<string, Set<T>>()

  of(worker: string): Iterable<T> {
    return this.#items.get(worker) ?? []
  }

  /** Whether the inbox exists and is empty. */
  isEmpty(worker: string): boolean {
    return this.#inboxes.has(worker) && !this.#items.has(worker)
  }

  /** Records that the inbox node was created or deleted. */
  set(worker: string, isThere: boolean): void {
    if (isThere) this.#inboxes.add(worker)
    else this.#inboxes.delete(worker)
  }

  add(worker: string, item: T): void {
    this.#items.set(worker, (this.#items.get(worker) ?? new Set<T>()).add(item))
  }

  remove(worker: string, item: T): void {
    const items = this.#items.get(worker)
    items?.delete(item)
    if (items?.size === 0) this.#items.delete(worker)
  }
}

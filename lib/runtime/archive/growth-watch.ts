/** Warns if a series grows while this process waits to adopt it, because its ensemble is then still running (rule A6). */
import type { Zxid } from '../../base/zxid.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ArchiveStore } from './archive-store.ts'
import { type Listing, seriesOf } from './layout.ts'

interface GrowthWatchContext {
  readonly clock: Clock
  readonly store: ArchiveStore
  readonly warn: (message: string) => void
}

const intervalMs = 5000

export class GrowthWatch {
  /** The warning, if there was one. */
  text: string | undefined
  readonly #context: GrowthWatchContext
  readonly #stopping = new AbortController()
  /** The last zxid of each series when it was first seen. */
  readonly #firstSeen = new Map<string, Zxid>()
  #dueAt = Number.NEGATIVE_INFINITY

  constructor(context: GrowthWatchContext) {
    this.#context = context
  }

  async poll(): Promise<void> {
    const { clock, store } = this.#context
    if (clock.now() < this.#dueAt) return
    this.#dueAt = Number.POSITIVE_INFINITY
    // The restore reports a failing store.
    const listing = await store.list(this.#stopping.signal).catch(() => undefined)
    if (listing !== undefined) this.compare(listing)
    this.#dueAt = clock.now() + intervalMs
  }

  compare({ objects }: Listing): void {
    const { store, warn } = this.#context
    for (const [series, zxid] of new Map(objects.map((object) => [seriesOf(object), object.zxid]))) {
      const first = this.#firstSeen.get(series) ?? zxid
      this.#firstSeen.set(series, first)
      if (zxid <= first || this.text !== undefined) continue
      this.text = `the series v1/${series}/ in the archive (${store.description}) is still growing, so another service or lease probably uses this archive. This replica starts with a copy of that data, and runs its jobs. Stop this replica, and check its bootstrap and archive options`
      warn(this.text)
    }
  }

  stop(): void {
    this.#stopping.abort()
  }
}

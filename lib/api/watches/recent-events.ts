/**
 * The delivered events that the position of a session or a stream does not cover yet, because a connection can break between
 * two events of one transaction, or during a replay. The next member replays them, and the client drops the repeats.
 */
import type { Zxid } from '../../base/zxid.ts'
import type { WatchEvent } from '../../ports/session-link.ts'

const eventKeyOf = ({ zxid, type, path }: WatchEvent): string => `${zxid} ${type} ${path}`

export class RecentEvents {
  #events: WatchEvent[]
  /** How often each event is expected again. One transaction can cause the same event several times. */
  readonly #repeats = new Map<string, number>()

  constructor(delivered: readonly WatchEvent[] = []) {
    this.#events = [...delivered]
    this.expectReplay()
  }

  /** Records an event, and returns false if it has already been delivered. */
  add(event: WatchEvent): boolean {
    const repeats = this.#repeats.size === 0 ? 0 : (this.#repeats.get(eventKeyOf(event)) ?? 0)
    if (repeats > 0) this.#repeats.set(eventKeyOf(event), repeats - 1)
    else this.#events.push(event)
    return repeats === 0
  }

  all(): WatchEvent[] {
    return [...this.#events]
  }

  get isEmpty(): boolean {
    return this.#events.length === 0
  }

  /** Called when the position advances to `seen`. */
  forgetThrough(seen: Zxid): void {
    if (this.#events.length > 0) this.#events = this.#events.filter(({ zxid }) => zxid > seen)
    if (this.#repeats.size > 0 && this.isEmpty) this.#repeats.clear()
  }

  /** Called when the session moves. */
  expectReplay(): void {
    this.#repeats.clear()
    for (const key of this.#events.map(eventKeyOf)) this.#repeats.set(key, (this.#repeats.get(key) ?? 0) + 1)
  }
}

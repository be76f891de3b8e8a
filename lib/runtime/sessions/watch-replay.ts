/**
 * Restores the watches of a session that has moved, and delivers exactly the events that they would have fired without
 * the move. The missed changes are run from the change window through a private copy of the watches, over several
 * event-loop turns if necessary.
 *
 * The caller discards the session's live events until the replay has finished, because the replay reaches their
 * changes too.
 */
import type { Zxid } from '../../base/zxid.ts'
import type { SessionId } from '../../core/tree/session-id.ts'
import { type FiredWatch, type WatchRegistrations, WatchTable } from '../../core/tree/watch-table.ts'
import { type Portions, portionsOf, registrationsBy, resumedPerTurn } from './watch-resumption.ts'
import type { WatchStreams } from './watch-streams.ts'

interface ReplayContext {
  readonly watches: WatchTable
  readonly streams: Pick<WatchStreams, 'canResumeFrom' | 'window'>
  readonly readScheduler: { note(count: number): void }
}

export class WatchReplay {
  readonly #session: SessionId
  readonly #watched: WatchRegistrations
  readonly #host: ReplayContext
  /** The session's watches as of `#through`. */
  readonly #table = new WatchTable()
  /** The watches that are not registered yet. */
  #portions: Portions | undefined
  #through: Zxid
  /** The window's `pushedCount` at the previous step. */
  #pushedCount: number

  constructor(session: SessionId, seen: Zxid, watched: WatchRegistrations, host: ReplayContext) {
    this.#session = session
    this.#watched = watched
    this.#host = host
    this.#portions = portionsOf(watched)
    this.#through = seen
    this.#pushedCount = host.streams.window.pushedCount
  }

  /** The zxid through which all events have been delivered. */
  get through(): Zxid {
    return this.#through
  }

  /** Whether the window still has every change that remains to be replayed. */
  get isPossible(): boolean {
    return this.#host.streams.canResumeFrom(this.#through)
  }

  /** Does one turn's work, and returns whether the replay has finished. */
  step(deliver: (fired: FiredWatch) => void): boolean {
    const { watches, streams, readScheduler } = this.#host
    if (this.#portions !== undefined) {
      const { value: portion, done } = this.#portions.next()
      this.#table.addAll(this.#session, portion)
      watches.addAll(this.#session, portion)
      if (done !== true) return false
      this.#portions = undefined
    }
    const { window } = streams
    // Add the changes since the previous step, or a busy member's replay would never catch up.
    let left = resumedPerTurn + window.pushedCount - this.#pushedCount
    this.#pushedCount = window.pushedCount
    for (let entry = window.next(this.#through); entry !== undefined; entry = window.next(entry.zxid)) {
      if (left <= 0) return false
      left -= entry.changes.length
      readScheduler.note(entry.changes.length)
      this.#through = entry.zxid
      for (const fired of this.#table.trigger(entry.changes, entry.zxid)) {
        this.#removeConsumed(fired.event.path)
        deliver(fired)
      }
    }
    return true
  }

  /** Unregisters the session's watches, and returns those that the replay has not consumed. */
  abandon(): WatchRegistrations {
    this.#host.watches.removeSession(this.#session)
    if (this.#portions !== undefined) return this.#watched
    return registrationsBy((kind) => this.#watched[kind].filter((path) => this.#table.has(kind, this.#session, path)))
  }

  #removeConsumed(path: string): void {
    for (const kind of ['data', 'children'] as const)
      if (!this.#table.has(kind, this.#session, path)) this.#host.watches.remove(kind, this.#session, path)
  }
}

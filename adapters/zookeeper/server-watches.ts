/**
 * Keeps the watches of one connection independent of each other on ZooKeeper 3.8.
 *
 * That server remembers one watch mode per path and connection, so a later watch replaces an earlier one. We therefore
 * send no one-shot watch whose events a persistent watch on the same path already reports. A recursive watch also
 * replaces the watches that report `children`, so we derive that event from the creation or deletion of a child.
 */
import { parentOf } from '../../lib/core/tree/path.ts'
import type { CallResult, WatchEvent, WatchRegistrations } from '../../lib/ports/session-link.ts'
import { outcome } from './results.ts'
import type { SendRequest } from './wire-connection.ts'

type Mode = 'persistent' | 'persistent-recursive'
type Change = Pick<WatchEvent, 'type' | 'path'>

export class ServerWatches {
  /** The server's persistent watches. They can outlast the session's watches, until a path's last watch is removed. */
  readonly #modes = new Map<string, Mode>()
  readonly #adding = new Set<string>()
  /** The path of the `children` event that was derived from the previous packet. */
  #derivedAt: string | undefined

  /** Whether a persistent watch is being added. It may fail, so the next watch on that path must wait for the reply. */
  isAdding(path: string): boolean {
    return this.#adding.has(path)
  }

  /** Whether a one-shot watch would replace a persistent watch. The server keeps watches on children separately. */
  covers(read: 'exists' | 'getData' | 'getChildren', path: string): boolean {
    return read === 'getChildren' ? this.#modes.get(path) === 'persistent' : this.#modes.has(path)
  }

  /**
   * Adds a persistent watch, and restores a recursive watch that it replaces. Other servers need both watches, because
   * the recursive watch omits children that the session may not read.
   */
  async add(send: SendRequest, path: string, mode: Mode): Promise<CallResult> {
    if (mode !== 'persistent' || this.#modes.get(path) !== 'persistent-recursive') return this.set(send, path, mode)
    const added = outcome(send, 'addWatch', { path, mode: 0 }, () => ({ type: 'done' }) as const)
    await this.set(send, path, 'persistent-recursive')
    return added
  }

  async set(send: SendRequest, path: string, mode: Mode): Promise<CallResult> {
    this.#adding.add(path)
    const request = { path, mode: mode === 'persistent' ? 0 : 1 }
    const result = await outcome(send, 'addWatch', request, () => ({ type: 'done' }) as const)
    this.#adding.delete(path)
    if (result.type === 'done') this.#modes.set(path, mode)
    return result
  }

  async removeAll(send: SendRequest, path: string): Promise<void> {
    await send('removeWatches', { path, type: 3 })
    this.#modes.delete(path)
  }

  /** The server restores recursive watches last. */
  onRestored(watched: WatchRegistrations): void {
    for (const mode of ['persistent', 'persistent-recursive'] as const)
      for (const path of watched[mode]) this.#modes.set(path, mode)
  }

  /** The reply may confirm a new watch, for which the next `children` event is not a duplicate. */
  onReply(): void {
    this.#derivedAt = undefined
  }

  /** Returns the events to deliver for a notification. If the server sends a derived event too, it is dropped. */
  eventsOf(event: Change, watchesChildren: (path: string) => boolean): readonly Change[] {
    const { type, path } = event
    const isDuplicate = type === 'children' && path === this.#derivedAt
    this.#derivedAt = undefined
    if (isDuplicate) return []
    if ((type !== 'created' && type !== 'deleted') || path === '/') return [event]
    const parent = parentOf(path)
    if (this.#modes.get(parent) !== 'persistent-recursive' || !watchesChildren(parent)) return [event]
    this.#derivedAt = parent
    return [event, { type: 'children', path: parent }]
  }
}

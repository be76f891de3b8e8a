/**
 * Tracks a session's watch listeners and the zxid up to which they have been notified. When the session is lost, the
 * next session resumes the watches from that zxid.
 */

import { callListener } from '../../base/call-listener.ts'
import { CoordError } from '../../base/errors.ts'
import { type Zxid, zxidZero } from '../../base/zxid.ts'
import { erase, insert } from '../../core/tree/path-index.ts'
import type { Clock } from '../../ports/clock.ts'
import type { CallResult, WatchEvent, WatchKind } from '../../ports/session-link.ts'
import type { Notification } from '../events/event-dispatcher.ts'
import { inSlices } from '../events/slices.ts'
import type { CallOptions, WatchListener } from '../options/call-options.ts'
import { withJson } from '../results.ts'
import type { SessionCalls, WatchRequest } from '../session-calls.ts'
import { watchKinds } from './member-watches.ts'
import { WatchListeners } from './watch-listeners.ts'

export class SessionWatches {
  readonly #calls: Pick<SessionCalls, 'perform'>
  readonly #clock: Clock
  readonly #isNotifying: () => boolean
  /**
   * The watches that in-flight calls have requested, keyed by watch kind and path. All listeners with the same key
   * share one server-side watch. That watch must be kept while a call is in flight, even if its last listener is
   * removed, because the call is about to add a new listener.
   */
  readonly #awaited = new Map<string, Set<WatchRequest>>()
  /**
   * Server-side watches whose last listener has been removed. Their removal is deferred, because an in-flight call may
   * still add a new listener.
   */
  readonly #spare = new Map<string, Set<WatchKind>>()
  #listeners = new WatchListeners()
  #seen: Zxid = zxidZero
  /**
   * The zxid up to which the previous, lost session had delivered events to the listeners that this session inherited.
   * Undefined if no listeners were inherited, or once their watches have been re-registered.
   */
  #inherited: Zxid | undefined

  /** `isNotifying` returns whether an event is being delivered and still has listeners to call. */
  constructor(calls: Pick<SessionCalls, 'perform'>, clock: Clock, isNotifying: () => boolean) {
    this.#calls = calls
    this.#clock = clock
    this.#isNotifying = isNotifying
  }

  /** The zxid through which the listeners have received all events. */
  get seen(): Zxid {
    return this.#inherited ?? this.#seen
  }

  /**
   * Advances the high-water mark of delivered events to `zxid`. A lower zxid is ignored. A member can report a lower
   * zxid while it is recovering from its store or catching up with its peers.
   */
  noteSeen(zxid: Zxid): void {
    if (zxid > this.#seen) this.#seen = zxid
  }

  /** Records a watch as pending while the call that sets it is in flight. */
  onSent(watch: WatchRequest): void {
    insert(this.#awaited, memberWatchOf(watch.kind, watch.path), watch)
  }

  /** Registers the watch if its call succeeded. `result` is undefined if the call was aborted. */
  onAnswered(watch: WatchRequest, result?: CallResult): void {
    erase(this.#awaited, memberWatchOf(watch.kind, watch.path), watch)
    if (result !== undefined && result.type !== 'error') this.#listeners.add(asRegistered(watch, result))
    if (this.#spare.size > 0) this.#forgetSpare(watch.path)
  }

  /**
   * Delivers a watch event, calling each matching listener once. The fan-out happens on the client, because the server
   * sends only one event per change and path, regardless of the number of listeners.
   */
  notify(event: WatchEvent): Notification | undefined {
    const seen = withJson({ ...event })
    const listeners = this.#listeners.take(event)
    if (listeners.size > 1) return notifyAll(listeners, seen)
    for (const listener of listeners) callListener(listener, seen)
    return undefined
  }

  /** Returns the absolute paths that a listener is watching. */
  pathsOf(listener: WatchListener): readonly string[] {
    return this.#listeners.pathsOf(listener)
  }

  /**
   * Removes one listener, or all of the application's listeners on a path, and then the member's watches that have no
   * listener left. Rejects with `COORD_NO_WATCHER` if no listener matches.
   */
  async remove(
    path: string,
    kinds: readonly WatchKind[],
    listener: WatchListener | undefined,
    options: CallOptions | undefined,
  ): Promise<void> {
    const { found, unwatchedKinds } = this.#listeners.remove(path, kinds, listener)
    if (!found) throw new CoordError('COORD_NO_WATCHER', undefined, { path })
    // Do not remove a server-side watch if an in-flight call is about to add a new listener for that watch.
    const shared = unwatchedKinds.filter((kind) => this.#awaited.has(memberWatchOf(kind, path)))
    if (shared.length > 0) this.#spare.set(path, new Set([...(this.#spare.get(path) ?? []), ...shared]))
    const kindsGone = unwatchedKinds.filter((kind) => !shared.includes(kind))
    // If there is no server-side watch to remove, the `removeWatches` request can normally be skipped. While an event
    // is being delivered, however, the removed listener may still be called, so the request is sent anyway as a
    // barrier. Its reply is queued behind the event, which guarantees that the listener is never called after this
    // method resolves.
    if (kindsGone.length === 0 && !this.#isNotifying()) return
    const forgotten = this.#forget(path, kindsGone, false, options)
    // If the removal fails, retry in the background. Otherwise the watch would stay on the member until the session
    // ends.
    const later = (): unknown => this.#forget(path, kindsGone, true).catch(() => {})
    if (kindsGone.length > 0) forgotten.then((isForgotten) => isForgotten || later(), later)
    await forgotten
  }

  /**
   * Removes watches from the member. If `patient` is true, the call has no timeout and waits for a quorum until the
   * session ends.
   */
  #forget(path: string, kinds: readonly WatchKind[], patient: boolean, options?: CallOptions): Promise<boolean> {
    const read = { type: 'removeWatches', path, kinds } as const
    const call = { kind: 'read', read, consistency: 'session', patient } as const
    // A missing watch counts as removed, because it may have fired in the meantime.
    const isForgotten = (result: CallResult): boolean => result.type !== 'error' || result.code === 'COORD_NO_WATCHER'
    return this.#calls.perform(call, isForgotten, options)
  }

  /**
   * Completes a deferred watch removal. A watch on `path` that has no listeners stays on the member while in-flight
   * calls may still add a listener. This method removes the watch once those calls have finished without adding a
   * listener.
   */
  #forgetSpare(path: string): void {
    const free = [...(this.#spare.get(path) ?? [])].filter((kind) => !this.#awaited.has(memberWatchOf(kind, path)))
    const spare = this.#spare.get(path)
    for (const kind of free) spare?.delete(kind)
    if (spare?.size === 0) this.#spare.delete(path)
    const unwatchedKinds = free.filter((kind) => !this.#listeners.has(kind, path))
    if (unwatchedKinds.length > 0) this.#forget(path, unwatchedKinds, true).catch(() => {})
  }

  /**
   * Takes over the listeners of a lost session. The listeners are notified immediately of any changes that they missed.
   */
  inherit(lost: SessionWatches): void {
    const { seen } = lost
    // Re-register the watches in batches. All watches on a path share a batch, so a missed deletion is reported only
    // once. The batches are sent synchronously, so no later call can overtake them.
    const parts = [...lost.#listeners.registrations()]
    if (parts.length === 0) return
    this.#listeners = lost.#listeners
    this.#inherited = seen
    let missing = parts.length
    const resumed = (result: CallResult): void => {
      if (result.type !== 'error') missing -= 1
      if (missing === 0) this.#inherited = undefined
    }
    for (const watched of parts) {
      const read = { type: 'resumeWatches', seen, watched } as const
      const call = { kind: 'read', read, consistency: 'session', patient: true } as const
      this.#calls.perform(call, resumed, undefined).catch(() => {
        // Ignore the error: this session was lost too, and the next session will inherit the listeners.
      })
    }
  }

  /**
   * Removes the listeners for which `concerns` returns true. If the member is unreachable, their watches stay on the
   * member until the session ends.
   */
  removeAll(concerns: (listener: WatchListener) => boolean): Promise<void> {
    return inSlices(this.#clock, this.#listeners.all().filter(concerns), (listener) => {
      for (const path of this.pathsOf(listener)) this.remove(path, watchKinds, listener, undefined).catch(() => {})
    })
  }
}

const memberWatchOf = (kind: WatchKind, path: string): string => `${kind === 'exists' ? 'data' : kind} ${path}`

/**
 * Returns the watch as it should be recorded. An `exists` watch on an existing node is recorded as a data watch, so
 * that resuming the watch on another member does not fire a spurious `created` event.
 */
function asRegistered(watch: WatchRequest, result: CallResult): WatchRequest {
  const isThere = result.type === 'stat' && result.stat !== undefined
  return watch.kind === 'exists' && isThere ? { ...watch, kind: 'data' } : watch
}

function* notifyAll(listeners: Iterable<WatchListener>, event: WatchEvent): Notification {
  for (const listener of listeners) {
    callListener(listener, event)
    yield
  }
}

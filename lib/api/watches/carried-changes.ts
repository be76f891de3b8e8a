/**
 * The session's side of events that carry their transaction's changes (runtime/sessions/carried-changes.ts). The links
 * to listeners and events are weak, so that the application's events and options stay as they are.
 */
import type { CarriedChange } from '../../ports/session-link.ts'
import type { WatchEvent, WatchListener } from '../options/call-options.ts'

/** The listeners whose persistent watches request the data of changed nodes. */
export const dataListeners: WeakSet<WatchListener> = new WeakSet()

/** For an event, all changes of its transaction that the session's persistent watches report. */
export const changesOfEvents: WeakMap<WatchEvent, readonly CarriedChange[]> = new WeakMap()

/** A session discards the changes of events that would wait behind this many items, which bounds their memory. */
export const waitingItemsMax = 256

/**
 * The watch that a write sets on the ephemeral node that it creates, so that the node's holder needs no read.
 *
 * Invariant: while the watch is intact, the node is unchanged as of the session's latest reply, because an event precedes
 * every reply that reflects its change. A member may decline the watch, and the holder then reads its node.
 */
import type { WatchListener } from '../../api/options/call-options.ts'
import type { WriteWatch } from '../../api/session-calls.ts'
import type { NodeReadResult } from '../../ports/session-link.ts'

export class OwnWatch implements WriteWatch {
  sentAt: number | undefined
  readonly wanted: WriteWatch['wanted']
  watched: WriteWatch['watched']
  isFirst = false
  #onEvent: WatchListener | undefined

  constructor(wanted: WriteWatch['wanted']) {
    this.wanted = wanted
  }

  readonly listener: WatchListener = (event) => {
    this.watched = undefined
    this.#onEvent?.(event)
  }

  isIntact(path: string): boolean {
    return this.watched?.path === path
  }

  /** Returns the read of the node's parent, and forgets it. Its data may share a pooled block, and the watch lives long. */
  takeParent(): NodeReadResult | undefined {
    const parent = this.watched?.parent
    this.watched &&= { ...this.watched, parent: undefined }
    return parent
  }

  /** Passes the event to `listener`. Returns false if the watch is not intact, so that no event will follow. */
  passTo(path: string, listener: WatchListener): boolean {
    if (this.isIntact(path)) this.#onEvent = listener
    return this.#onEvent !== undefined
  }
}

/**
 * Wraps a client's watch listeners before they are registered with the session. A wrapped listener receives paths
 * relative to the client's namespace and runs in the async context in which it was registered. The listener is not
 * called after the client has closed, even if the session stays open.
 */
import { inContext } from '../../system/ambient.ts'
import type { WatchListener } from '../options/call-options.ts'
import { withJson } from '../results.ts'

interface Registered {
  readonly wrapped: WatchListener
  /** The application's listener, bound to the async context of its most recent registration. */
  call: WatchListener
}

/** Maps each wrapped listener to a function that reports whether the listener's client is closed. */
const closedOf = new WeakMap<WatchListener, () => boolean>()

/** Whether a wrapped listener belongs to a closed client. */
export function isOfClosedClient(wrapped: WatchListener): boolean {
  return closedOf.get(wrapped)?.() === true
}

export class ClientListeners {
  readonly #pathOf: (absolute: string) => string
  readonly #registered = new WeakMap<WatchListener, Registered>()
  readonly #isOver: () => boolean

  /** `isOver` must return true once the client is closed. From then on, wrapped listeners are no longer called. */
  constructor(pathOf: (absolute: string) => string, isOver: () => boolean) {
    this.#pathOf = pathOf
    this.#isOver = isOver
  }

  /**
   * Wraps a listener. The same function always gets the same wrapper, so a function that is registered several times is
   * still called only once per change.
   */
  registered(original: WatchListener): WatchListener {
    const known = this.#registered.get(original)
    if (known !== undefined) {
      known.call = inContext(original)
      return known.wrapped
    }
    const registered: Registered = {
      wrapped: (event) => {
        if (this.#isOver()) return
        const path = this.#pathOf(event.path)
        registered.call(path === event.path ? event : withJson({ ...event, path }))
      },
      call: inContext(original),
    }
    this.#registered.set(original, registered)
    closedOf.set(registered.wrapped, this.#isOver)
    return registered.wrapped
  }

  /** Wraps the `onGap` callback of one watch. */
  gapListener(onGap: () => void): () => void {
    const call = inContext(onGap)
    return () => {
      if (!this.#isOver()) call()
    }
  }

  /** Returns the existing wrapper of a listener, or undefined if the listener was never registered. */
  known(original: WatchListener): WatchListener | undefined {
    return this.#registered.get(original)?.wrapped
  }
}

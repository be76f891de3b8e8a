/**
 * An `EventEmitter` whose listeners run in the async context (`AsyncLocalStorage`) in which they were registered. A
 * plain `EventEmitter` runs listeners in the context of the `emit` call, which here could belong to an unrelated
 * request.
 */
import { EventEmitter } from 'node:events'
import { inContext } from '../../system/ambient.ts'
import { emitWarning } from '../../system/warnings.ts'
import { inEmittedTrace } from '../trace-context.ts'

type Listener = ((...args: unknown[]) => unknown) & { listener?: Listener }

/**
 * The threshold for Node's listener leak warning. The default of 10 is too low, because many modules may listen to one
 * client.
 */
const listenersMax = 1000

/** Events for which Node.js itself adds listeners, as `events.once` does for `error`. */
const nodeEvents = ['error', 'newListener', 'removeListener']

/** The events of each emitter that has not warned yet. */
const eventsOf = new WeakMap<object, readonly string[]>()

/** TypeScript does not reject an unknown event with every version of `@types/node`. */
function warnOfUnknownEvent(emitter: object, event: string | symbol): void {
  const events = eventsOf.get(emitter)
  if (events === undefined || typeof event !== 'string' || events.includes(event) || nodeEvents.includes(event)) return
  eventsOf.delete(emitter)
  emitWarning(
    'COORD_WARN_UNKNOWN_EVENT',
    `a listener was added for '${event}', but the library emits only these events on that object: ${events.join(', ')}`,
  )
}

export class Emitter<E extends Record<keyof E, unknown[]>> extends EventEmitter<E> {
  /** The first listener for an event that is not in `events` causes a warning. */
  constructor(events?: readonly string[]) {
    super()
    if (events !== undefined) eventsOf.set(this, events)
    this.setMaxListeners(listenersMax)
  }
}

function registering(method: 'addListener' | 'prependListener', isOnce: boolean) {
  const register = Reflect.get(EventEmitter.prototype, method) as (
    event: string | symbol,
    listener: Listener,
  ) => EventEmitter
  return function (this: EventEmitter, event: string | symbol, original: Listener): EventEmitter {
    // Let Node.js throw its usual error for an invalid listener.
    if (typeof original !== 'function') return register.call(this, event, original)
    warnOfUnknownEvent(this, event)
    const once: Listener = (...args) => {
      this.removeListener(event, listener)
      return Reflect.apply(original, this, args)
    }
    const listener: Listener = inContext(function (this: unknown, ...args: unknown[]) {
      return inEmittedTrace(() => Reflect.apply(isOnce ? once : original, this, args))
    })
    // `removeListener` finds the wrapper through this property, as it does for Node's own `once` wrappers.
    listener.listener = original
    return register.call(this, event, listener)
  }
}

// Override the listener registration methods on the prototype rather than in the class body, so that they keep the type
// signatures inherited from `EventEmitter`.
Object.defineProperties(Emitter.prototype, {
  on: { value: registering('addListener', false) },
  addListener: { value: registering('addListener', false) },
  once: { value: registering('addListener', true) },
  prependListener: { value: registering('prependListener', false) },
  prependOnceListener: { value: registering('prependListener', true) },
})

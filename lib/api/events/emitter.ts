/**
 * An `EventEmitter` whose listeners run in the async context (`AsyncLocalStorage`) in which they were registered. A
 * plain `EventEmitter` runs listeners in the context of the `emit` call, which here could belong to an unrelated
 * request.
 */
import { EventEmitter } from 'node:events'
import { inContext } from '../../system/ambient.ts'
import { inEmittedTrace } from '../trace-context.ts'

type Listener = ((...args: unknown[]) => unknown) & { listener?: Listener }

/**
 * The threshold for Node's listener leak warning. The default of 10 is too low, because many modules may listen to one
 * client.
 */
const listenersMax = 1000

export class Emitter<E extends Record<keyof E, unknown[]>> extends EventEmitter<E> {
  constructor() {
    super()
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

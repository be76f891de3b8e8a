/**
 * The browser replacement for `node:events` and lib/api/events/emitter.ts: the subset of `EventEmitter` that clients and
 * recipes expose.
 */
type Listener = ((...args: unknown[]) => void) & { readonly listener?: Listener }
type EventName = string | symbol

export class EventEmitter {
  readonly #listeners = new Map<EventName, readonly Listener[]>()

  on(event: EventName, listener: Listener): this {
    if (typeof listener !== 'function') throw new TypeError(`the listener must be a function, not ${typeof listener}`)
    if (event !== 'newListener') this.emit('newListener', event, listener)
    this.#listeners.set(event, [...this.rawListeners(event), listener])
    return this
  }

  once(event: EventName, listener: Listener): this {
    const once = (...args: unknown[]): void => {
      this.off(event, wrapped)
      Reflect.apply(listener, this, args)
    }
    const wrapped: Listener = Object.assign(once, { listener })
    return this.on(event, wrapped)
  }

  off(event: EventName, listener: Listener): this {
    const listeners = this.rawListeners(event)
    const at = listeners.findLastIndex((registered) => registered === listener || registered.listener === listener)
    if (at !== -1) this.#listeners.set(event, listeners.toSpliced(at, 1))
    return this
  }

  addListener(event: EventName, listener: Listener): this {
    return this.on(event, listener)
  }

  removeListener(event: EventName, listener: Listener): this {
    return this.off(event, listener)
  }

  removeAllListeners(event?: EventName): this {
    if (event === undefined) this.#listeners.clear()
    else this.#listeners.delete(event)
    return this
  }

  emit(event: EventName, ...args: unknown[]): boolean {
    const listeners = this.rawListeners(event)
    if (listeners.length === 0 && event === 'error') throw args[0]
    for (const listener of listeners) Reflect.apply(listener, this, args)
    return listeners.length > 0
  }

  listeners(event: EventName): readonly Listener[] {
    return this.rawListeners(event).map((registered) => registered.listener ?? registered)
  }

  rawListeners(event: EventName): readonly Listener[] {
    return this.#listeners.get(event) ?? []
  }

  listenerCount(event: EventName): number {
    return this.rawListeners(event).length
  }

  eventNames(): EventName[] {
    return [...this.#listeners].filter(([, listeners]) => listeners.length > 0).map(([event]) => event)
  }

  /** A no-op, because this emitter has no listener limit. */
  setMaxListeners(): this {
    return this
  }
}

export { EventEmitter as Emitter }

export const setMaxListeners = (): void => {}

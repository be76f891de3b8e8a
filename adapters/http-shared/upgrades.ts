/**
 * Routes the upgrade requests of an HTTP server that is shared by members, `serveClients` and the application. The
 * application's WebSocket handlers may accept or reject any upgrade that they see, so upgrades on our paths are
 * intercepted before other listeners run. All other requests behave as if the library were not attached.
 */
import type { Server as HttpServer, IncomingMessage } from 'node:http'
import type { Server as HttpsServer } from 'node:https'
import type { Duplex } from 'node:stream'
import { pathOf, rejectUpgrade } from './port-servers.ts'
import { replayRequest } from './replay-request.ts'

type AnyServer = HttpServer | HttpsServer
type Upgrade = readonly [request: IncomingMessage, socket: Duplex, head: Buffer]

type Emit = (this: AnyServer, event: string | symbol, ...args: unknown[]) => boolean
type ShouldUpgrade = (this: AnyServer, request: IncomingMessage) => boolean

export interface Taker {
  isOurs(path: string): boolean
  upgrade(...upgrade: Upgrade): void
}

/** A global symbol, so that each server has one router even if the library is loaded twice, as ESM and as CommonJS. */
const key = Symbol.for('embedded-coord.upgrades')

/**
 * Routes WebSocket upgrades to `taker.upgrade` if `taker.isOurs` matches their path. Returns a function that removes
 * the route.
 */
export function takeUpgrades(server: AnyServer, taker: Taker): () => void {
  const shared = server as AnyServer & { [key]?: Upgrades }
  shared[key] ??= new Upgrades(server)
  return shared[key].add(taker)
}

class Upgrades {
  readonly #server: AnyServer
  readonly #takers = new Set<Taker>()
  /**
   * Removes the patch from the server's `emit` method. Set only while the patch is installed. Returns false, leaving
   * the patch in place, if another library has since wrapped `emit`.
   */
  #restore: (() => boolean) | undefined
  #restoreShouldUpgrade: (() => void) | undefined

  constructor(server: AnyServer) {
    this.#server = server
  }

  add(taker: Taker): () => void {
    if (this.#takers.size === 0) {
      this.#restore ??= emitFirst(this.#server, (upgrade) => this.#take(upgrade))
      // Prepend `#onUpgrade`, because it counts the `upgrade` listeners to detect whether the application handles
      // upgrades itself. If it ran after a `once` listener, that listener would already have been removed, and
      // `#onUpgrade` would wrongly reject the request.
      this.#server.prependListener('upgrade', this.#onUpgrade)
      this.#restoreShouldUpgrade = wrapShouldUpgrade(
        this.#server,
        (callback) => (request) => this.#shouldUpgrade(request, callback),
      )
    }
    this.#takers.add(taker)
    return () => {
      if (!this.#takers.delete(taker) || this.#takers.size > 0) return
      this.#server.off('upgrade', this.#onUpgrade)
      this.#restoreShouldUpgrade?.()
      if (this.#restore?.() === true) this.#restore = undefined
    }
  }

  #takerOf(request: IncomingMessage): Taker | undefined {
    return offersWebSocket(request) ? [...this.#takers].find((taker) => taker.isOurs(pathOf(request))) : undefined
  }

  #take(upgrade: Upgrade): boolean {
    const taker = this.#takerOf(upgrade[0])
    taker?.upgrade(...upgrade)
    return taker !== undefined
  }

  /**
   * Whether an upgrade should be handled as an ordinary HTTP request: it asks for a protocol other than WebSocket, and
   * the application has a `request` listener but no `upgrade` listener.
   */
  #isOrdinaryRequest(request: IncomingMessage): boolean {
    const server = this.#server
    return !offersWebSocket(request) && server.listenerCount('upgrade') === 1 && server.listenerCount('request') > 0
  }

  /**
   * Decides whether Node treats a request with an `Upgrade` header as an upgrade. By default, Node does so whenever the
   * server has an `upgrade` listener. This method keeps the library's own listener from changing how the application
   * receives non-WebSocket requests, such as `Upgrade: h2c`.
   */
  #shouldUpgrade(request: IncomingMessage, callback: ShouldUpgrade): boolean {
    if (this.#takerOf(request) !== undefined) return true
    return callback.call(this.#server, request) && (this.#takers.size === 0 || !this.#isOrdinaryRequest(request))
  }

  /**
   * Handles upgrade requests if the application has no `upgrade` listener. Non-WebSocket requests are re-dispatched as
   * ordinary requests, which is how Node.js would treat them if the library were not attached. WebSocket requests for
   * unknown paths get a 404.
   */
  readonly #onUpgrade = (...upgrade: Upgrade): void => {
    // The library's paths are normally intercepted in a patched `server.emit`. Some frameworks call the original `emit`
    // instead, so check the paths again here.
    if (this.#take(upgrade) || this.#server.listenerCount('upgrade') > 1) return
    const [request, socket, head] = upgrade
    if (this.#isOrdinaryRequest(request)) replayRequest(this.#server, request, socket, head)
    else rejectUpgrade(socket, 404, 'no such path')
  }
}

/** Whether the request is a WebSocket handshake, which must use GET (RFC 6455, 4.1). */
const offersWebSocket = ({ method, headers }: IncomingMessage): boolean =>
  method === 'GET' && (headers.upgrade ?? '').split(',').some((offer) => offer.trim().toLowerCase() === 'websocket')

/**
 * Patches `server.emit` so that `take` sees each upgrade first, and hides the upgrade from all listeners if `take`
 * returns true. The returned function removes the patch, or returns false if `emit` has since been wrapped again.
 */
function emitFirst(server: AnyServer, take: (upgrade: Upgrade) => boolean): () => boolean {
  const emitting = server as unknown as { emit: Emit }
  const { emit } = emitting
  const hasOwnEmit = Object.hasOwn(server, 'emit')
  const emitOthers: Emit = function (event, ...args) {
    return (event === 'upgrade' && take(args as unknown as Upgrade)) || Reflect.apply(emit, this, [event, ...args])
  }
  emitting.emit = emitOthers
  return () => {
    if (emitting.emit !== emitOthers) return false
    if (hasOwnEmit) emitting.emit = emit
    else Reflect.deleteProperty(server, 'emit')
    return true
  }
}

/**
 * Wraps the server's `shouldUpgradeCallback` (Node 22.21, 24.9 and later), and any callback that is assigned later.
 * Returns a function that removes the wrapping. Each assigned callback gets its own wrapper, so a new callback can call
 * the previous callback without infinite recursion.
 */
function wrapShouldUpgrade(server: AnyServer, wrap: (callback: ShouldUpgrade) => ShouldUpgrade): () => void {
  const name = 'shouldUpgradeCallback'
  let callback = Reflect.get(server, name) as ShouldUpgrade | undefined
  if (typeof callback !== 'function') return () => {}
  let wrapped = wrap(callback)
  Object.defineProperty(server, name, {
    configurable: true,
    enumerable: true,
    get: () => wrapped,
    set(assigned: ShouldUpgrade) {
      callback = assigned
      wrapped = wrap(assigned)
    },
  })
  return () => void Object.defineProperty(server, name, { value: callback, writable: true })
}

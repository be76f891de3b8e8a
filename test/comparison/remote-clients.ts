/**
 * Runs the `connect` and `serveClients` of any release on a test ensemble's virtual clock. The public API has no option
 * for that, so this module replaces the timers, randomness and sockets of Node.js while a `RemoteClients` exists. It must
 * load before the library, which captures the timers.
 */
import crypto from 'node:crypto'
import { createServer, type Server } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import os from 'node:os'
import { Duplex } from 'node:stream'
import type { Client, Coord } from '../../lib/index.ts'
import type { TestEnsemble } from '../../lib/testing/index.ts'
import { Random } from '../../lib/testing/random.ts'
import type { Api } from './scenario.ts'

/** The wall-clock time at which every test ensemble starts. */
const virtualEpoch = Date.UTC(2026, 0, 1)

const active: RemoteClients[] = []

class VirtualSocket extends Duplex {
  /** Not loopback, or the client would read local credentials from real files, for which virtual time does not wait. */
  readonly remoteAddress = '192.0.2.1'
  readonly #ensemble: TestEnsemble
  peer: VirtualSocket
  /** Holds back what this socket sends, while its peer's process is frozen. */
  thawed: Promise<void> | undefined

  constructor(ensemble: TestEnsemble, peer?: VirtualSocket) {
    super({ allowHalfOpen: false, read() {} })
    this.#ensemble = ensemble
    this.peer = peer ?? new VirtualSocket(ensemble, this)
  }

  override _write(chunk: Buffer, _: string, done: () => void): void {
    const copy = Buffer.from(chunk)
    this.#deliver(() => this.peer.push(copy), done)
  }

  override _final(done: () => void): void {
    this.#deliver(() => this.peer.push(null), done)
  }

  override _destroy(_: unknown, done: () => void): void {
    this.#deliver(() => this.peer.destroy(), done)
  }

  #deliver(arrive: () => void, done: () => void): void {
    void this.#ensemble.sleep(1).then(() => this.thawed?.then(arrive) ?? arrive())
    done()
  }

  setTimeout(): this {
    return this
  }
}

export class RemoteClients implements Disposable {
  readonly ensemble: TestEnsemble
  readonly random: Random
  thawed: Promise<void> | undefined
  readonly #api: Api
  readonly #servers: { readonly coord: Coord; readonly server: Server; readonly sockets: VirtualSocket[] }[] = []
  readonly #unreachable = new Set<Coord>()

  constructor(api: Api, ensemble: TestEnsemble) {
    this.#api = api
    this.ensemble = ensemble
    this.random = new Random(ensemble.seed, 'remote clients')
    active.unshift(this)
  }

  /** Connects a client to `first`. The client knows all members, and can move to them. */
  async connect(first: Coord, options: { readonly sessionTimeoutMs?: number } = {}): Promise<Client> {
    const coords: readonly Coord[] = this.ensemble.coords
    for (const coord of coords.slice(this.#servers.length)) {
      const server = createServer()
      await this.#api.serveClients(coord, { server, authenticate: () => ({ access: 'write' }) })
      this.#servers.push({ coord, server, sockets: [] })
    }
    for (const coord of coords) if (coord !== first) this.#unreachable.add(coord)
    const urls = coords.map((_, index) => `ws://members.invalid:${index + 1}`)
    const client = await this.ensemble.until(this.#api.connect(urls, { valueEncoding: 'json', ...options }))
    this.#unreachable.clear()
    return client
  }

  /** Resets the connections to a member, and rejects new ones. */
  disconnect(coord: Coord): void {
    this.#unreachable.add(coord)
    for (const socket of this.#servers.find((each) => each.coord === coord)?.sockets ?? []) socket.destroy()
  }

  /** Holds back the timers and the input of all clients for `ms`, as in a frozen process. */
  freeze(ms: number): void {
    this.thawed = this.ensemble.sleep(ms)
    for (const { sockets } of this.#servers) for (const socket of sockets) socket.thawed = this.thawed
  }

  dial(port: number): Duplex {
    const socket = new VirtualSocket(this.ensemble)
    const target = this.#servers[port - 1]
    if (target === undefined || this.#unreachable.has(target.coord)) socket.peer.destroy()
    else {
      target.sockets.push(socket.peer)
      target.server.emit('connection', socket.peer)
    }
    return socket
  }

  [Symbol.dispose](): void {
    active.length = 0
  }
}

function replace<A extends unknown[]>(
  owner: object,
  name: string,
  virtual: (clients: RemoteClients, ...args: A) => unknown,
): void {
  const real = Reflect.get(owner, name).bind(owner)
  Reflect.set(owner, name, (...args: A) => (active[0] === undefined ? real(...args) : virtual(active[0], ...args)))
}

const cleared = new WeakSet<object>()

function setTimer(clients: RemoteClients, fire: () => void, ms: number): object {
  const timer = { ref: () => timer, unref: () => timer }
  const onDue = () => cleared.has(timer) || fire()
  // An immediate belongs to the code that is running, so it precedes the timers that a freeze has held back.
  void clients.ensemble.sleep(ms).then(() => (ms > 0 && clients.thawed?.then(onDue)) || onDue())
  return timer
}

replace(globalThis, 'setTimeout', (clients, callback: () => void, ms = 1) =>
  setTimer(clients, callback, Math.max(1, Number(ms))),
)
replace(globalThis, 'setImmediate', (clients, callback: () => void) => setTimer(clients, callback, 0))
replace(globalThis, 'clearTimeout', (_, timer?: object) => timer && cleared.add(timer))
replace(performance, 'now', ({ ensemble }) => ensemble.now)
replace(Date, 'now', ({ ensemble }) => virtualEpoch + Math.floor(ensemble.now))
replace(os, 'uptime', () => Number.NaN)
replace(Math, 'random', ({ random }) => random.random())
replace(crypto, 'randomBytes', ({ random }, length: number) => Buffer.from(random.bytes(length)))
replace(net, 'connect', (clients, { port }: { port: string }) => clients.dial(Number(port)))
syncBuiltinESMExports()

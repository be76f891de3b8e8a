/**
 * Real Socket.IO servers and clients on loopback, connected through a test ensemble. The adapter's timers run on the
 * ensemble's virtual clock, which advances only while a test waits.
 */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Coord } from 'embedded-coord'
import { createTestEnsemble, type TestEnsemble } from 'embedded-coord/testing'
import { Server, type ServerOptions, type Socket } from 'socket.io'
import { type Socket as ClientSocket, io } from 'socket.io-client'
import { createAdapter, type SocketIoAdapterOptions } from '../../../../adapters/socket.io/index.ts'
import { listenOn } from '../../../support/loopback.ts'
import { capturedWarnings } from '../../../support/system-faults.ts'

/** A timeout that a passing test never reaches. */
export const longMs = 600_000

export interface TestServer {
  readonly io: Server
  readonly coord: Coord
  readonly port: number
  /** The reasons that were passed to `onGap`. */
  readonly gaps: string[]
}

export interface TestClient {
  readonly socket: ClientSocket
  /** The server's side of the current connection. */
  remote: Socket
  /** The first argument of each `event` that the client received. */
  readonly received: unknown[]
}

export interface FleetOptions {
  readonly server?: Partial<ServerOptions>
  readonly adapter?: SocketIoAdapterOptions
}

type Three<T> = [T, T, T]

export class SocketIoFleet implements AsyncDisposable {
  readonly ensemble: TestEnsemble<3>
  readonly warnings = capturedWarnings()
  readonly servers = [] as unknown as Three<TestServer>
  /** One client per server, followed by the clients that the test connects. */
  readonly clients = [] as unknown as Three<TestClient>
  readonly #options: FleetOptions
  readonly #crashed = new Set<TestServer>()

  private constructor(ensemble: TestEnsemble<3>, options: FleetOptions) {
    this.ensemble = ensemble
    this.#options = options
  }

  static async start(options: FleetOptions = {}): Promise<SocketIoFleet> {
    const fleet = new SocketIoFleet(await createTestEnsemble({ size: 3 }), options)
    for (const coord of fleet.ensemble.coords) await fleet.connect(await fleet.addServer(coord))
    return fleet
  }

  async addServer(coord: Coord, options: SocketIoAdapterOptions = {}, awaitsInit = true): Promise<TestServer> {
    const gaps: string[] = []
    const http = createServer()
    const onGap = (reason: string): void => void gaps.push(reason)
    const adapter = createAdapter(coord, { requestTimeoutMs: longMs, onGap, ...this.#options.adapter, ...options })
    const server = new Server(http, { adapter, pingInterval: longMs, ...this.#options.server })
    if (awaitsInit) await this.ensemble.until(Promise.resolve(server.sockets.adapter.init()))
    const added = { io: server, coord, port: await listenOn(http), gaps }
    this.servers.push(added)
    return added
  }

  /** Connects a client. `auth` may contain the `pid` and `offset` of a session to recover. */
  async connect(server: TestServer, nsp = '/', auth: object = {}): Promise<TestClient> {
    const options = { transports: ['websocket'], forceNew: true, reconnection: false, timeout: longMs, auth }
    const socket = io(`http://127.0.0.1:${server.port}${nsp}`, options)
    const received: unknown[] = []
    socket.on('event', (value: unknown) => received.push(value))
    const client = { socket, received } as TestClient
    this.clients.push(client)
    await this.#untilConnected(client, server, nsp)
    return client
  }

  /** Closes a client's transport, as a network failure does, and waits until its server has noticed. */
  async interrupt({ socket, remote }: TestClient): Promise<void> {
    socket.io.engine.close()
    await this.untilDelivered(() => !remote.connected && !socket.connected)
  }

  /** Connects an interrupted client to a server. Returns whether the client recovered its state. */
  async reconnect(client: TestClient, server: TestServer, nsp = '/'): Promise<boolean> {
    Object.assign(client.socket.io, { uri: `http://127.0.0.1:${server.port}` })
    client.socket.connect()
    await this.#untilConnected(client, server, nsp)
    assert.equal(client.remote.recovered, client.socket.recovered)
    return client.socket.recovered
  }

  /** Waits for a condition while the ensemble runs. */
  async until(condition: () => boolean): Promise<void> {
    for (const end = performance.now() + 60_000; !condition(); await sleep(1)) {
      assert.ok(performance.now() < end, `still false: ${String(condition)}`)
      await this.ensemble.advance(5)
    }
  }

  /** Waits for a condition that needs only the sockets. The virtual clock stands still, so nothing is published. */
  async untilDelivered(condition: () => boolean): Promise<void> {
    for (const end = performance.now() + 60_000; !condition(); await sleep(1))
      assert.ok(performance.now() < end, `still false: ${String(condition)}`)
  }

  /** Awaits a promise that needs both the ensemble and the sockets. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    const mark = (): void => {
      isSettled = true
    }
    promise.then(mark, mark)
    await this.until(() => isSettled)
    return promise
  }

  /** Waits until every connected client has received everything that any server has sent so far. */
  async flush(): Promise<void> {
    for (const { io: server, coord } of this.servers)
      if (coord.state === 'connected') await this.ensemble.until(server.fetchSockets().catch(() => {}))
    for (const { socket, remote } of this.clients) {
      if (!remote.connected) continue
      socket.once('flush', (acknowledge: () => void) => acknowledge())
      await remote.emitWithAck('flush')
    }
  }

  /** Cuts a server's member off from the others, and waits until the other members have a leader. */
  async isolate({ coord }: TestServer): Promise<void> {
    const others = this.ensemble.coords.filter((other) => other !== coord)
    this.ensemble.partition([coord], others)
    await this.ensemble.advance(30_000)
    assert.notEqual(coord.state, 'connected')
  }

  /** Stops a server's member without closing its connections, as a power failure does. */
  crash(server: TestServer): void {
    this.#crashed.add(server)
    this.ensemble.crash(server.coord, { silently: true })
  }

  async heal(): Promise<void> {
    this.ensemble.heal()
    await this.ensemble.advance(15_000)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { socket } of this.clients) socket.disconnect()
    this.ensemble.heal()
    // The adapter of a crashed member never finishes closing, because its clock has stopped.
    for (const { io: server } of this.#crashed) {
      server.engine.close()
      server.httpServer.close()
    }
    const running = this.servers.filter((server) => !this.#crashed.has(server))
    await this.settle(Promise.all(running.map((server) => server.io.close())))
    await this.ensemble[Symbol.asyncDispose]()
    this.warnings[Symbol.dispose]()
  }

  async #untilConnected(client: TestClient, server: TestServer, nsp: string): Promise<void> {
    await this.until(() => client.socket.connected)
    client.remote = server.io.of(nsp).sockets.get(client.socket.id as string) as Socket
  }
}

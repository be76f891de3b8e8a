/**
 * The Socket.IO adapter of one namespace. It applies every operation to the local sockets at once, and sends the
 * operation to the other servers.
 *
 * It does not extend Socket.IO's `ClusterAdapter`, which delivers a broadcast locally only after publishing it, so
 * local clients would wait whenever the ensemble has no quorum.
 */
import { randomUUID } from 'node:crypto'
import type { Namespace, Socket } from 'socket.io'
import { Adapter, type BroadcastOptions, type Room, type Session, type SocketId } from 'socket.io-adapter'
import { warnOf } from '../../lib/api/events/emit.ts'
import { yieldIfNeeded } from '../../lib/api/events/slices.ts'
import { pushAll } from '../../lib/base/arrays.ts'
import { queueMicrotask } from '../../lib/system/ambient.ts'
import { callListener } from '../../lib/system/call-listener.ts'
import type { Cluster, NamespaceHandler, Responder } from './cluster.ts'
import { formatOffset, type Offset, parseOffset } from './history.ts'
import type { Message, SavedSession, Selection } from './messages.ts'
import { coalesceWrites, wasWritable } from './write-coalescing.ts'

/** The packet type of an event in the Socket.IO protocol. */
const eventType = 2

interface Packet {
  readonly type: number
  readonly data: unknown[]
  /** The acknowledgement id. */
  readonly id?: number
}

/** The `Socket` properties that connection state recovery needs, but that Socket.IO declares private or read-only. */
interface RecoveringSocket {
  pid: string
  recovered: boolean
  packet(packet: Packet): void
}

const optionsOf = ({ rooms, except, flags }: Selection & Pick<BroadcastOptions, 'flags'>): BroadcastOptions => ({
  rooms: new Set(rooms),
  except: new Set(except),
  flags: flags ?? {},
})

const isLocal = ({ flags }: BroadcastOptions): boolean => flags?.local === true

function describeSocket({ id, handshake, rooms, data }: Socket): object {
  // Middleware for express-session adds `sessionStore`, which has circular references.
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data }
}

export class NamespaceAdapter extends Adapter {
  readonly #cluster: Cluster
  readonly #namespace: Namespace
  readonly #handler: NamespaceHandler
  /**
   * The sockets that were connected while this server missed broadcasts. Their sessions are not saved, because recovery
   * could not replay the missed events.
   */
  readonly #unrecoverable = new WeakSet<Socket>()
  /**
   * The sockets whose sessions have been restored but whose handshakes have not finished, for example because a
   * middleware is still running. `offset` is where their replay continues. `rooms` are the rooms that a socket belongs
   * to only because its saved session listed them, and that it leaves if recovery fails.
   */
  readonly #restoring = new Map<SocketId, { readonly offset: Offset; readonly rooms: Set<Room> }>()
  /**
   * The position in the broadcast history at which each socket joined each of its rooms. Connection state recovery
   * replays only the events that a room received after the socket joined.
   */
  readonly #joinOffsets = new Map<SocketId, Map<Room, Offset>>()
  /**
   * The number of servers that respond to the latest `broadcastWithAck`. Socket.IO reads the number by calling
   * `serverCount` immediately after the broadcast.
   */
  #ackServerCount: Promise<number> | undefined

  constructor(namespace: Namespace, cluster: Cluster) {
    super(namespace)
    this.#cluster = cluster
    this.#namespace = namespace
    this.#handler = {
      namespace,
      onMessage: (message, respond) => this.#onMessage(message, respond),
      onGap: () => this.#onGap(),
    }
    cluster.add(namespace.name, this.#handler)
    // The `newListener` event is unusable here, because a namespace's `emit` broadcasts.
    const on = namespace.on.bind(namespace)
    namespace.on = (event, listener) => {
      cluster.serve()
      return on(event, listener)
    }
  }

  override init(): Promise<void> {
    return this.#cluster.ready
  }

  override close(): Promise<void> {
    return this.#cluster.remove(this.#namespace.name, this.#handler)
  }

  override serverCount(): Promise<number> {
    const count = this.#ackServerCount ?? Promise.resolve(this.#cluster.serverCount)
    this.#ackServerCount = undefined
    return count
  }

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    const flags = options.flags ?? {}
    // With connection state recovery enabled, Socket.IO also routes `socket.emit` through this method. A packet with an
    // acknowledgement id must stay local, because the id is valid only on this server.
    const staysLocal = isLocal(options) || packet.id !== undefined || (flags.volatile && !this.#cluster.isConnected)
    if (!staysLocal) this.#cluster.send({ type: 'broadcast', data: packet.data, flags, ...this.#select(options) })
    this.#deliver(packet, options)
  }

  override broadcastWithAck(
    packet: Packet,
    options: BroadcastOptions,
    onClientCount: (count: number) => void,
    onAck: (value: unknown) => void,
  ): void {
    const serverCount = isLocal(options) ? Promise.resolve(1) : this.#requestAcks(packet, options, onClientCount, onAck)
    super.broadcastWithAck(packet, options, onClientCount, onAck)
    // Socket.IO calls `serverCount()` next to learn how many server responses to wait for. Provide a promise for the
    // number of servers that actually respond, so that Socket.IO does not wait for a crashed server.
    this.#ackServerCount = serverCount
    queueMicrotask(() => {
      this.#ackServerCount = undefined
    })
  }

  override addSockets(options: BroadcastOptions, targetRooms: Room[]): void {
    if (!isLocal(options)) this.#cluster.send({ type: 'join', targetRooms, ...this.#select(options) })
    super.addSockets(options, targetRooms)
  }

  override delSockets(options: BroadcastOptions, targetRooms: Room[]): void {
    if (!isLocal(options)) this.#cluster.send({ type: 'leave', targetRooms, ...this.#select(options) })
    super.delSockets(options, targetRooms)
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    if (!isLocal(options)) this.#cluster.send({ type: 'disconnect', close, ...this.#select(options) })
    super.disconnectSockets(options, close)
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const local = super.fetchSockets(options)
    if (isLocal(options)) return local
    const remote: unknown[][] = []
    await this.#cluster.request(
      { type: 'fetchSockets', ...this.#select(options) },
      { name: 'fetchSockets', timeoutMs: options.flags?.timeout, onResponse: (sockets) => remote.push(sockets) },
    )
    return [await local, ...remote].flat()
  }

  override serverSideEmit(data: unknown[]): void {
    const nsp = this.#namespace.name
    const last = data.at(-1)
    if (typeof last !== 'function') {
      this.#cluster.send({ type: 'serverSideEmit', nsp, data })
      return
    }
    const listener = last as (error: unknown, responses: unknown[]) => void
    const responses: unknown[] = []
    const completed = this.#cluster.request(
      { type: 'serverSideEmitWithAck', nsp, data: data.slice(0, -1) },
      { name: 'serverSideEmit', onResponse: (values) => pushAll(responses, values) },
    )
    completed.then(
      () => callListener(listener, null, responses),
      (error: unknown) => callListener(listener, error, responses),
    )
  }

  override persistSession(session: Omit<SavedSession, 'joinOffsets'>): void {
    const socket = this.#namespace.sockets.get(session.sid)
    if (socket !== undefined && this.#unrecoverable.has(socket)) return
    const { history } = this.#cluster
    if (history === undefined) return
    const offsets = this.#joinOffsets.get(session.sid)
    const joinOffsets = session.rooms.map((room) => formatOffset(offsets?.get(room) ?? history.offset))
    // Socket.IO calls the `disconnect` listeners next, and they may still change `socket.data`.
    queueMicrotask(() => {
      try {
        this.#cluster.send({ type: 'session', nsp: this.#namespace.name, session: { ...session, joinOffsets } })
      } catch (error) {
        warnOf(
          'COORD_WARN_SOCKET_IO',
          'A Socket.IO session cannot be recovered, because its socket.data cannot be encoded',
          error,
        )
      }
    })
  }

  override restoreSession(pid: string, offset: string): Promise<Session> {
    // Socket.IO treats null as "not recovered", although its types omit that value.
    return this.#restore(pid, offset) as Promise<Session>
  }

  override addAll(id: SocketId, rooms: Set<Room>): void {
    this.#cluster.serve()
    this.#recordJoins(id, rooms)
    void super.addAll(id, rooms)
    // Enable write coalescing here rather than in the constructor, because Socket.IO may create the adapter before its
    // Engine.IO server exists.
    coalesceWrites(this.#namespace.server)
    // Complete any pending connection state recovery. Socket.IO calls `addAll` just before it sends the handshake to a
    // new socket, so this is the last chance to tell the client that recovery failed.
    this.#finishRestoring(id)
  }

  override del(id: SocketId, room: Room): void {
    this.#joinOffsets.get(id)?.delete(room)
    void super.del(id, room)
  }

  override delAll(id: SocketId): void {
    this.#restoring.delete(id)
    super.delAll(id)
    this.#joinOffsets.delete(id)
  }

  #recordJoins(id: SocketId, rooms: ReadonlySet<Room>): void {
    const { history } = this.#cluster
    if (history === undefined) return
    const offsets = this.#joinOffsets.get(id) ?? new Map<Room, Offset>()
    this.#joinOffsets.set(id, offsets)
    for (const room of rooms) {
      if (!offsets.has(room)) offsets.set(room, history.offset)
      // Connection state recovery adds a socket to each saved room only once. If the socket is already in the room, the
      // application must have joined it too, for example in a middleware. Stop treating the room as restored, so that
      // the socket stays in the room even if recovery fails.
      if (this.sids.get(id)?.has(room)) this.#restoring.get(id)?.rooms.delete(room)
    }
  }

  #select({ rooms, except }: BroadcastOptions): Selection {
    return { nsp: this.#namespace.name, rooms: [...rooms], except: [...(except ?? [])] }
  }

  /**
   * Sends an event to the local sockets. If the event can be replayed by connection state recovery, the current
   * recovery offset is appended to its arguments.
   */
  #deliver(packet: Packet, options: BroadcastOptions): void {
    const { history } = this.#cluster
    if (history === undefined || packet.id !== undefined || options.flags?.volatile) super.broadcast(packet, options)
    // Copy the packet, because a parent namespace passes the same packet to all of its children.
    else super.broadcast({ ...packet, data: [...packet.data, formatOffset(history.offset)] }, options)
  }

  /** Sends another server's volatile event to the local sockets that were ready when its batch arrived. */
  #deliverVolatile(packet: Packet, options: BroadcastOptions): void {
    const except = new Set(options.except)
    for (const room of options.rooms.size === 0 ? [undefined] : options.rooms)
      for (const id of (room === undefined ? this.sids.keys() : this.rooms.get(room)) ?? []) {
        const socket = this.#namespace.sockets.get(id)
        if (socket !== undefined && !wasWritable(socket.conn)) except.add(id)
      }
    super.broadcast(packet, { ...options, except, flags: { ...options.flags, volatile: false } })
  }

  /**
   * Forwards a broadcast that expects client acknowledgements to the other servers. Resolves with the number of servers
   * that responded, including this server, or with NaN if the request fails.
   */
  #requestAcks(
    { data }: Packet,
    options: BroadcastOptions,
    onClientCount: (count: number) => void,
    onAck: (value: unknown) => void,
  ): Promise<number> {
    const flags = options.flags ?? {}
    let servers = 1
    let outstandingAcks = 0
    const completed = this.#cluster.request(
      { type: 'broadcastWithAck', data, flags, ...this.#select(options) },
      {
        name: 'emit',
        timeoutMs: flags.timeout,
        onResponse: ([clients = 0]) => {
          servers += 1
          outstandingAcks += clients as number
          onClientCount(clients as number)
        },
        onAck: (value) => {
          outstandingAcks -= 1
          onAck(value)
        },
        expectsAcks: () => outstandingAcks > 0,
      },
    )
    return completed.then(
      () => servers,
      // On failure, resolve with NaN as the server count. No number of responses equals NaN, so Socket.IO waits until
      // its own timeout and then returns the acknowledgements received so far.
      () => Number.NaN,
    )
  }

  async #restore(pid: string, offsetText: string): Promise<Session | null> {
    const offset = parseOffset(offsetText)
    const { history } = this.#cluster
    if (offset === undefined || history === undefined) return null
    const nsp = this.#namespace.name
    const session = await this.#cluster.claimSession(nsp, pid)
    if (session === undefined) return null
    // All claims of a batch resolve together, and a deploy moves all clients of a server at once.
    await yieldIfNeeded(this.#cluster.settings.context.clock)
    const rooms = new Map(
      session.rooms.map((room, index) => [room, parseOffset(session.joinOffsets[index] ?? '') ?? offset]),
    )
    const missedPackets = history.eventsAfter(offset, nsp, session.sid, rooms)
    if (missedPackets === undefined) return null
    this.#joinOffsets.set(session.sid, rooms)
    this.#restoring.set(session.sid, { offset: history.offset, rooms: new Set(session.rooms) })
    return { sid: session.sid, pid: session.pid, rooms: session.rooms, data: session.data, missedPackets }
  }

  /**
   * Completes connection state recovery by replaying the events that were broadcast after the socket's session was
   * loaded. If those events cannot be replayed, marks the socket as not recovered.
   */
  #finishRestoring(id: SocketId): void {
    const restoring = this.#restoring.get(id)
    const recovering = this.#namespace.sockets.get(id) as RecoveringSocket | undefined
    if (restoring === undefined || recovering === undefined) return
    this.#restoring.delete(id)
    const rooms = this.#joinOffsets.get(id) ?? new Map<Room, Offset>()
    const events = this.#cluster.history?.eventsAfter(restoring.offset, this.#namespace.name, id, rooms)
    for (const data of events ?? []) recovering.packet({ type: eventType, data })
    if (events !== undefined) return
    // The socket may have missed a `socketsLeave`, so its saved rooms are no longer valid.
    for (const room of restoring.rooms) this.del(id, room)
    // Assign a new private session id to signal that recovery failed. The client would assume success if the handshake
    // contained its previous id.
    recovering.pid = randomUUID()
    recovering.recovered = false
  }

  /**
   * Handles missed broadcasts. If connection state recovery is enabled, disconnects all clients without saving their
   * sessions. They reconnect with `recovered` set to false, which signals that they must reload their state.
   */
  #onGap(): void {
    if (this.#cluster.history === undefined) return
    const sockets = [...this.#namespace.sockets.values()]
    for (const socket of sockets) this.#unrecoverable.add(socket)
    // Close the connections in a microtask, so that every namespace can first mark its sockets as unrecoverable.
    // Namespaces share connections, and closing a connection saves the session of each unmarked socket that uses it.
    for (const { conn } of sockets) queueMicrotask(() => conn.close())
  }

  #onMessage(message: Message, respond: Responder): void {
    switch (message.type) {
      case 'broadcast':
        if (message.flags?.volatile) this.#deliverVolatile({ type: eventType, data: message.data }, optionsOf(message))
        else this.#deliver({ type: eventType, data: message.data }, optionsOf(message))
        break
      case 'broadcastWithAck':
        super.broadcastWithAck(
          { type: eventType, data: message.data },
          optionsOf(message),
          (clients) => respond('response', [clients]),
          (value: unknown) => respond('ack', [value]),
        )
        break
      case 'join':
        super.addSockets(optionsOf(message), message.targetRooms)
        break
      case 'leave':
        super.delSockets(optionsOf(message), message.targetRooms)
        break
      case 'disconnect':
        super.disconnectSockets(optionsOf(message), message.close)
        break
      case 'fetchSockets':
        void super.fetchSockets(optionsOf(message)).then((sockets) => respond('response', sockets.map(describeSocket)))
        break
      case 'serverSideEmit':
        this.#namespace._onServerSideEmit(message.data as [string])
        break
      case 'serverSideEmitWithAck': {
        let hasResponded = false
        const callback = (value: unknown): void => {
          if (!hasResponded) respond('response', [value])
          hasResponded = true
        }
        this.#namespace._onServerSideEmit([...(message.data as [string]), callback])
        break
      }
      default:
    }
  }
}

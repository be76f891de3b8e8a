/**
 * Limits the number and lifetime of connections that have not completed a handshake, on a port or a local socket.
 * Connections count from the moment they are accepted, so that idle unauthenticated peers cannot exhaust the process's
 * file descriptors.
 */
import type { Socket } from 'node:net'
import { clearTimeout, setTimeout } from './ambient.ts'

interface PendingConnectionLimits {
  /** The maximum number of pending connections. At the limit, the oldest connection is closed. */
  readonly max: number
  /** The maximum number of pending connections per remote address. Defaults to `max`. */
  readonly perAddressMax?: number | undefined
  /** A connection that is still pending after this time is closed. */
  readonly timeoutMs: number
}

interface Listening {
  on(event: 'connection', listener: (socket: Socket) => void): unknown
}

export class PendingConnections {
  readonly #limits: PendingConnectionLimits
  /** Pending sockets, oldest first. A TLS socket has the same key as its underlying TCP socket. */
  readonly #sockets = new Map<string | Socket, Socket>()

  /**
   * Tracks every connection to `server`. If the application owns the server, pass undefined and call `add` for each
   * connection that is meant for this library.
   */
  constructor(server: Listening | undefined, limits: PendingConnectionLimits) {
    this.#limits = limits
    server?.on('connection', (socket) => this.add(socket))
  }

  get size(): number {
    return this.#sockets.size
  }

  /**
   * Stops tracking a connection that has completed its handshake. The limits on pending connections no longer apply to
   * it.
   */
  admit(socket: Socket): void {
    this.#sockets.delete(socketKeyOf(socket))
  }

  /** Starts tracking a connection. Does nothing if it is already tracked. */
  add(socket: Socket): void {
    const key = socketKeyOf(socket)
    if (this.#sockets.has(key)) return
    const { max, perAddressMax = max, timeoutMs } = this.#limits
    const isSame = ({ remoteAddress }: Socket): boolean => remoteAddress === socket.remoteAddress
    const ofAddress = perAddressMax < max ? [...this.#sockets.values()].filter(isSame) : []
    if (ofAddress.length >= perAddressMax) ofAddress[0]?.destroy()
    else if (this.#sockets.size >= max) this.#sockets.values().next().value?.destroy()
    this.#sockets.set(key, socket)
    const end = (): void => {
      if (this.#sockets.get(key) === socket) socket.destroy()
    }
    const timer = setTimeout(end, timeoutMs)
    timer.unref()
    socket.once('close', () => {
      clearTimeout(timer)
      if (this.#sockets.get(key) === socket) this.#sockets.delete(key)
    })
  }
}

/** TCP sockets are keyed by remote address and port. Local sockets have neither, so they are keyed by identity. */
const socketKeyOf = (socket: Socket): string | Socket =>
  socket.remotePort === undefined ? socket : `${socket.remoteAddress} ${socket.remotePort}`

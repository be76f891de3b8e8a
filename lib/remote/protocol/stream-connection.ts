/** A `Connection` over a byte stream such as a Unix socket. Each frame has a four-byte length prefix. */
import type { Socket } from 'node:net'
import { setUint32 } from '../../base/bytes.ts'
import type { Connection, ConnectionHandlers } from '../../ports/transport.ts'
import { nextTick } from '../../system/ambient.ts'
import { FrameReader } from './frame-reader.ts'

const headBytes = 4
/** Up to this size, copying a frame behind its prefix is cheaper than a vectored write. */
const copiedBytesMax = 2048

export interface StreamLimits {
  /**
   * The maximum size of an incoming frame. A larger length prefix closes the connection before the body is received.
   */
  readonly frameBytesMax: number
  /** The maximum size of the write buffer. The connection is closed if the peer falls further behind. */
  readonly bufferedBytesMax: number
}

export class StreamConnection implements Connection {
  readonly remoteAddress: string
  readonly #socket: Socket
  readonly #limits: StreamLimits
  readonly #frames: FrameReader
  #reason: string | undefined

  /** Takes ownership of `socket`, which must already be connected. */
  constructor(socket: Socket, limits: StreamLimits) {
    this.#socket = socket
    this.#limits = limits
    this.#frames = new FrameReader(limits.frameBytesMax)
    this.remoteAddress = socket.remoteAddress ?? 'this host'
    socket.pause()
    socket.on('error', (error) => {
      this.#reason ??= error.message
    })
  }

  get bufferedBytes(): number {
    return this.#socket.writableLength
  }

  open(handlers: ConnectionHandlers): void {
    const closed = (): void => handlers.closed(this.#reason ?? 'closed by the other side')
    if (this.#socket.destroyed) {
      nextTick(closed)
      return
    }
    this.#socket.on('close', closed)
    this.#socket.on('data', (chunk: Buffer) => {
      this.#frames.push(chunk)
      for (let frame = this.#next(); frame !== undefined; frame = this.#next()) handlers.frame(frame)
    })
    this.#socket.resume()
  }

  send(frame: Uint8Array, written?: () => void): void {
    if (this.#reason !== undefined || !this.#socket.writable) return
    const isCopied = frame.length <= copiedBytesMax && this.bufferedBytes === 0
    const head = Buffer.allocUnsafe(headBytes + (isCopied ? frame.length : 0))
    setUint32(head, 0, frame.length)
    if (isCopied) {
      head.set(frame, headBytes)
      this.#socket.write(head, written)
    } else {
      this.#socket.cork()
      this.#socket.write(head)
      this.#socket.write(frame, written)
      this.#socket.uncork()
    }
    if (this.bufferedBytes > this.#limits.bufferedBytesMax)
      this.#drop('the peer is not reading: the write buffer is full')
  }

  pause(): void {
    this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  close(reason = 'closed'): void {
    if (this.#reason !== undefined) return
    this.#reason = reason
    // Flush the queued frames, then destroy the socket without waiting for the peer to close its side.
    this.#socket.end(() => this.#socket.destroy())
  }

  #next(): Uint8Array | undefined {
    try {
      return this.#reason === undefined ? this.#frames.next() : undefined
    } catch (error) {
      this.#drop((error as Error).message)
      return undefined
    }
  }

  #drop(reason: string): void {
    this.#reason ??= reason
    this.#socket.destroy()
  }
}

/**
 * An in-memory connection with two ends. Each end has a FIFO inbox for incoming frames and the final close
 * notification. Every arrival schedules a callback that delivers the oldest item in the inbox, so order is preserved
 * even if the scheduler reorders callbacks.
 *
 * Closing works like a socket: the peer receives the frames already sent and then the close, while frames in flight to
 * the closing end are dropped.
 */
import { assert } from '../../lib/base/errors.ts'
import type { Connection, ConnectionHandlers } from '../../lib/ports/index.ts'

/**
 * Runs a callback in a later turn of the event loop. Callbacks may run in any order, because each connection orders its
 * own frames.
 */
export type Schedule = (callback: () => void) => void

interface EndOptions {
  readonly remoteAddress: string
  /** The maximum size of a frame that this end accepts. */
  readonly frameBytesMax: number
}

type Arrival = { readonly frame: Uint8Array } | { readonly closed: string }

export function connectionPair(
  schedule: Schedule,
  [near, far]: readonly [EndOptions, EndOptions],
): [MemoryConnection, MemoryConnection] {
  const ends: [MemoryConnection, MemoryConnection] = [
    new MemoryConnection(schedule, near),
    new MemoryConnection(schedule, far),
  ]
  ends[0].peer = ends[1]
  ends[1].peer = ends[0]
  return ends
}

export class MemoryConnection implements Connection {
  readonly remoteAddress: string
  peer!: MemoryConnection
  onEnded: () => void = () => {}
  readonly #schedule: Schedule
  readonly #frameBytesMax: number
  readonly #inbox: Arrival[] = []
  #handlers: ConnectionHandlers | undefined
  /** True once this end has been closed locally. It then sends nothing and receives only the close notification. */
  #isClosing = false
  #hasEnded = false
  #bufferedBytes = 0

  constructor(schedule: Schedule, options: EndOptions) {
    this.#schedule = schedule
    this.remoteAddress = options.remoteAddress
    this.#frameBytesMax = options.frameBytesMax
  }

  get bufferedBytes(): number {
    return this.#bufferedBytes
  }

  open(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'a connection can be opened only once')
    this.#handlers = handlers
    for (let kept = this.#inbox.length; kept > 0; kept -= 1) this.#schedule(() => this.#deliver())
  }

  send(frame: Uint8Array): void {
    if (this.#isClosing || this.#hasEnded) return
    this.peer.#arrive({ frame: Uint8Array.from(frame) })
  }

  close(reason = 'closed'): void {
    if (this.#isClosing || this.#hasEnded) return
    this.#isClosing = true
    this.#dropFrames()
    this.#arrive({ closed: reason })
    this.peer.#arrive({ closed: `closed by the other side: ${reason}` })
  }

  #arrive(arrival: Arrival): void {
    if (this.#hasEnded || (this.#isClosing && 'frame' in arrival)) return
    this.#inbox.push(arrival)
    if ('frame' in arrival) this.peer.#bufferedBytes += arrival.frame.byteLength
    if (this.#handlers !== undefined) this.#schedule(() => this.#deliver())
  }

  #deliver(): void {
    const arrival = this.#inbox.shift()
    if (arrival === undefined || this.#hasEnded) return
    if ('closed' in arrival) this.#end(arrival.closed)
    else this.#take(arrival.frame)
  }

  #take(frame: Uint8Array): void {
    this.peer.#bufferedBytes -= frame.byteLength
    if (frame.byteLength > this.#frameBytesMax) this.close(`a ${frame.byteLength}-byte frame exceeds the size limit`)
    else this.#handlers?.frame(frame)
  }

  #end(reason: string): void {
    this.#hasEnded = true
    this.#dropFrames()
    this.onEnded()
    this.#handlers?.closed(reason)
  }

  #dropFrames(): void {
    for (const arrival of this.#inbox) {
      if ('frame' in arrival) this.peer.#bufferedBytes -= arrival.frame.byteLength
    }
    this.#inbox.length = 0
  }
}

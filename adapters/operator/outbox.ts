/**
 * Sends the dashboard's responses with backpressure, so that memory stays bounded with many or slow clients. A response
 * is built only when the memory budget allows it. It is then written in chunks, yielding to the event loop between them
 * (lib/api/events/slices.ts).
 */
import type { ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { yieldIfNeeded } from '../../lib/api/events/slices.ts'
import type { Clock } from '../../lib/operator/index.ts'
import { type Answer, responseHeaders } from './respond.ts'

const pieceBytes = 64 * 1024
/** The memory budget for unsent responses. New responses wait while the budget is exhausted. */
const unsentBytesMax = 64 * 1024 * 1024
/**
 * The number of bytes reserved from the memory budget for a response that is still being built, and whose size is
 * therefore unknown. This limits how many responses are built concurrently.
 */
const unmadeBytes = unsentBytesMax / 8
/**
 * A client that reads nothing for this long is disconnected, because its unsent response holds memory that other
 * responses may be waiting for.
 */
const unreadMsMax = 10_000

type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array>

export class Outbox {
  readonly #clock: Clock
  #unsentBytes = 0
  /** The responses that are waiting for memory, in FIFO order. */
  readonly #waiting: (() => void)[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Builds and sends a response. Resolves once it has been written to the connection, and rejects if `make` fails or
   * the connection closes during the write.
   */
  async send(response: ServerResponse, status: number, make: () => Answer | Promise<Answer>): Promise<void> {
    let bytesHeld = unmadeBytes
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve)
      this.#admit()
    })
    let timer: ReturnType<Clock['setTimer']> | undefined
    try {
      if (response.destroyed) return
      const { type, bytes, headers } = await make()
      this.#release(bytesHeld - bytes.length)
      bytesHeld = bytes.length
      // Always set the status explicitly, because Koa defaults it to 404.
      response.writeHead(status, {
        ...responseHeaders,
        ...headers,
        'Content-Type': type,
        'Content-Length': bytes.length,
      })
      const onTaken = (): void => {
        timer?.cancel()
        timer = this.#clock.setTimer(unreadMsMax, () => response.destroy())
      }
      await this.write(response, piecesOf(bytes, onTaken))
    } finally {
      timer?.cancel()
      this.#release(bytesHeld)
    }
  }

  /** Writes the body of a response, and ends it. */
  write(response: ServerResponse, pieces: Pieces): Promise<void> {
    const clock = this.#clock
    return pipeline(async function* () {
      for await (const piece of pieces) {
        await yieldIfNeeded(clock)
        yield piece
      }
    }, response)
  }

  #admit(): void {
    while (this.#unsentBytes < unsentBytesMax) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#unsentBytes += unmadeBytes
      next()
    }
  }

  #release(bytes: number): void {
    this.#unsentBytes -= bytes
    this.#admit()
  }
}

/** Splits `bytes` into chunks, and calls `onTaken` each time the consumer requests the next chunk. */
function* piecesOf(bytes: Uint8Array, onTaken: () => void): Generator<Uint8Array, void, undefined> {
  for (let start = 0; start < bytes.length; start += pieceBytes) {
    onTaken()
    yield bytes.subarray(start, start + pieceBytes)
  }
}

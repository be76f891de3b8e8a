/** The client side of `OperatorServer`. It sends operator requests to one member over an authenticated channel. */
import { CoordError } from '../base/errors.ts'
import { anyText, number, object, optional, where } from '../base/shapes.ts'
import type { Clock } from '../ports/clock.ts'
import type { Channel } from '../remote/protocol/channel.ts'
import { openValidated } from '../remote/protocol/validated-channel.ts'
import type { Failure, OperatorResponse, TimedOperatorCall } from './server.ts'

const failure = object<Failure>({ code: optional(anyText), message: anyText, path: optional(anyText) })
const response = where(
  object({ id: number }),
  (message) => !('error' in (message as object)) || failure.accepts((message as { error: unknown }).error),
)

export class OperatorClient {
  readonly #channel: Channel
  readonly #clock: Clock
  readonly #address: string
  /** The callbacks of the pending requests, by request id. */
  readonly #waiting = new Map<number, (answer: OperatorResponse | Error) => void>()
  #lastId = 0
  #closed: string | undefined

  /** `address` identifies the member in error messages. */
  constructor(channel: Channel, clock: Clock, address: string) {
    this.#channel = channel
    this.#clock = clock
    this.#address = address
    openValidated<OperatorResponse>(channel, response, {
      message: (message) => this.#waiting.get(message.id)?.(message),
      closed: (reason) => {
        this.#closed = reason
        for (const settle of this.#waiting.values()) settle(this.#lost(reason))
      },
    })
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  /**
   * Sends a request. Rejects with the member's error, or with `COORD_TIMEOUT` if no response arrives within
   * `timeoutMs`.
   */
  readonly request: TimedOperatorCall = (timeoutMs, method, ...args) => {
    if (this.#closed !== undefined) return Promise.reject(this.#lost(this.#closed))
    this.#lastId += 1
    const id = this.#lastId
    return new Promise((resolve, reject) => {
      const text = `${this.#address} did not answer within ${timeoutMs} ms`
      const timer = this.#clock.setTimer(timeoutMs, () => settle(new CoordError('COORD_TIMEOUT', text)))
      const settle = (end: OperatorResponse | Error): void => {
        timer.cancel()
        this.#waiting.delete(id)
        if (end instanceof Error) reject(end)
        else if ('error' in end) reject(errorOf(end.error))
        else resolve(end.answer as never)
      }
      this.#waiting.set(id, settle)
      this.#channel.send({ id, ask: method, args })
    })
  }

  close(): void {
    this.#channel.close('done')
  }

  #lost(reason: string): CoordError {
    return new CoordError('COORD_CONNECTION_LOSS', `the connection to ${this.#address} closed: ${reason}`)
  }
}

const errorOf = ({ code, message, path }: Failure): Error =>
  code === undefined ? new TypeError(message) : new CoordError(code, message, { path })

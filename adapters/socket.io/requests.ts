/**
 * Tracks a server's requests until the other servers have responded.
 *
 * A request waits for every server that joined the server group before the request's log entry and is still a member.
 * A server subscribes to the topic before it joins, so each of these servers receives the request. A server that dies
 * leaves the group when its session ends, which completes the requests that were waiting for it.
 */

import { PromiseQueue } from '../../lib/api/waiting/promise-queue.ts'
import { CoordError } from '../../lib/base/errors.ts'
import type { Clock, Timer } from '../../lib/ports/clock.ts'
import type { GroupView } from '../../lib/recipes/groups/group.ts'
import { overloadedText, type Reply } from './messages.ts'

/**
 * The interval for rechecking whether pending requests are complete, while the cached list of Socket.IO servers may be
 * out of date.
 */
const staleRetryMs = 50

export interface RequestOptions {
  /** The name of the Socket.IO method, for error messages. */
  readonly name: string
  /** By default, the adapter's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
  readonly onResponse?: (values: unknown[]) => void
  /** Receives the acknowledgements of remote clients. */
  readonly onAck?: (value: unknown) => void
  /**
   * Returns whether client acknowledgements are still outstanding. If so, the request stays registered after all
   * servers have responded, until the acknowledgements arrive or it times out.
   */
  readonly expectsAcks?: () => boolean
}

interface PendingRequest {
  readonly options: RequestOptions
  /** If false, the request completes as soon as the topic delivers it back to this server. */
  readonly awaitsResponses: boolean
  readonly responders: Set<string>
  readonly timer: Timer
  readonly resolve: () => void
  readonly reject: (error: Error) => void
  /** The zxid of the request's log entry. Undefined until this server has received its own request. */
  zxid: bigint | undefined
  isComplete: boolean
}

export class Requests {
  readonly #clock: Clock
  readonly #serverId: string
  /** The pending requests by sequence number. */
  readonly #pending = new Map<number, PendingRequest>()
  #servers: GroupView<Buffer> | undefined
  #retry: Timer | undefined
  readonly #idleWaiters = new PromiseQueue()

  constructor(clock: Clock, serverId: string) {
    this.#clock = clock
    this.#serverId = serverId
  }

  get isIdle(): boolean {
    return this.#pending.size === 0
  }

  /** The number of servers in the server group, including this server. */
  get serverCount(): number {
    return 1 + (this.#servers?.members.filter(({ name }) => name !== this.#serverId).length ?? 0)
  }

  /** Resolves once no request is pending. */
  async untilIdle(): Promise<void> {
    if (!this.isIdle) await this.#idleWaiters.wait(undefined)
  }

  /**
   * Starts tracking the membership of the Socket.IO server group, which determines whose responses a request waits for.
   */
  follow(servers: GroupView<Buffer>): GroupView<Buffer> {
    this.#servers = servers
    for (const event of ['joined', 'left', 'updated'] as const) servers.on(event, () => this.#checkAll())
    this.#checkAll()
    return servers
  }

  /**
   * Resolves when the request with this sequence number completes. Rejects with `COORD_TIMEOUT` if it does not complete
   * within `timeoutMs`.
   */
  track(sequence: number, options: RequestOptions, timeoutMs: number, awaitsResponses: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(timeoutMs, () => {
        const missing = this.#missingFor(request)
        const received = responders.size - 1
        // When responses are missing, use the same error message as Socket.IO's official adapters, because applications
        // may match on that message.
        const text =
          missing === undefined
            ? `timeout reached: ${options.name} cannot complete because the ensemble is unavailable`
            : `timeout reached: only ${received} responses received out of ${received + missing}`
        this.#fail(sequence, new CoordError('COORD_TIMEOUT', text))
      })
      const responders = new Set([this.#serverId])
      const request = {
        options,
        awaitsResponses,
        responders,
        timer,
        resolve,
        reject,
        zxid: undefined,
        isComplete: false,
      }
      this.#pending.set(sequence, request)
    })
  }

  /** Records that this server has received its own message from the topic. */
  onCommitted(sequence: number, zxid: bigint): void {
    const request = this.#pending.get(sequence)
    if (request === undefined) return
    request.zxid = zxid
    this.#check(sequence, request)
  }

  onReply(sender: string, { type, request: sequence, values, error }: Reply): void {
    const request = this.#pending.get(sequence)
    if (request === undefined) return
    // Ignore a reply to a completed request if the sender had not responded before. Such a sender was not a member of
    // the server group when the request completed, so Socket.IO does not expect acknowledgements from its clients.
    if (request.isComplete && !request.responders.has(sender)) return
    if (error !== undefined) {
      const text = `another server cannot encode its reply to ${request.options.name}: ${error}`
      this.#fail(sequence, error === overloadedText ? new CoordError('COORD_THROTTLED', error) : new TypeError(text))
      return
    }
    if (type === 'ack') request.options.onAck?.(values[0])
    else {
      request.responders.add(sender)
      request.options.onResponse?.(values)
    }
    this.#check(sequence, request)
  }

  rejectAll(error: Error): void {
    this.#retry?.cancel()
    for (const sequence of this.#pending.keys()) this.#fail(sequence, error)
  }

  #fail(sequence: number, error: Error): void {
    this.#pending.get(sequence)?.reject(error)
    this.#remove(sequence)
  }

  #remove(sequence: number): void {
    this.#pending.get(sequence)?.timer.cancel()
    this.#pending.delete(sequence)
    if (this.isIdle) this.#idleWaiters.resolveAll()
  }

  /** Returns the number of servers that have yet to respond, or undefined if that number is unknown. */
  #missingFor({ zxid, responders, awaitsResponses }: PendingRequest): number | undefined {
    if (zxid === undefined) return undefined
    if (!awaitsResponses) return 0
    if (this.#servers === undefined || this.#servers.stale || this.#servers.isUpdating) return undefined
    return this.#servers.members.filter(({ name = '', joinedZxid }) => joinedZxid < zxid && !responders.has(name))
      .length
  }

  #check(sequence: number, request: PendingRequest): void {
    const missing = this.#missingFor(request)
    if (missing === 0) {
      request.isComplete = true
      request.resolve()
      if (request.options.expectsAcks?.() !== true) this.#remove(sequence)
    } else if (missing === undefined && request.zxid !== undefined) {
      this.#retry ??= this.#clock.setTimer(staleRetryMs, () => {
        this.#retry = undefined
        this.#checkAll()
      })
    }
  }

  #checkAll(): void {
    for (const [sequence, request] of this.#pending) this.#check(sequence, request)
  }
}

/**
 * Ensures that only one process at a time owns an endpoint (a port, socket or directory). A process claims an endpoint
 * by binding a local socket: an abstract socket on Linux, a named pipe on Windows, and a socket file on other systems.
 * The kernel releases the socket when the process exits, even after `kill -9`.
 *
 * If the endpoint is already claimed, the new process connects to the owner's socket and waits. The owner treats the
 * connection as a request to stop its member; a stalled owner handles the request when it resumes. There are two
 * exceptions. If other members keep the ensemble running, the owner only releases the endpoint. If the two processes
 * listen on the same port number at different addresses, they do not conflict and both keep running.
 *
 * An unexpected bind error does not prove that the previous process has exited, so the bind is retried. If a sandbox
 * forbids the socket and no previous process responds, the member logs a warning and starts without the claim.
 */

import { createHash, randomInt } from 'node:crypto'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { messageOf } from '../../base/errors.ts'
import { codeOf, isAbsent, isDenied } from '../../base/system-errors.ts'
import { setTimeout } from '../../system/ambient.ts'
import type { Endpoint } from '../../system/endpoint.ts'
import { hasUnreachableListener, localAddresses } from '../../system/local-socket.ts'
import { removeQuietly } from '../../system/own-file.ts'
import { isLinux, isWindows } from '../../system/platform.ts'
import { emitWarning } from '../../system/warnings.ts'
import type { EndpointClaim, EndpointClaimHandlers } from './holder-files.ts'
import { warnOfUnprotectedRestart } from './unprotected-restart.ts'

/**
 * The reply with which an endpoint's owner declines to hand the endpoint over to another process, because the owner is
 * still accepting clients on it. An owner that has stopped listening replies with its cluster id instead.
 */
const stays = 'stays'
const retryMs = 10
/**
 * The interval between attempts to claim a port in one special case: this process closed its server before it obtained
 * the claim, and another process now listens on the port. In milliseconds.
 */
const outrunRetryMs = 500
/**
 * The delay after an unexpected error. It is randomized, so that two processes that detect each other do not retry in
 * lockstep.
 */
const errorRetryMs = { min: 50, max: 150 }
/** The error codes for an address that is in use. Windows reports `EACCES` for a named pipe. */
const takenCodes: ReadonlySet<string | undefined> = new Set(['EADDRINUSE', ...(isWindows() ? ['EACCES'] : [])])

interface BindFailure {
  readonly path: string
  readonly error: Promise<unknown>
}

export class SocketEndpointClaim implements EndpointClaim {
  readonly #endpoint: Endpoint
  readonly #socketName: string
  readonly #handlers: EndpointClaimHandlers
  readonly #contenders = new Set<Socket>()
  readonly waiting: Promise<void> | undefined
  /** The listening sockets that hold the claim, one per local address. Empty unless this process owns the endpoint. */
  readonly #servers: Server[] = []
  #socketToOwner: Socket | undefined
  #isReleased = false
  #obstacle: string | undefined

  constructor(endpoint: Endpoint, handlers: EndpointClaimHandlers) {
    this.#endpoint = endpoint
    this.#socketName = socketNameOf(endpoint.name)
    this.#handlers = handlers
    const failure = this.#listen()
    this.waiting = failure && this.#wait(failure)
  }

  get obstacle(): string | undefined {
    return this.#obstacle
  }

  get isContended(): boolean {
    return this.#contenders.size > 0
  }

  release(): void {
    this.#isReleased = true
    this.#socketToOwner?.destroy()
    for (const server of this.#servers) server.close()
    for (const contender of this.#contenders) contender.destroy()
  }

  /**
   * Tries to claim the endpoint by binding all of its local sockets. If any bind fails, closes the other sockets and
   * returns the failure.
   */
  #listen(): BindFailure | undefined {
    const failure = this.#bindAll()
    if (failure !== undefined) for (const server of this.#servers.splice(0)) server.close()
    return failure
  }

  #bindAll(): BindFailure | undefined {
    for (const path of localAddresses(this.#socketName)) {
      const error = this.#bind(path)
      if (error !== undefined) return { path, error }
    }
    const isTaken = hasUnreachableListener(this.#socketName)
    if (isTaken === true)
      return {
        path: '',
        error: Promise.resolve(
          new Error('a process running on another JavaScript runtime holds the endpoint, and must exit first'),
        ),
      }
    if (isTaken === undefined)
      warnOfUnprotectedRestart(
        'cannot detect whether a previous process is still running on another JavaScript runtime',
        '/proc/self/net/unix is unreadable',
      )
    return undefined
  }

  /**
   * Binds one local socket. Returns undefined on success, or else a promise for the error, because Node reports most
   * `listen` errors asynchronously.
   */
  #bind(path: string): Promise<unknown> | undefined {
    const server = createServer((contender) => {
      contender
        .on('error', () => {})
        .resume()
        .unref()
      if (this.#endpoint.isOpen()) {
        contender.end(stays)
        return
      }
      this.#contenders.add(contender)
      contender.once('close', () => this.#contenders.delete(contender))
      contender.write(this.#handlers.contended())
    })
    const failed = new Promise<unknown>((resolve) => {
      server.on('error', resolve)
    })
    try {
      // `exclusive` makes a node:cluster worker bind the socket itself instead of delegating to the primary.
      server.listen({ path, exclusive: true }).unref()
    } catch (error) {
      return Promise.resolve(error)
    }
    if (!server.listening) return failed
    this.#servers.push(server)
    return undefined
  }

  async #wait(first: BindFailure): Promise<void> {
    for (let failure: BindFailure | undefined = first; failure !== undefined; failure = this.#listen()) {
      const error = await failure.error
      const delayMs = this.#isReleased ? undefined : await this.#onBindError(failure.path, error)
      if (delayMs === undefined) return
      await new Promise((resolve) => setTimeout(resolve, delayMs))
      if (this.#isReleased) return
    }
  }

  /**
   * Handles a failed attempt to claim the endpoint. Resolves with the delay before the next attempt, or with undefined
   * if the member may start without owning the endpoint.
   */
  async #onBindError(path: string, error: unknown): Promise<number | undefined> {
    const isTaken = takenCodes.has(codeOf(error))
    if (!isTaken && !isDenied(error)) return this.#onUnexpected(error)
    this.#obstacle = undefined
    const answer = await this.#contactOwner(path).catch((cause: unknown) => ({ cause }))
    if (answer === stays) return this.#endpoint.isOpen() ? undefined : outrunRetryMs
    if (answer === 'ended') return retryMs
    const isRefused = codeOf(answer.cause) === 'ECONNREFUSED'
    if (isTaken) {
      if (isRefused && !isLinux()) removeQuietly(path)
      return retryMs
    }
    if (!isRefused && !isAbsent(answer.cause) && !isDenied(answer.cause)) return this.#onUnexpected(answer.cause)
    warnOfUnprotectedRestart(`cannot bind the local socket that guards ${this.#endpoint.name}`, printable(error))
    return undefined
  }

  #onUnexpected(error: unknown): number {
    const obstacle = printable(error)
    if (obstacle !== this.#obstacle)
      emitWarning(
        'COORD_WARN_RESTART_GRACE',
        `cannot claim ${this.#endpoint.name} (${obstacle}); this member grants no locks until a retry succeeds`,
      )
    this.#obstacle = obstacle
    return randomInt(errorRetryMs.min, errorRetryMs.max)
  }

  /**
   * Connects to the endpoint's owner. Resolves when the owner replies `stays` or closes the connection, and rejects if
   * the connection fails.
   */
  #contactOwner(path: string): Promise<typeof stays | 'ended'> {
    return new Promise((resolve, reject) => {
      const socket = connect(path)
      this.#socketToOwner = socket.unref()
      socket.once('data', (answer) => {
        if (answer.toString() === stays) resolve(stays)
        else this.#handlers.held(answer.toString())
      })
      socket.on('error', reject)
      socket.once('close', () => resolve('ended'))
    })
  }
}

/**
 * Formats a socket error for display. Uses the error code if there is one, because the error message includes an
 * internal socket address with padding characters.
 */
const printable = (error: unknown): string => codeOf(error) ?? messageOf(error)

function socketNameOf(endpoint: string): string {
  return `place-${createHash('sha256').update(`${process.getuid?.()} ${endpoint}`).digest('hex').slice(0, 32)}`
}

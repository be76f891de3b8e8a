/** Connects to the host process of a shared member, or makes this process the host if there is none. */

import type { Socket } from 'node:net'
import { closeMsDefault } from '../../api/closing/shutdown.ts'
import { nextBackoffMs } from '../../base/backoff.ts'
import { CoordError } from '../../base/errors.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import { sleep } from '../../system/sleep.ts'
import type { MemberRunner } from '../member-proxy/member-proxy.ts'
import { chooseHost } from './choice.ts'
import { asUnusable, isMissing, SharedDirectory, silentHost } from './directory.ts'
import { HostSocket } from './host-socket.ts'
import { HostedMember, type HostedMemberOptions } from './hosted-member.ts'
import { channelToHost } from './socket-channel.ts'

interface HostFinderOptions extends HostedMemberOptions {
  readonly directory: string
  /** The highest feature level that this process's `compatibleWith` allows. */
  readonly levelMax: number
  /** Called after this process's sessions have ended and the process no longer hosts the shared member. */
  readonly closed: () => void
  /** Called when this process fails to start hosting the member, or stops hosting because of an error. */
  readonly failed: (error: unknown) => void
}

/** The backoff between attempts to find the process that hosts the shared member. */
const pollBackoffMs = { first: 5, max: 250 }
/**
 * How long a process waits after it stops hosting the shared member before it may host the member again, so that other
 * processes can take over first.
 */
const failureBackoffMs = 500
/**
 * How long a process that is shutting down waits before it takes over from a dead host. The delay gives priority to
 * processes that will keep running, which avoids a second failover.
 */
const leavingDelayMs = 1000

export class HostFinder implements MemberRunner {
  readonly name = 'the process that hosts the member'
  readonly isShared = true
  readonly #options: HostFinderOptions
  /**
   * Serializes the attempts to find or become the host process, so that this process never competes in the election
   * with two sockets at once.
   */
  #lastPoll: Promise<unknown> = Promise.resolve()
  #hosted: HostedMember | undefined
  #hosting: Promise<void> = Promise.resolve()
  #mayHostFrom = Number.NEGATIVE_INFINITY
  #isLeaving = false
  /**
   * The time of the first of the consecutive failed attempts to find the process that hosts the shared member.
   * Undefined if the last attempt succeeded.
   */
  #hostlessFrom: number | undefined
  #isClosed = false
  /** The pid of the host process that this process last connected to, if known. */
  pid: number | undefined

  constructor(options: HostFinderOptions) {
    this.#options = options
  }

  /** Opens a channel to the process that hosts the shared member, retrying until there is such a process. */
  async dial(signal: AbortSignal): Promise<Channel> {
    for (let backoffMs = pollBackoffMs.first; ; backoffMs = nextBackoffMs(pollBackoffMs, backoffMs)) {
      signal.throwIfAborted()
      const poll = this.#lastPoll.then(() => this.#poll())
      this.#lastPoll = poll.catch(() => {})
      const connection = await poll
      if (connection !== undefined) return channelToHost(connection, this.#options.levelMax)
      await sleep(this.#options.clock, backoffMs)
    }
  }

  /**
   * Marks this process as shutting down, which lowers its priority in the election of a new host process. If this
   * process already hosts the member, it continues to do so until it closes.
   */
  leaving(): void {
    this.#isLeaving = true
    this.#hosted?.announceClosing()
  }

  describe(pid: number | undefined, isAnswering: boolean): string {
    if (pid === undefined) return "the shared member's host process has not responded yet"
    if (isAnswering) return `process ${pid} hosts the member`
    if (this.#hosted !== undefined) return "this process is opening the member's store"
    return silentHost(pid)
  }

  /**
   * Stops looking for a host process. If this process hosts the member, also stops the member, so that another process
   * takes over. Within `timeoutMs`, the member first answers the calls that it has accepted.
   */
  async close(timeoutMs: number = closeMsDefault): Promise<void> {
    this.#isClosed = true
    await this.#lastPoll
    this.#hosted?.stop(timeoutMs)
    await this.#hosting
    this.#options.closed()
  }

  async #poll(): Promise<Socket | undefined> {
    if (this.#isClosed) throw new CoordError('COORD_CLOSED')
    try {
      return await this.#pollDirectory(await SharedDirectory.open(this.#options.directory))
    } catch (cause) {
      const error = asUnusable(this.#options.directory, cause)
      this.#options.failed(error)
      throw error
    }
  }

  async #pollDirectory(directory: SharedDirectory): Promise<Socket | undefined> {
    const socket = new HostSocket(directory)
    let isHost = false
    try {
      const choice = await chooseHost(socket, this.#mayHost)
      isHost = choice.type === 'host'
      this.#hostlessFrom = choice.type === 'unsure' ? (this.#hostlessFrom ?? this.#options.clock.now()) : undefined
      if (choice.type === 'guest') this.pid = await directory.readPid()
      if (choice.type === 'host') this.#host(new HostedMember(directory, socket, choice.number, this.#options))
      return choice.type === 'guest' ? choice.connection.unref() : undefined
    } catch (error) {
      // Ignore the error if the directory was deleted, emptied or moved concurrently. The next poll opens the directory
      // again.
      if (!isMissing(error) && (await directory.isInPlace())) throw error
      return undefined
    } finally {
      if (!isHost) {
        await socket[Symbol.asyncDispose]()
        await directory[Symbol.asyncDispose]()
      }
    }
  }

  get #mayHost(): boolean {
    const now = this.#options.clock.now()
    if (this.#hosted !== undefined || now < this.#mayHostFrom) return false
    return !this.#isLeaving || now - (this.#hostlessFrom ?? now) >= leavingDelayMs
  }

  #host(hosted: HostedMember): void {
    this.#hosted = hosted
    this.#hosting = hosted
      .run()
      .catch((error: unknown) => {
        if (!this.#isClosed) this.#options.failed(asUnusable(this.#options.directory, error))
      })
      .finally(() => {
        this.#hosted = undefined
        this.#mayHostFrom = this.#options.clock.now() + failureBackoffMs
      })
  }
}

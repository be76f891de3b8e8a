/**
 * Runs the shared member in the host process. Safety depends on the shutdown order: the host first stops serving
 * sessions, then closes the store, and only then closes its socket, which allows another process to open the store.
 *
 * If the directory is deleted while in use, the other processes no longer find this host and elect a new host. The new
 * host cannot open a store at the same path until this process has closed the old store. This process therefore checks
 * periodically that its `host-<number>` entry still refers to its socket, and stops hosting if it does not.
 */

import type { Socket } from 'node:net'
import { join } from 'node:path'
import type { JoinOptions } from '../../api/options/join-options.ts'
import { CoordError, hasCode, messageOf } from '../../base/errors.ts'
import type { Coord } from '../../coord/coord.ts'
import { oldestCompatibleLevel } from '../../core/features.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Storage } from '../../ports/storage.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import type { MemberLocation } from '../../runtime/grace/holder-files.ts'
import type { Member } from '../../runtime/member.ts'
import type { MemberMetrics } from '../../runtime/metrics.ts'
import { follow } from '../../system/aborts.ts'
import { Deferred } from '../../system/deferred.ts'
import { type Endpoint, endpointsOfDirectory } from '../../system/endpoint.ts'
import { sleep } from '../../system/sleep.ts'
import type { WarningCode } from '../../system/warnings.ts'
import { memberViewOf, type NetworkOptions } from '../member-proxy/member-view.ts'
import { removeOldNames } from './choice.ts'
import { type SharedDirectory, storeName } from './directory.ts'
import { HostServer } from './host-server.ts'
import type { HostSocket } from './host-socket.ts'
import { channelToNonHost } from './socket-channel.ts'

/** A member that runs in this process, and its `Coord` instance. */
interface LocalMember {
  readonly coord: Coord<unknown>
  readonly member: Member
}

export interface HostedMemberOptions {
  readonly clock: Clock
  readonly pid: number
  readonly storeIn: (directory: string) => Storage
  /** Starts a member with the given store, endpoint and metrics. It may resolve before the member is serving. */
  readonly start: (
    storage: Storage,
    location: MemberLocation,
    metrics: MemberMetrics,
    signal: AbortSignal,
  ) => Promise<LocalMember>
  /** The counters and histograms that this process records locally. */
  readonly metrics: MemberMetrics
  /** Starts the application's servers for remote clients. */
  readonly serve: JoinOptions['serve']
  readonly network: NetworkOptions
  /** Returns the number of `Coord` instances in this process that have joined the member. */
  readonly localJoins: () => number
  /** Records why this process cannot host the member yet, for the reports of a waiting join. */
  readonly noteObstacle: (message: string) => void
  /** Emits a warning for the operator. */
  readonly warn: (message: string, code?: WarningCode) => void
}

/**
 * How often the host process broadcasts the member's status and checks that its entry in the shared directory still
 * exists.
 */
const pollIntervalMs = 1000
/**
 * How long a new host process waits for the other processes to reconnect after a failover. Until then, it assumes that
 * some of them run the oldest compatible release, which keeps the ensemble from raising its feature level too early.
 */
const reconnectWindowMs = 5000
/**
 * The delay between attempts to open a locked store. The store stays locked briefly if the directory was deleted and
 * the previous host is still shutting down.
 */
const lockedBackoffMs = 25
/**
 * The number of attempts to open a locked store before a warning is emitted. The process that previously hosted the
 * member has normally closed the store by then.
 */
const lockedAttempts = 100
/**
 * The number of times that the application's `serve` callback may fail before a warning is emitted. The first failures
 * are expected, because the process that previously hosted the member may still be releasing its ports.
 */
const serveAttempts = 5
/**
 * How long connections may drain at shutdown before they are destroyed. The limit is needed because a suspended process
 * would never read its last messages.
 */
const lingerMs = 200

export class HostedMember {
  readonly #options: HostedMemberOptions
  readonly #directory: SharedDirectory
  readonly #socket: HostSocket
  readonly #number: number
  readonly #stop = new AbortController()
  #timeoutMs: number | undefined
  #member: LocalMember['member'] | undefined
  readonly #channels = new Set<Channel>()
  /** The identity of the store directory at the time it was opened, used to detect that it has been replaced. */
  #store: Endpoint | undefined
  /** Unblocks the sessions that are waiting for the member to become ready. */
  readonly #served = new Deferred()

  constructor(directory: SharedDirectory, socket: HostSocket, number: number, options: HostedMemberOptions) {
    this.#directory = directory
    this.#socket = socket
    this.#number = number
    this.#options = options
  }

  /** Hosts the member. Resolves when this process is no longer the host, or rejects if an error ended the hosting. */
  async run(): Promise<void> {
    try {
      await this.#directory.notePid(this.#options.pid)
      await this.#runMember(await this.#start())
    } catch (error) {
      const isOver = this.#stop.signal.aborted && error instanceof Error && error.name === 'AbortError'
      // Suppress the error if this process's `host-<number>` entry is gone. The directory was then deleted, moved or
      // emptied, which is not a failure of this process.
      if (!isOver && (await this.#socket.isFound(this.#number))) throw error
    } finally {
      const linger = this.#options.clock.setTimer(lingerMs, () => this.#socket.cut())
      await this.#socket[Symbol.asyncDispose]()
      linger.cancel()
      await this.#directory[Symbol.asyncDispose]()
    }
  }

  /** The member stops with this process, so stop checks must no longer count it. */
  announceClosing(): void {
    this.#member?.leaving()
  }

  /** Stops hosting. `timeoutMs` is the time that is left for a graceful close. */
  stop(timeoutMs = 0): void {
    this.#timeoutMs ??= timeoutMs
    this.#stop.abort()
  }

  async #start(): Promise<LocalMember> {
    for (let attempt = 1; ; attempt++) {
      this.#stop.signal.throwIfAborted()
      try {
        return await this.#options.start(
          this.#options.storeIn(join(this.#directory.path, storeName)),
          endpointsOfDirectory(this.#directory.path),
          this.#options.metrics,
          this.#stop.signal,
        )
      } catch (error) {
        if (!hasCode(error, 'COORD_STORE_LOCKED')) throw error
        const message = `waiting to host the shared member: ${error.message}`
        if (attempt === lockedAttempts) this.#options.warn(message)
        else this.#options.noteObstacle(message)
      }
      await sleep(this.#options.clock, lockedBackoffMs, this.#stop.signal)
    }
  }

  async #runMember(local: LocalMember): Promise<void> {
    const { coord } = local
    this.#member = local.member
    const hostServer = this.#hostServerFor(local)
    const missing = this.#missingNetwork(local)
    if (missing !== undefined) {
      await coord.close()
      throw missing
    }
    coord.member.on('warning', this.#options.warn)
    for (const event of ['role', 'leader', 'members'] as const) coord.member.on(event, () => hostServer.broadcastView())
    // Accept connections before the member is ready, so that other processes can see why the member is waiting. In a
    // multi-member ensemble, the wait can be long.
    this.#socket.handle((connection) => this.#receive(connection, hostServer))
    try {
      this.#store = endpointsOfDirectory(join(this.#directory.path, storeName))[0]
      const watching = this.#watch(hostServer, local.member)
      const { reason, isWaitingForPredecessor } = local.member.gracePeriod
      if (reason !== undefined) {
        const cause = `the data directory ${this.#directory.path} was deleted or replaced while in use`
        if (isWaitingForPredecessor) this.#options.warn(`${cause}: ${reason}`)
        // The member may have lost data. Start the application's servers before the member is ready, so that remote
        // clients can reconnect and learn that their sessions are lost.
        if (this.#options.serve !== undefined) coord.holdTimeouts()
        await this.#serveFirst(coord)
        local.member.gracePeriod.onServers()
      }
      await coord.ready({ signal: this.#stop.signal })
      // If the member stops on its own, give up the host role so that another process can try to run the member.
      coord.on('state', (state) => {
        if (state === 'closed') this.stop()
      })
      // Accept sessions only if the shared directory was not replaced during startup. If it was replaced, this process
      // may have opened the store in the new directory, where another process may already have been elected to host the
      // member.
      if (await this.#isInPlace()) {
        coord.unref()
        await removeOldNames(this.#socket, this.#number)
        await this.#socket.removeLeftovers(this.#options.clock.wallNow())
        if (reason === undefined) await this.#serveFirst(coord)
        await Promise.race([local.member.gracePeriod.otherMachinesAwaited(), watching])
        if (!this.#stop.signal.aborted) this.#served.resolve()
        await watching
      }
    } finally {
      this.stop()
      this.#socket.handle(undefined)
      coord.ref()
      await coord.drainClients(this.#timeoutMs ?? 0)
      hostServer.close()
      for (const channel of this.#channels) channel.close('this process no longer hosts the member')
      await coord.close()
    }
  }

  /**
   * Starts the application's servers for remote clients, and waits up to one poll interval for the first attempt to
   * finish. The servers must start before any local process can acquire a lock. After a data loss, remote clients may
   * still hold locks that the member has no record of, and the member can detect those clients only through the
   * servers' ports (lib/runtime/grace/grace-period.ts).
   */
  async #serveFirst(coord: Coord<unknown>): Promise<void> {
    const tried = new AbortController()
    void this.#serveOthers(coord, () => tried.abort())
    const release = follow(this.#stop.signal, tried)
    await sleep(this.#options.clock, pollIntervalMs, tried.signal)
    release()
  }

  /** Starts the application's servers, retrying on failure. Calls `tried` after each attempt. */
  async #serveOthers(coord: Coord<unknown>, tried: () => void): Promise<void> {
    for (let attempt = 1; !this.#stop.signal.aborted; attempt++) {
      try {
        await this.#options.serve?.(coord)
        return
      } catch (error) {
        const reason = messageOf(error)
        if (attempt === serveAttempts)
          this.#options.warn(`the serve callback failed and will be retried every second: ${reason}`)
      } finally {
        tried()
      }
      // Close the servers that did start, because they would conflict with the next attempt.
      await Promise.all([...coord.hosting.servers].map((server) => server.close()))
      await sleep(this.#options.clock, pollIntervalMs, this.#stop.signal)
    }
  }

  /**
   * Returns an error if the member belongs to a multi-member ensemble but this process has no `listen` option. The
   * error makes this process give up the host role, so that another process can take over.
   */
  #missingNetwork({ member }: LocalMember): CoordError | undefined {
    const members = [...(member.peer?.zab.configurations.members() ?? [])]
    if (this.#options.network.listen !== undefined || members.length < 2) return undefined
    const names = members.map(({ name }) => name).join(', ')
    const remedy = 'give this process the same listen and peers options as the other processes that share the member'
    return new CoordError(
      'COORD_STORE_FOREIGN',
      `the shared member in ${this.#directory.path} belongs to a multi-member ensemble (${names}): ${remedy}`,
    )
  }

  /**
   * Broadcasts the member's status periodically. Resolves when this process stops hosting the member, or when its
   * socket entry or store has been deleted or replaced.
   */
  async #watch(hostServer: HostServer, member: Member): Promise<void> {
    const { clock } = this.#options
    const began = clock.now()
    while (!this.#stop.signal.aborted && (await this.#isInPlace())) {
      hostServer.broadcastView()
      member.sharedFeatureLevel =
        clock.now() - began < reconnectWindowMs ? oldestCompatibleLevel : hostServer.commonFeatureLevel
      await sleep(clock, pollIntervalMs, this.#stop.signal)
    }
    this.stop()
  }

  /** Whether the paths in the shared directory still refer to this process's socket and store. */
  async #isInPlace(): Promise<boolean> {
    return this.#store?.isOpen() === true && (await this.#socket.isFound(this.#number))
  }

  #hostServerFor({ coord, member }: LocalMember): HostServer {
    const { pid, network, localJoins } = this.#options
    return new HostServer({
      coord,
      localJoins,
      served: this.#served.promise,
      level: () => member.level,
      view: () => ({ ...memberViewOf(pid, member, coord.member.infos), network }),
      deadSessionsEnded: (signal) => member.deadSessionsEnded(signal),
    })
  }

  #receive(connection: Socket, hostServer: HostServer): void {
    const channel = channelToNonHost(connection)
    this.#channels.add(channel)
    connection.once('close', () => this.#channels.delete(channel))
    hostServer.receive(channel, () => this.#socket.admit(connection))
  }
}

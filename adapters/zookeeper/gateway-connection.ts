/**
 * Serves one ZooKeeper client connection through a session on the local member. Requests are translated into session
 * calls, in order. Replies and watch events are sent in the order in which the session delivers them. As in ZooKeeper,
 * a client therefore receives the watch event for a change before any reply that reflects the change.
 *
 * Closing the connection does not close the session. The session is no longer renewed, and it expires unless the client
 * reconnects to any member with the session's id and password.
 *
 * Malformed client input never causes an uncaught exception.
 */

import type { Socket } from 'node:net'
import { PacedQueue } from '../../lib/api/events/paced-queue.ts'
import { turnBudgetOf } from '../../lib/api/events/turn-budget.ts'
import { numbered } from '../../lib/api/session-calls.ts'
import { errorCodes } from '../../lib/base/errors.ts'
import type { Share } from '../../lib/base/shared-limit.ts'
import { zxidZero } from '../../lib/base/zxid.ts'
import { drainMaxMsOf } from '../../lib/ports/client-silence.ts'
import type { Timer } from '../../lib/ports/clock.ts'
import type { Hosting } from '../../lib/ports/hosting.ts'
import type { CallResult, Identity, SessionItem, SessionLink, WatchEvent } from '../../lib/ports/session-link.ts'
import { memoryOf } from '../../lib/remote/server/member-memory.ts'
import { remoteAddressOf } from '../http-shared/requests.ts'
import { configurationNode, type KnownServers } from './configuration-node.ts'
import { FrameReader, FrameWriter, frame } from './framing.ts'
import { JuteReader, type JuteWriter, MarshallingError } from './jute.ts'
import type { GatewayLimits } from './limits.ts'
import type { OperationName } from './operations.ts'
import { eventTypes, syncConnected, xids, zkErrors } from './protocol.ts'
import {
  type ConnectRequest,
  type ConnectResponse,
  connectRequest,
  connectResponse,
  replyHeader,
  requestHeader,
  watcherEvent,
} from './records.ts'
import type { Admission } from './required-auth.ts'
import { TrafficStatistics } from './traffic-statistics.ts'
import {
  isListedFailure,
  rejection,
  requestNames,
  type Translated,
  translate,
  ZooKeeperRequestError,
} from './translate.ts'

/** The gateway state and callbacks that a connection uses. */
export interface ConnectionContext {
  readonly hosting: Hosting
  readonly limits: GatewayLimits
  readonly superDigest: string | undefined
  /** The `x509` identities from the client's verified TLS certificate. */
  readonly certified: readonly Identity[]
  readonly mayCall: Admission
  readonly statistics: TrafficStatistics
  readonly servers: () => KnownServers
  /** Returns the response to a four-letter word, or `undefined` if the word is unknown. */
  answerWord(word: string): string | Promise<string> | undefined
  /**
   * Whether another connection to this gateway has opened or is opening the given session. `by` is the calling
   * connection, which is excluded from the check.
   */
  readonly isTakenHere: (session: bigint, by: GatewayConnection) => boolean
  ended(connection: GatewayConnection): void
}

/** A request that is awaiting its reply. */
interface Outstanding {
  readonly xid: number
  /** The operation's name, or undefined for an unknown opcode. */
  readonly name: OperationName | undefined
  readonly translated: Translated
  readonly since: number
  /** Whether to close the connection after replying. */
  readonly isLast: boolean
}

/**
 * The state of a connection. In `new`, fewer than four bytes have arrived. In `connecting`, the connect request is
 * being received. In `moved`, another connection has taken over the session.
 */
type Phase = 'new' | 'connecting' | 'opening' | 'open' | 'moved' | 'closing' | 'ended'

const ignore = (): void => {}

interface Receiver {
  take: (item: SessionItem) => void
}

/**
 * Creates a callback that forwards a session's replies and events to `receiver`. The callback is created outside the
 * connection class so that its closure does not capture the connection. A session that outlives its connection would
 * otherwise keep the connection from being garbage collected.
 */
const passedTo =
  (receiver: Receiver): ((item: SessionItem) => void) =>
  (item) =>
    receiver.take(item)

/** The operations that a client may use before it authenticates. */
const beforeLogin: ReadonlySet<OperationName | undefined> = new Set(['auth', 'ping', 'closeSession'])

const wordLength = 4
const closingAttemptsMax = 5
/**
 * The call id reserved for the no-op call that a connection sends first. The reply to that call indicates whether the
 * session was opened successfully.
 */
const openingCall = 0
const passwordLength = 16
/**
 * The interval, in milliseconds, for checking whether a connection must be closed. A connection normally reacts to its
 * session's state changes. It has to poll in the two phases in which it receives no state changes: while the session is
 * opening, and after another connection has taken over the session.
 */
const checkMs = 250
/**
 * A connection receives no watch events after another connection has taken over its session. If its client has set
 * watches, the old connection is therefore closed after this many milliseconds.
 */
const unwatchedMsMax = 2000

/**
 * Packets larger than this many bytes count as expensive when the gateway decides whether to yield to the event loop.
 */
const longPacket = 16 * 1024
/** The maximum size of the response to a `multiRead`. */
const answerBytesMax = 64 * 1024 * 1024

export class GatewayConnection {
  readonly remoteAddress: string
  readonly statistics: TrafficStatistics = new TrafficStatistics()
  lastXid = 0
  lastZxid: bigint = 0n
  readonly #socket: Socket
  readonly #context: ConnectionContext
  readonly #frames: FrameReader
  /** The outstanding requests by call id, in request order. */
  readonly #outstanding = new Map<number, Outstanding>()
  readonly #packets: FrameWriter
  /** This connection's share of the member's memory budget. It covers partial requests and unsent replies. */
  readonly #memory: Share
  readonly #items: PacedQueue<SessionItem>
  /**
   * Receives the session's replies and events. The session can outlive the connection, so `end` replaces the callback
   * with a no-op.
   */
  readonly #receiver: Receiver = { take: (item) => this.#items.push(item) }
  #phase: Phase = 'new'
  #link: SessionLink | undefined
  #request: ConnectRequest | undefined
  #lastCall = openingCall
  /**
   * The id of the call that must complete before any further requests are read, such as an authentication call.
   * Undefined if there is no such call.
   */
  #barrier: number | undefined
  #hasWatched = false
  /**
   * The time at which another connection took over this connection's session. `#receivedAt`, below, records when the
   * latest request arrived on this connection after the takeover.
   */
  #movedAt = 0
  #receivedAt = 0
  #isCut = false
  #first: Buffer = Buffer.alloc(0)
  #timer: Timer | undefined
  #isPaused = false
  /**
   * The size in bytes of the largest packet that may still be in the send buffer. This size does not count towards the
   * `bufferedBytesMax` limit, so that a single large reply cannot disconnect the client.
   */
  #longest = 0
  /** True while processing of received packets is deferred to a later event-loop turn. */
  #isDeferred = false
  #isAtEnd = false
  /** Whether the client has closed its side of the connection. */
  #isHalfClosed = false
  #drained: Promise<void> | undefined

  constructor(socket: Socket, context: ConnectionContext) {
    this.#socket = socket
    this.#context = context
    this.#frames = new FrameReader(context.limits.frameBytesMax)
    this.#packets = new FrameWriter(socket)
    this.#memory = memoryOf(context.hosting.door).open()
    this.#items = new PacedQueue(turnBudgetOf(context.hosting.clock), (item) => {
      this.#onItem(item)
      return true
    })
    this.remoteAddress = remoteAddressOf(socket)
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    socket.on('drain', () => {
      this.#weigh()
      this.#resume()
    })
    // Ignore socket errors. The 'close' event that follows does the cleanup.
    socket.on('error', () => {})
    socket.on('end', () => {
      this.#isHalfClosed = true
      this.#readRest()
      this.#endIfDrained()
    })
    socket.on('close', () => {
      this.#readRest()
      this.end()
    })
    this.#arm(context.limits.handshakeTimeoutMs)
  }

  get remotePort(): number {
    return this.#socket.remotePort ?? 0
  }

  /** The session link, or undefined unless the session is open. */
  get session(): SessionLink | undefined {
    return this.#phase === 'open' ? this.#link : undefined
  }

  /** The id of the session that this connection has opened or is opening. */
  get sessionId(): bigint | undefined {
    return this.#link?.id
  }

  get outstanding(): number {
    return this.#outstanding.size
  }

  /** Closes the connection. Its session remains until it expires. Idempotent. */
  end(): void {
    if (this.#phase === 'ended') return
    this.#phase = 'ended'
    this.#timer?.cancel()
    // Authentication is expensive, so cancel pending attempts now that the client is gone.
    for (const [id, { name }] of this.#outstanding) if (name === 'auth') this.#link?.call({ kind: 'cancel', id })
    this.#outstanding.clear()
    this.#receiver.take = ignore
    this.#memory.close()
    this.#socket.destroy()
    this.#context.ended(this)
  }

  /** Reads no further requests, and closes the connection after replying to the outstanding requests. Idempotent. */
  drain(): Promise<void> {
    this.#drained ??= new Promise((resolve) => {
      const timer = this.#context.hosting.clock.setTimer(drainMaxMsOf(this.#link?.timeoutMs ?? 0), () => this.end())
      this.#socket.once('close', () => {
        timer.cancel()
        resolve()
      })
      const last = this.#outstanding.get(this.#lastCall)
      if (last !== undefined) {
        this.#outstanding.set(this.#lastCall, { ...last, isLast: true })
        this.#barrier = this.#lastCall
        this.#pause()
      } else if (this.#phase === 'open' && this.#packets.length > 0) this.#finish()
      else this.end()
    })
    return this.#drained
  }

  #onData(chunk: Buffer): void {
    if (this.#phase === 'ended' || this.#phase === 'closing') return
    // Any received data renews the session, even if processing it is deferred.
    this.#link?.touch()
    if (this.#phase !== 'new') this.#frames.push(chunk)
    else if (!this.#begin(chunk)) return
    this.#readPackets()
    if (this.#isPaused && !this.#mayReadAhead) this.#socket.pause()
    this.#weigh()
  }

  /**
   * Reads the first four bytes from the client to distinguish a four-letter-word command, such as `ruok`, from a
   * connect request. A command is handled here. Returns true only if the bytes start a connect request.
   */
  #begin(chunk: Buffer): boolean {
    this.#first = Buffer.concat([this.#first, chunk])
    if (this.#first.length < wordLength) return false
    const word = this.#first.toString('latin1', 0, wordLength)
    if (/^[a-z]{4}$/.test(word)) {
      this.#phase = 'closing'
      void this.#answer(word)
      return false
    }
    this.#phase = 'connecting'
    this.#frames.push(this.#first)
    this.#first = Buffer.alloc(0)
    return true
  }

  async #answer(word: string): Promise<void> {
    const answer = await this.#context.answerWord(word)
    this.#socket.end(answer ?? '', () => this.end())
  }

  /**
   * Updates this connection's usage of the member's shared memory budget. A client that exceeds its share is
   * disconnected and can reconnect later.
   */
  #weigh(): void {
    this.#memory.set(this.#frames.length + this.#packets.length)
    if (!this.#memory.mayKeep(0)) this.end()
  }

  #readPackets(): void {
    try {
      while (!this.#isPaused && this.#phase !== 'ended' && this.#phase !== 'closing') {
        if (!this.#mayRead()) break
        const packet = this.#frames.next()
        if (packet === undefined) break
        this.#onPacket(packet)
      }
    } catch (error) {
      // A `MarshallingError` here means that the packet length or the connect request is malformed. The peer is then
      // not a ZooKeeper client, so close the connection without a reply.
      if (!(error instanceof MarshallingError)) throw error
      this.end()
    }
    if (this.#phase === 'open') this.#watchPacket()
  }

  /**
   * Ends a half-closed connection, unless it is flushing its last output or backpressure still delays its requests. It
   * does not wait for a barrier, so that a client that has left costs no authentication.
   */
  #endIfDrained(): void {
    const hasRequests =
      this.#phase === 'open' && this.#isPaused && this.#barrier === undefined && this.#frames.length > 0
    if (!hasRequests && this.#phase !== 'closing') this.end()
  }

  /** Processes deferred requests that arrived before the client closed the connection. */
  #readRest(): void {
    if (!this.#isDeferred || this.#barrier !== undefined) return
    this.#isAtEnd = true
    this.#isPaused = false
    this.#readPackets()
    this.#isAtEnd = false
  }

  /**
   * Whether the time budget of this event-loop turn allows processing another packet. If not, pauses reading until a
   * later turn.
   */
  #mayRead(): boolean {
    const budget = turnBudgetOf(this.#context.hosting.clock)
    // Check whether it is time to yield to the event loop. `mayReply` is the cheap check, which mostly just counts
    // packets. A large packet can take as long to process as thousands of small packets, so when many bytes are
    // buffered, use `mayNotify`, which also checks the elapsed time.
    if (this.#isAtEnd || (this.#frames.length > longPacket ? budget.mayNotify() : budget.mayReply())) return true
    this.#isDeferred = true
    this.#pause()
    budget.later(() => {
      this.#isDeferred = false
      this.#resume()
    })
    return false
  }

  #onPacket(packet: Buffer): void {
    this.#context.statistics.received += 1
    this.statistics.received += 1
    const reader = new JuteReader(packet)
    if (this.#request === undefined) this.#onConnect(connectRequest.read(reader))
    else this.#onRequest(reader)
  }

  #onConnect(request: ConnectRequest): void {
    const { hosting, limits } = this.#context
    this.#request = request
    // Close without a reply if this member has no quorum, or has not yet applied the last zxid that the client has
    // seen. The client then tries another member.
    if (!hosting.serving || request.lastZxidSeen > hosting.lastZxid) {
      this.end()
      return
    }
    if (request.sessionId < 0n) {
      this.#rejectSession()
      return
    }
    this.#phase = 'opening'
    const { sessionTimeoutMinMs, sessionTimeoutMaxMs } = limits
    const allowedMs = Math.max(sessionTimeoutMinMs, Math.min(sessionTimeoutMaxMs, request.timeoutMs))
    // The client adopts the timeout of the response, so its locks cannot outlast the wait after a restart in memory.
    const timeoutMs = Math.min(allowedMs, hosting.clientTimeoutMaxMs ?? allowedMs)
    const attach =
      request.sessionId === 0n
        ? undefined
        : { id: request.sessionId, password: request.password ?? new Uint8Array(passwordLength) }
    this.#link = hosting.door.open(
      {
        timeoutMs,
        requestTimeoutMs: hosting.requestTimeoutMs,
        whenTouched: true,
        attach,
        address: this.remoteAddress,
        proven: this.#context.certified,
        superDigest: this.#context.superDigest,
        bytesPerOperation: 0,
        answerBytesMax,
        memory: memoryOf(hosting.door),
      },
      passedTo(this.#receiver),
    )
    // This no-op call completes when the session is open, or fails with the reason why it cannot be opened.
    this.#link.call({ kind: 'awaitZxid', id: openingCall, zxid: zxidZero })
    this.#endIf(() => this.#phase === 'opening' && !hosting.serving)
  }

  /**
   * Polls `isOver` and closes the connection when it returns true. Polling also stops, without closing the connection,
   * if the connection's state (`#phase`) changes first.
   */
  #endIf(isOver: () => boolean): void {
    const phase = this.#phase
    const poll = (): void => {
      if (this.#phase !== phase) return
      if (isOver()) this.end()
      else this.#context.hosting.clock.setTimer(checkMs, poll)
    }
    poll()
  }

  #onItem(item: SessionItem): void {
    if (this.#phase === 'ended') return
    if (item.kind === 'reply') this.#onReply(item.id, item.result, item.zxid)
    else if (item.kind === 'event') this.#onEvent(item.event)
    // The session is no longer usable on this connection: it was suspended, has ended, or was taken over by another
    // connection. The client finds out the session's state when it reconnects.
    else if (item.kind === 'state' && item.state !== 'connected' && this.#phase === 'open') {
      if (item.loss?.cause === 'takenOver') this.#onMoved()
      else this.end()
    }
  }

  #onReply(id: number, result: CallResult, zxid: bigint): void {
    if (id === openingCall) {
      this.#onOpened(result)
      return
    }
    // Some requests are translated into two calls with consecutive ids: a preparatory call and the main call. Pass the
    // result of a preparatory call to its main call. An error can be ignored here, because the main call then fails
    // too.
    if (result.type !== 'error') this.#outstanding.get(id + 1)?.translated.before?.take(result)
    const outstanding = this.#outstanding.get(id)
    if (outstanding === undefined) return
    this.#outstanding.delete(id)
    if (id === this.#barrier) this.#barrier = undefined
    this.lastZxid = zxid
    this.#reply(outstanding, result, zxid)
    if (!this.#isPaused) return
    // The client's pings are behind requests that the gateway is not reading yet, so progress renews the session.
    this.#link?.touch()
    this.#resume()
  }

  #onOpened(result: CallResult): void {
    if (result.type === 'error') {
      if (result.code === 'COORD_SESSION_EXPIRED') this.#rejectSession()
      else this.end()
      return
    }
    const { id, password, timeoutMs } = this.#link as SessionLink
    this.#phase = 'open'
    this.#timer?.cancel()
    this.#timer = undefined
    this.#send((writer) => this.#answerConnect(writer, { sessionId: id, password, timeoutMs }))
    this.#readPackets()
  }

  /**
   * Handles a takeover of the session by another connection.
   *
   * As in ZooKeeper, this connection stays open for now if it is idle and the session moved to another server. If it
   * were closed, its client would reconnect and reclaim the session, and the two clients would keep taking the session
   * from each other. The idle client detects the takeover on its next request, or when the session ends.
   *
   * Both the old and the new client may still close the session.
   */
  #onMoved(): void {
    const { hosting, isTakenHere } = this.#context
    const { id, timeoutMs } = this.#link as SessionLink
    const closing = [...this.#outstanding.values()].find(({ name }) => name === 'closeSession')
    const isIdle = this.#outstanding.size === 0
    this.#outstanding.clear()
    this.#barrier = undefined
    this.#phase = 'moved'
    this.#movedAt = hosting.clock.now()
    this.#receivedAt = this.#movedAt
    if (closing !== undefined) {
      this.#closeMoved(closing.xid)
      return
    }
    // Disconnect the client if it has outstanding requests or if the session moved to another connection on this
    // gateway. Half-close the socket, so that a closeSession request that is already in flight can still be read.
    if (!isIdle || isTakenHere(id, this)) this.#cut()
    this.#endIf(() => {
      const now = hosting.clock.now()
      const misses = (this.#hasWatched || this.#isCut) && now - this.#movedAt > unwatchedMsMax
      return misses || !hosting.serving || !hosting.hasSession(id) || now - this.#receivedAt > timeoutMs
    })
  }

  /**
   * Half-closes the socket. The client sees the end of the stream, but requests that it has already sent are still
   * read.
   */
  #cut(): void {
    this.#isCut = true
    this.#packets.flush()
    this.#socket.end()
  }

  #answerMoved(xid: number, name: OperationName | undefined): void {
    this.#receivedAt = this.#context.hosting.clock.now()
    if (name === 'closeSession') this.#closeMoved(xid)
    else if (this.#isCut) return
    else if (name === 'ping') this.#respondWith(xid, zkErrors.ok)
    else {
      this.#respondWith(xid, errorCodes.COORD_SESSION_MOVED.zk)
      this.#finish()
    }
  }

  #closeMoved(xid: number): void {
    this.#phase = 'closing'
    closeMoved(this.#context.hosting, this.#link as SessionLink, () => {
      if (this.#isCut) this.end()
      if (this.#phase === 'ended') return
      this.#respondWith(xid, zkErrors.ok)
      this.#finish()
    })
  }

  /** Rejects the connect request because the session does not exist or the password is wrong. */
  #rejectSession(): void {
    this.#phase = 'closing'
    const rejection = { sessionId: 0n, password: new Uint8Array(passwordLength), timeoutMs: 0 }
    this.#socket.end(
      frame((writer) => this.#answerConnect(writer, rejection)),
      () => this.end(),
    )
  }

  #answerConnect(writer: JuteWriter, session: Pick<ConnectResponse, 'sessionId' | 'password' | 'timeoutMs'>): void {
    const readOnly = this.#request?.readOnly === undefined ? undefined : false
    connectResponse.write(writer, { protocolVersion: 0, ...session, readOnly })
  }

  #onRequest(reader: JuteReader): void {
    this.#link?.touch()
    const { xid, opcode } = requestHeader.read(reader)
    this.lastXid = xid
    const name = requestNames.get(opcode)
    if (this.#phase === 'moved') {
      this.#answerMoved(xid, name)
      return
    }
    const since = this.#context.hosting.clock.now()
    const isAdmitted = this.#context.mayCall(this.#link?.identities ?? [])
    const isRejected = !isAdmitted && !beforeLogin.has(name)
    const translated = isRejected
      ? rejection(zkErrors.authRequired, 'authentication is required')
      : translate(name, reader, this.#context.servers)
    this.#hasWatched ||= watches(translated.call)
    this.#lastCall += translated.before === undefined ? 1 : 2
    const id = this.#lastCall
    const isLast = isRejected || name === undefined || name === 'closeSession'
    this.#outstanding.set(id, { xid, name, translated, since, isLast })
    // Stop reading after a request that ends the connection. Also pause reading until a required authentication
    // completes, because later requests may depend on the new identity.
    if (isLast || (name === 'auth' && !isAdmitted)) this.#barrier = id
    if (translated.before !== undefined) this.#link?.call(numbered(translated.before.call, id - 1))
    this.#link?.call(numbered(translated.call, id))
    if (this.#barrier !== undefined || this.#outstanding.size >= this.#context.limits.outstandingMax) this.#pause()
  }

  #reply({ xid, name, translated, since, isLast }: Outstanding, result: CallResult, zxid: bigint): void {
    const { hosting, statistics } = this.#context
    const latencyMs = hosting.clock.now() - since
    statistics.answered(latencyMs)
    this.statistics.answered(latencyMs)
    const failure = result.type === 'error' && !isListedFailure(name, result) ? result : undefined
    if (failure !== undefined && errorCodes[failure.code].zk === errorCodes.COORD_CONNECTION_LOSS.zk) {
      // ZooKeeper signals an unknown outcome or a missing leader by closing the connection.
      this.end()
      return
    }
    if (failure === undefined) this.#respond(xid, zxid, (writer) => translated.respond(writer, result))
    else this.#respondWith(xid, errorCodes[failure.code].zk, zxid)
    const isFinal = isLast || failure?.code === 'COORD_SESSION_MOVED' || (name === 'auth' && failure !== undefined)
    if (isFinal) this.#finish()
  }

  #respond(xid: number, zxid: bigint, write: (writer: JuteWriter) => void): void {
    try {
      this.#send((writer) => {
        replyHeader.write(writer, { xid, zxid, error: zkErrors.ok })
        write(writer)
      })
    } catch (error) {
      if (!(error instanceof ZooKeeperRequestError)) throw error
      this.#respondWith(xid, error.zkCode, zxid)
    }
  }

  /** Sends a reply that consists only of a header. */
  #respondWith(xid: number, error: number, zxid: bigint = this.#context.hosting.lastZxid): void {
    this.#send((writer) => replyHeader.write(writer, { xid, zxid, error }))
  }

  #onEvent({ type, path }: WatchEvent): void {
    this.#notify(type, path)
    // The data of `/zookeeper/config` is generated from its children, so report a change of its children as a data
    // change too. Clients without a data watch ignore the extra event.
    if (type === 'children' && path === configurationNode) this.#notify('changed', path)
  }

  #notify(type: keyof typeof eventTypes, path: string): void {
    if (this.#phase !== 'open') return
    this.#context.statistics.sent += 1
    this.statistics.sent += 1
    this.#send((writer) => {
      replyHeader.write(writer, { xid: xids.notification, zxid: -1n, error: zkErrors.ok })
      watcherEvent.write(writer, { type: eventTypes[type], state: syncConnected, path })
    })
  }

  #send(write: (writer: JuteWriter) => void): void {
    if (this.#phase === 'ended') return
    const { bufferedBytesMax } = this.#context.limits
    if (this.#packets.length <= bufferedBytesMax / 4) this.#longest = 0
    this.#longest = Math.max(this.#longest, this.#packets.add(write))
    const { length } = this.#packets
    // Disconnect a client that does not read its replies and events, to bound memory. The largest buffered packet does
    // not count towards the limit. Otherwise a single large reply would disconnect the client, which would reconnect
    // and repeat the request forever.
    if (length - this.#longest > bufferedBytesMax) this.end()
    else if (length > bufferedBytesMax / 4 && this.#socket.writableNeedDrain) this.#isPaused = true
    this.#weigh()
  }

  /** Stops reading and closes the connection after flushing pending output. */
  #finish(): void {
    if (this.#phase === 'ended') return
    this.#phase = 'closing'
    this.#arm(this.#context.limits.packetTimeoutMs)
    this.#packets.flush()
    this.#socket.end()
  }

  #pause(): void {
    this.#isPaused = true
    this.#socket.pause()
  }

  /**
   * Whether to keep receiving while requests wait for the client to download earlier replies. The client's pings then
   * still renew its session.
   */
  get #mayReadAhead(): boolean {
    return this.#frames.length < this.#context.limits.frameBytesMax
  }

  #resume(): void {
    const { outstandingMax, bufferedBytesMax } = this.#context.limits
    if (
      !this.#isPaused ||
      this.#isDeferred ||
      this.#barrier !== undefined ||
      this.#outstanding.size > outstandingMax / 2
    )
      return
    if (this.#socket.writableLength > bufferedBytesMax / 4) {
      if (this.#mayReadAhead) this.#socket.resume()
      return
    }
    this.#isPaused = false
    this.#socket.resume()
    this.#readPackets()
    if (this.#isHalfClosed) this.#endIfDrained()
  }

  /** Starts the packet timeout if a packet is partially received, and cancels the timeout otherwise. */
  #watchPacket(): void {
    if (this.#frames.isInside && !this.#isPaused) {
      if (this.#timer === undefined) this.#arm(this.#context.limits.packetTimeoutMs)
      return
    }
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #arm(delayMs: number): void {
    const { clock } = this.#context.hosting
    this.#timer?.cancel()
    // Defer the close by one event-loop turn. If the timer fired because this process stalled, data that arrived in the
    // meantime is read first and can cancel the timeout.
    this.#timer = clock.setTimer(delayMs, () => {
      const timer = this.#timer
      clock.defer(() => {
        if (this.#timer === timer) this.end()
      })
    })
  }
}

/**
 * Closes a session on behalf of a client whose session has moved to another connection. As in ZooKeeper, any client
 * with the session's password may close the session. This function reattaches the session in order to close it, and
 * retries if the other connection takes the session back first.
 */
function closeMoved(hosting: Hosting, session: SessionLink, closed: () => void, attempts = closingAttemptsMax): void {
  const { id, password, timeoutMs } = session
  const { requestTimeoutMs } = hosting
  const link = hosting.door.open(
    { timeoutMs, requestTimeoutMs, whenTouched: true, attach: { id, password } },
    (item) => {
      if (item.kind !== 'reply') return
      if (item.result.type === 'error' && attempts > 1 && hosting.hasSession(id))
        closeMoved(hosting, session, closed, attempts - 1)
      else closed()
    },
  )
  link.call({ kind: 'write', id: 1, operation: { type: 'closeSession' } })
}

function watches(call: Translated['call']): boolean {
  if (call.kind !== 'read') return false
  const { read } = call
  return read.type === 'addWatch' || read.type === 'resumeWatches' || ('watch' in read && read.watch)
}

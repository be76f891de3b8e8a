/**
 * Connects one Socket.IO server to the other servers. All namespaces of the server share one topic subscription, one
 * outbox and one membership in the server group.
 */

import { randomBytes } from 'node:crypto'
import type { Namespace } from 'socket.io'
import type { DrainSignals } from '../../lib/api/closing/shutdown.ts'
import { textOfError, warnOf } from '../../lib/api/events/emit.ts'
import type { RecipeContext } from '../../lib/api/recipe-context.ts'
import { allSettled } from '../../lib/base/all-settled.ts'
import { pushAll } from '../../lib/base/arrays.ts'
import { CoordError } from '../../lib/base/errors.ts'
import { isTransient } from '../../lib/recipes/common/failures.ts'
import { hasEnded } from '../../lib/recipes/common/lifetime.ts'
import { isServedBy } from '../../lib/recipes/common/quorum.ts'
import { backOff } from '../../lib/recipes/common/waiting.ts'
import type { Group } from '../../lib/recipes/groups/group.ts'
import type { Subscription, Topic } from '../../lib/recipes/topics/topic.ts'
import { atMost, stopWaiting, untilAborted } from '../../lib/system/bounded-waits.ts'
import { callListener } from '../../lib/system/call-listener.ts'
import { emitWarning } from '../../lib/system/warnings.ts'
import { decodeBatch, serverIdLength } from './batches.ts'
import { rejectConnections } from './closing-engine.ts'
import { type Envelope, History } from './history.ts'
import { Inbox } from './inbox.ts'
import {
  decodeMessage,
  encodeMessage,
  type Marker,
  type Message,
  overloadedText,
  type Query,
  type Reply,
  recipientOf,
  type SavedSession,
} from './messages.ts'
import { Outbox } from './outbox.ts'
import { type RequestOptions, Requests } from './requests.ts'

/**
 * How long a reconnecting client waits for another server to publish the client's session. The wait is short because
 * that server may have crashed.
 */
const sessionWaitMs = 1000
/** How long a reconnecting client waits for a quorum. A deploy moves clients just when the ensemble fails over. */
const failoverWaitMs = 3000

const unpublishedText = 'The Socket.IO adapter closed before it could publish all of its messages to the other servers.'
const localOnlyText =
  'The Socket.IO adapter reaches only local clients, because it is no longer connected to the ensemble. When shutting down, await io.close() before coord.close().'
const nothing = (): void => {}

/** Sends a reply to the server that sent the current message. */
export type Responder = (type: Reply['type'], values: unknown[]) => void

/** The interface through which the cluster calls the adapter of a namespace. */
export interface NamespaceHandler {
  readonly namespace: Namespace
  /** Applies a message from another server to the local sockets. */
  onMessage(message: Message, respond: Responder): void
  /** Called when the local sockets may have missed messages. */
  onGap(): void
}

interface ClusterSettings {
  readonly context: RecipeContext
  readonly topic: Topic<Buffer>
  readonly group: Group<Buffer>
  readonly batchMs: number
  readonly bufferBytes: number
  readonly historyBytes: number
  readonly requestTimeoutMs: number
  readonly onGap: ((reason: string) => void) | undefined
}

export class Cluster {
  /**
   * Resolves once this server has subscribed to the other Socket.IO servers' messages and has joined the server group.
   */
  readonly ready: Promise<void>
  /**
   * The recent broadcasts and saved sessions for Socket.IO's connection state recovery. Undefined if recovery is
   * disabled.
   */
  readonly history: History | undefined
  readonly settings: ClusterSettings
  readonly #serverId = randomBytes(serverIdLength / 2).toString('hex')
  readonly #namespaces = new Map<string, NamespaceHandler>()
  readonly #inbox = new Inbox()
  readonly #outbox: Outbox
  readonly #requests: Requests
  readonly #stopping = new AbortController()
  readonly #disown: () => void
  /** The topic subscription and the view of the server group. After closing, they exist only while requests need them. */
  #listening: readonly Promise<Subscription>[] | undefined
  /** Undefined while this process only emits, so that other servers do not wait for its replies. */
  #membership: Promise<Subscription> | undefined
  /** Whether all namespaces have closed. Disconnect handlers can still send messages until the client closes. */
  #isClosed = false
  #hasWarnedOfClose = false

  /**
   * Connects this server to the other Socket.IO servers. `sessionMs` is Socket.IO's `maxDisconnectionDuration`, or
   * undefined if connection state recovery is disabled.
   */
  constructor(settings: ClusterSettings, sessionMs: number | undefined) {
    const { context, topic, batchMs, bufferBytes, historyBytes } = settings
    const serverId = this.#serverId
    this.settings = settings
    this.history =
      sessionMs === undefined ? undefined : new History(context.clock, { serverId, sessionMs, historyBytes })
    this.#requests = new Requests(context.clock, serverId)
    this.#outbox = new Outbox(context, {
      serverId,
      batchMs,
      bufferBytes,
      // Subscribe first, because a request needs to see itself and its replies.
      publish: (batch) => allSettled(this.#listening ?? []).then(() => topic.publish(batch)),
      onDropped: (sequence) => this.history?.onDropped(sequence),
    })
    this.#disown = context.own(this)
    this.ready = this.#start()
    this.ready.catch((error: unknown) => this.#onFailure(error))
  }

  get serverCount(): number {
    return this.#requests.serverCount
  }

  get isConnected(): boolean {
    return !this.#stopping.signal.aborted && this.settings.context.state === 'connected'
  }

  /** Whether closing the client must wait for what disconnect handlers have sent (api/closing/graceful-drain.ts). */
  get isWorking(): boolean {
    return this.#isClosed && this.isConnected && (this.#outbox.hasUnpublished || !this.#requests.isIdle)
  }

  async finishWork({ stop }: DrainSignals): Promise<void> {
    if (this.isWorking) await untilAborted(this.#flush(), stop, stopWaiting)
  }

  /** Joins the server group, because this process accepts connections or listens for events. Idempotent. */
  serve(): void {
    if (this.#membership !== undefined || this.#isClosed) return
    const options = { name: this.#serverId, signal: this.#stopping.signal }
    const join = (): Promise<Subscription> => this.#open(() => this.settings.group.join(undefined, options))
    this.#membership = this.#listen().then(join)
    this.#membership.catch((error: unknown) => this.#onFailure(error))
  }

  add(nsp: string, handler: NamespaceHandler): void {
    this.#namespaces.set(nsp, handler)
  }

  /**
   * Unregisters a Socket.IO namespace, waits for the pending requests and publishes the buffered messages. The last
   * namespace also leaves the server group. Does not wait while the ensemble is unavailable.
   */
  async remove(nsp: string, handler: NamespaceHandler): Promise<void> {
    const { context, requestTimeoutMs } = this.settings
    if (this.#namespaces.get(nsp) === handler) this.#namespaces.delete(nsp)
    this.#isClosed ||= this.#namespaces.size === 0
    const done = allSettled([this.#isClosed && this.#membership?.then((joined) => joined.close()), this.#flush()])
    // `io.close()` has removed the sockets by now. If any remain, the application is closing only the adapter.
    const { server, sockets } = handler.namespace
    const stopRejecting = this.#isClosed && sockets.size === 0 ? rejectConnections(server) : nothing
    if (this.isConnected) await atMost(context.clock, requestTimeoutMs, done)
    stopRejecting()
    if (this.#isClosed && !this.isConnected && this.#outbox.hasUnpublished) this.#warnOfClose(unpublishedText)
  }

  /**
   * Queues a message for the other servers. Returns its sequence number, or undefined after the client has closed.
   * Throws if the message cannot be encoded.
   */
  send(message: Message): number | undefined {
    if (this.#stopping.signal.aborted || hasEnded(this.settings.context)) {
      this.#warnOfClose(localOnlyText)
      return undefined
    }
    const bytes = encodeMessage(message)
    const isUrgent = this.#isClosed || (message.type !== 'broadcast' && message.type !== 'session')
    const sequence = this.#outbox.add(bytes, isUrgent, 'to' in message)
    if (!this.#isClosed) this.history?.onSent(sequence, message, bytes)
    return sequence
  }

  /** Sends a request, and resolves when it is complete. Throws if the request cannot be encoded. */
  request(message: Query | Marker, options: RequestOptions): Promise<void> {
    const sequence = this.send(message)
    if (sequence === undefined) return Promise.reject(new CoordError('COORD_CLOSED'))
    const { timeoutMs = this.settings.requestTimeoutMs } = options
    const completed = this.#requests.track(sequence, options, timeoutMs, queryTypes.has(message.type))
    if (this.#isClosed) void this.#listen().then(() => this.#flush(), nothing)
    return completed
  }

  /**
   * Claims a disconnected client's saved session and removes it from all servers, so that only one connection can
   * restore it. Resolves with undefined if the session is unknown or the ensemble stays unavailable.
   */
  async claimSession(nsp: string, pid: string): Promise<SavedSession | undefined> {
    const { history, settings } = this
    if (!this.isConnected) await isServedBy(settings.context, settings.context.clock.now() + failoverWaitMs)
    if (history === undefined || !this.isConnected) return undefined
    const name = 'restoreSession'
    if (!history.hasSession(nsp, pid)) {
      // The server that the client was connected to may not have published the session yet. Ask all servers to flush
      // their buffered messages, and then look for the session again.
      await this.request({ type: 'sync' }, { name, timeoutMs: sessionWaitMs }).catch(nothing)
      if (!history.hasSession(nsp, pid)) return undefined
    }
    const claimed: unknown[] = []
    const onResponse = (values: unknown[]): void => pushAll(claimed, values)
    await this.request({ type: 'claim', nsp, pid }, { name, onResponse }).catch(nothing)
    return claimed[0] as SavedSession | undefined
  }

  /** Stops for good, because the client has closed or the adapter has failed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort()
    if (this.#outbox.hasUnpublished) this.#warnOfClose(unpublishedText)
    this.#outbox.close()
    this.#requests.rejectAll(new CoordError('COORD_CLOSED'))
    this.#disown()
    void this.#membership?.then((joined) => joined.close()).catch(nothing)
    this.#stopListening()
  }

  /** Waits for the pending requests and for any that their callers send next, and publishes the buffered messages. */
  async #flush(): Promise<void> {
    do {
      await this.#requests.untilIdle()
      await new Promise<void>((resolve) => this.settings.context.clock.afterMicrotasks(resolve))
      await this.#outbox.flush()
    } while (this.#isClosed && !this.#requests.isIdle)
    if (this.#isClosed) this.#stopListening()
  }

  #onFailure(error: unknown): void {
    if (this.#stopping.signal.aborted) return
    if (!this.#isClosed)
      warnOf(
        'COORD_WARN_SOCKET_IO',
        'The Socket.IO adapter failed to start, so a broadcast reaches only local clients',
        error,
      )
    void this[Symbol.asyncDispose]()
  }

  #warnOfClose(text: string): void {
    if (!this.#hasWarnedOfClose) emitWarning('COORD_WARN_SOCKET_IO', text)
    this.#hasWarnedOfClose = true
  }

  async #start(): Promise<void> {
    await this.#listen()
    const namespaces = [...this.#namespaces.values()].map(({ namespace }) => namespace)
    if (namespaces.some(({ sockets }) => sockets.size > 0))
      this.#onGap('clients connected before the adapter was ready; await io.sockets.adapter.init() before listening')
    // Connection state recovery needs this server's current position in the replicated log. To obtain the position,
    // publish a `hello` message and wait for the subscription to deliver it.
    const greeted = this.history && this.request({ type: 'hello' }, { name: 'init' }).catch(nothing)
    if (namespaces.some((nsp) => nsp.server.engine !== undefined || nsp.eventNames().length > 0)) this.serve()
    await Promise.all([this.#membership, greeted])
  }

  /** Subscribes to the topic and watches the server group, unless this server already does. */
  #listen(): Promise<readonly Subscription[]> {
    const { topic, group } = this.settings
    const { signal } = this.#stopping
    const onGap = (): void => this.#onGap('this server was disconnected for too long, fell behind or lacked permission')
    this.#listening ??= [
      this.#open(() => topic.subscribe((batch, { offset }) => this.#onBatch(batch, offset), { onGap, signal })),
      this.#open(() => group.watch({ signal })).then((view) => this.#requests.follow(view)),
    ]
    return Promise.all(this.#listening)
  }

  #stopListening(): void {
    for (const opening of this.#listening ?? []) opening.then((handle) => handle.close()).catch(nothing)
    this.#listening = undefined
    this.history?.reset()
  }

  /** Calls `open` to subscribe to the topic or join the server group, and retries transient errors with backoff. */
  async #open<T extends Subscription>(open: () => Promise<T>): Promise<T> {
    const { context } = this.settings
    const { signal } = this.#stopping
    for (let failures = 1; ; failures += 1) {
      try {
        return await open()
      } catch (error) {
        if (signal.aborted || hasEnded(context) || !isTransient(error)) throw error
        await backOff(context, failures, signal)
      }
    }
  }

  #onBatch(encoded: Buffer | undefined, zxid: bigint): void {
    try {
      const batch = decodeBatch(encoded)
      const { sender, firstSequence, followsLoss } = batch
      const messages = this.#inbox.accept(batch)
      if (messages === undefined) return
      // The sender dropped messages before this batch because its buffer overflowed. If this server is the sender, it
      // has already delivered those messages to its own clients, so it only resets its history for connection state
      // recovery.
      if (followsLoss && sender === this.#serverId) this.history?.reset()
      else if (followsLoss) this.#onGap('another server dropped messages because its buffer was full')
      for (const [index, bytes] of messages.entries()) {
        // Fragments of this message are missing, so the history for connection state recovery is incomplete and must be
        // reset. There is no new gap to report: either the fragments were published before this server subscribed, or
        // their loss has already been reported.
        if (bytes === undefined) this.history?.reset()
        else this.#onMessage({ sender, zxid, sequence: firstSequence + index, bytes })
      }
    } catch (error) {
      this.#onGap(`a message in the topic cannot be decoded (${textOfError(error)})`)
    }
  }

  #onMessage(envelope: Envelope): void {
    const { sender, zxid, sequence, bytes } = envelope
    const isFromThisServer = sender === this.#serverId
    if (this.history !== undefined || !isFromThisServer) {
      // A reply to another server matters only for its position, like a `hello`.
      const isForeign = (recipientOf(bytes) ?? this.#serverId) !== this.#serverId
      const message: Message = isForeign ? { type: 'hello' } : decodeMessage(bytes)
      this.history?.onReceived(message, envelope)
      if (message.type === 'claim') {
        const session = this.history?.takeSession(message.nsp, message.pid)
        // Every server removes the session, and the claiming server answers its own request with it.
        if (isFromThisServer)
          this.#requests.onReply(sender, { type: 'response', to: sender, request: sequence, values: [session] })
      } else if (!isFromThisServer) {
        // An exception in the application's listeners must not affect the rest of the batch.
        callListener(() => this.#dispatch(message, envelope))
      }
    }
    if (isFromThisServer) this.#requests.onCommitted(sequence, zxid)
  }

  /** Handles another server's message. */
  #dispatch(message: Message, { sender, sequence }: Envelope): void {
    const respond: Responder = (type, values) => {
      const reply = { type, to: sender, request: sequence }
      // Results may fill half of the space for replies, and the rest is for errors. Beyond that, the request times out.
      const usage = this.#outbox.replyBytes / this.settings.bufferBytes
      if (usage >= 1 || this.#membership === undefined) return
      try {
        this.send(usage < 0.5 ? { ...reply, values } : { ...reply, values: [], error: overloadedText })
      } catch (error) {
        this.send({ ...reply, values: [], error: textOfError(error) })
      }
    }
    const handler = 'nsp' in message ? this.#namespaces.get(message.nsp) : undefined
    if ('to' in message) this.#requests.onReply(sender, message)
    else if (handler !== undefined) handler.onMessage(message, respond)
    // Send an empty response if this server lacks the namespace, so that the sender does not time out. Socket.IO
    // creates a dynamic namespace only on servers where a client has connected to it.
    else if (queryTypes.has(message.type)) respond('response', [])
  }

  #onGap(reason: string): void {
    const { onGap } = this.settings
    this.history?.reset()
    for (const handler of [...this.#namespaces.values()]) handler.onGap()
    if (onGap !== undefined) onGap(reason)
    else
      emitWarning(
        'COORD_WARN_MESSAGES_MISSED',
        `The Socket.IO clients of this server may have missed broadcasts: ${reason}.`,
      )
  }
}

const queryTypes: ReadonlySet<string> = new Set<Query['type']>([
  'broadcastWithAck',
  'fetchSockets',
  'serverSideEmitWithAck',
  'sync',
])

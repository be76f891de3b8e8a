/**
 * A Socket.IO adapter that connects the Socket.IO servers of several processes through the ensemble:
 *
 *     const io = new Server(httpServer, { adapter: createAdapter(coord) })
 *
 * The servers exchange batches of messages over one topic (outbox.ts, inbox.ts), and register in a group so that a
 * request knows which servers must answer (requests.ts). history.ts implements connection state recovery.
 */
import type { Namespace, Server } from 'socket.io'
import type { Adapter } from 'socket.io-adapter'
import { asListener } from '../../lib/api/events/emit.ts'
import { checkOptions, namesOf, requireCount, requireMs, requirePath, textOf } from '../../lib/api/options/checks.ts'
import type { RecipeAcl } from '../../lib/api/options/recipe-acl.ts'
import type { Client } from '../../lib/coord/client.ts'
import { below } from '../../lib/recipes/common/paths.ts'
import { contextAt } from '../../lib/recipes/common/shared-ancestors.ts'
import { targetOf } from '../../lib/recipes/common/target.ts'
import { group } from '../../lib/recipes/groups/group.ts'
import { Cluster } from './cluster.ts'
import { NamespaceAdapter } from './namespace-adapter.ts'

/** Options for {@link createAdapter}. */
export interface SocketIoAdapterOptions extends RecipeAcl {
  /**
   * The node below which the servers exchange messages. Servers with the same path form one Socket.IO cluster.
   * @defaultValue `'/socket.io'`
   */
  readonly path?: string | undefined
  /**
   * The minimum interval between two batches of broadcasts from this server, in milliseconds. It is the longest delay
   * that batching adds for the clients of other servers. A broadcast after a quiet period is not delayed. A higher
   * value saves CPU time.
   * @defaultValue 0
   */
  readonly batchMs?: number | undefined
  /**
   * The maximum size of the messages that wait to be published, for example while the ensemble has no quorum. Beyond
   * it, the oldest messages are dropped and the other servers report a gap.
   *
   * A message larger than `bufferBytes` is accepted, but is dropped if another message arrives before it is published.
   *
   * While a server's unpublished replies exceed half of `bufferBytes`, requests to it fail with `COORD_THROTTLED` or
   * time out.
   *
   * @defaultValue 67108864 (64 MiB)
   */
  readonly bufferBytes?: number | undefined
  /**
   * The maximum size of the broadcasts that this server keeps for connection state recovery. The same limit applies
   * separately to the sessions of disconnected clients.
   * @defaultValue 33554432 (32 MiB)
   */
  readonly historyBytes?: number | undefined
  /**
   * How long `fetchSockets`, `serverSideEmit` with a callback, and `io.close` wait for the other servers, in
   * milliseconds.
   * @defaultValue 5000
   */
  readonly requestTimeoutMs?: number | undefined
  /**
   * Called when the clients of this server may have missed broadcasts from other servers. By default, a process warning
   * is emitted.
   */
  readonly onGap?: ((reason: string) => void) | undefined
}

const optionNames = namesOf<SocketIoAdapterOptions>({
  path: true,
  batchMs: true,
  bufferBytes: true,
  historyBytes: true,
  requestTimeoutMs: true,
  onGap: true,
  acl: true,
})

/**
 * Creates the value for Socket.IO's `adapter` option. The adapter supports rooms, acknowledgements, `fetchSockets`,
 * `serverSideEmit`, binary payloads and connection state recovery across all servers that use the same `path`.
 *
 * To broadcast from a process that accepts no client connections, as with `@socket.io/redis-emitter`, use
 * `new Server({ adapter })` without an HTTP server. Before it exits, call `await io.sockets.adapter.close()`, which
 * publishes the broadcasts of all namespaces.
 *
 * Recovery and gaps have these rare cases:
 *
 * - As with the built-in adapter, recovery uses the rooms that the socket had when it disconnected.
 * - A client cannot recover once a middleware has rejected its reconnection.
 * - A client cannot recover if its last event was volatile and had a string as its last argument. Socket.IO's client
 *   mistakes that string for its position in the history.
 * - A server reports a gap if clients connect before `init()` resolves, or if another program publishes to the
 *   adapter's `path`.
 *
 * Recovery fails if the client had received no event, its previous server crashed or had a gap, the new server has no
 * quorum for 3 s, or the client's last event is older than that server's history. It also fails if `socketsJoin`,
 * `socketsLeave` or `disconnectSockets` affected the socket after its last event. It does not replay volatile events,
 * events with acknowledgements, or events sent with `io.local`.
 *
 * Payloads and `socket.data` are copied as JSON, even with a custom parser. A `Map` or `Set` becomes `{}`, and a
 * `bigint` or a cycle fails the broadcast or `fetchSockets`.
 *
 * A broadcast on a parent namespace reaches only the child namespaces that exist on the sending server. The deprecated
 * `allSockets` returns only local sockets, so use `fetchSockets`.
 *
 * @param client - A coord or a client, with any value encoding.
 * @throws `TypeError` if `client` is neither, or if an option is unknown or has the wrong type.
 * @example
 * const io = new Server(httpServer, { adapter: createAdapter(coord) })
 * await io.sockets.adapter.init() // resolves once this server receives the other servers' broadcasts
 * httpServer.listen(3000)
 */
export function createAdapter(client: Client, options: SocketIoAdapterOptions = {}): (namespace: Namespace) => Adapter {
  if (typeof client?.namespace !== 'function')
    throw new TypeError('createAdapter expects a coord or a client as its first argument')
  checkOptions('createAdapter', options, optionNames)
  const { path = '/socket.io', batchMs = 0, requestTimeoutMs = 5000, onGap, acl } = options
  const { bufferBytes = 64 * 2 ** 20, historyBytes = 32 * 2 ** 20 } = options
  requirePath(path)
  requireMs('batchMs', batchMs, 0)
  requireMs('requestTimeoutMs', requestTimeoutMs)
  requireCount('bufferBytes', bufferBytes)
  requireCount('historyBytes', historyBytes)
  if (onGap !== undefined && typeof onGap !== 'function')
    throw new TypeError(`onGap must be a function, not ${textOf(onGap)}`)

  const binary = client.namespace('/', { valueEncoding: 'buffer', recipeAcl: acl })
  const settings = {
    context: client.recipeContext(),
    topic: binary.topic(path),
    group: group(targetOf(contextAt(binary.recipeContext(), path)), below(path, 'servers')),
    batchMs,
    bufferBytes,
    historyBytes,
    requestTimeoutMs,
    onGap: asListener(onGap),
  }
  const clusters = new WeakMap<Server, Cluster>()
  // Socket.IO calls this function with `new`, which an arrow function does not support.
  return function adapterOf(namespace) {
    const { server } = namespace
    // Both features are new in 4.8. Either suffices, because one is private and a transpiler can remove the other.
    if (!('_preConnectSockets' in namespace) && server.close.constructor.name !== 'AsyncFunction')
      throw new TypeError('the embedded-coord adapter needs Socket.IO 4.8 or later: run npm install socket.io@latest')
    const cluster =
      clusters.get(server) ?? new Cluster(settings, server._opts.connectionStateRecovery?.maxDisconnectionDuration)
    clusters.set(server, cluster)
    return new NamespaceAdapter(namespace, cluster)
  }
}

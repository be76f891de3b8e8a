/**
 * Combines the WebSocket frames that Engine.IO flushes to one client into one system call.
 *
 * A batch delivers many events to each client at once, and Engine.IO would write each event separately.
 */
import type { Socket as TcpSocket } from 'node:net'
import type { Server, Socket } from 'socket.io'
import { nextTick } from '../../lib/system/ambient.ts'
import { corkForTurn } from '../../lib/system/cork.ts'

/** The path from an Engine.IO connection to its TCP socket. Only the `ws` transport has all of these properties. */
interface Connection {
  readonly transport: { readonly socket?: { readonly _socket?: TcpSocket | null } | null }
}

const coalescing = new WeakSet<object>()
/** The connections that have been written to in the current tick. */
const flushed = new Set<object>()

/**
 * Whether a connection was writable at the start of this tick. A batch is delivered in one tick, and Socket.IO would
 * discard every volatile event after the batch's first event.
 */
export const wasWritable = (connection: Socket['conn']): boolean =>
  connection.transport.writable || flushed.has(connection)

function onFlush(connection: Connection, packets: readonly unknown[]): void {
  if (flushed.size === 0) nextTick(() => flushed.clear())
  flushed.add(connection)
  const stream = connection.transport.socket?._socket
  if (packets.length > 1 && stream?.cork !== undefined) corkForTurn(stream)
}

/** Enables write coalescing for the server's clients. Idempotent. */
export function coalesceWrites({ engine }: Partial<Pick<Server, 'engine'>>): void {
  if (engine === undefined || coalescing.has(engine)) return
  coalescing.add(engine)
  engine.on('flush', onFlush)
}

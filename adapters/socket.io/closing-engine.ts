/**
 * Keeps clients away from a server whose adapter is closing. Socket.IO closes Engine.IO only after its adapters, and a
 * client that stayed until then would miss the other servers' broadcasts.
 */
import type { Server } from 'socket.io'

interface Connection {
  close(discard: boolean): void
}

/** The parts of Engine.IO's server that are used here. Other engines may lack the optional ones. */
interface Engine {
  readonly clients?: Readonly<Record<string, Connection>>
  use?(middleware: (request: unknown, response: unknown, next: (error?: Error) => void) => void): void
  on(event: 'connection', listener: (connection: Connection) => void): unknown
}

/** Closes the server's connections, and rejects new ones until the returned function is called. */
export function rejectConnections(server: Server): () => void {
  const engine = server.engine as unknown as Engine | undefined
  let isClosing = true
  engine?.use?.((_request, _response, next) => next(isClosing ? new Error('the server is closing') : undefined))
  // A handshake may already have passed the middleware.
  engine?.on('connection', (connection) => isClosing && connection.close(true))
  for (const connection of Object.values(engine?.clients ?? {})) connection.close(true)
  return () => {
    isClosing = false
  }
}

/**
 * Limits the memory that a client's connection can consume in the member.
 *
 * - Until it is authenticated, a client may send only a few kilobytes. lib/system/pending-connections.ts limits the
 *   number and lifetime of connections that have sent no `hello`, and logins.ts limits the application's `authenticate`
 *   calls.
 * - Partially received messages count towards the memory limit that all clients share. A connection that exceeds its
 *   share is terminated, and its client reconnects.
 */
import type { Socket } from 'node:net'
import type { SharedLimit } from '../../lib/base/shared-limit.ts'
import { clientLimits } from './limits.ts'

/**
 * The subset of the `ws` WebSocket that this module uses. The published type declarations must not import `@types/ws`,
 * because applications do not install it.
 */
interface Connection {
  terminate(): void
  on(event: 'message' | 'close', listener: () => void): unknown
}

interface ConnectionBudget {
  /** Whether the connection is still open. */
  readonly isHere: () => boolean
  /** Marks the client as authenticated, which lifts the byte limit for unauthenticated peers. */
  readonly admitted: () => void
  /** Records how many bytes of complete messages are queued for decoding. */
  readonly noteWaiting: (bytes: number) => void
}

export function connectionBudget(webSocket: Connection, socket: Socket, memory: SharedLimit): ConnectionBudget {
  const share = memory.open()
  let isHere = true
  let isAdmitted = false
  /**
   * The number of bytes received since the last complete message. Until the client is authenticated, the count is never
   * reset, so it includes everything that the client has sent.
   */
  let arrived = 0
  let waiting = 0
  const weigh = (): void => {
    share.set(arrived + waiting)
    if ((!isAdmitted && arrived > clientLimits.unauthenticatedBytesMax) || !share.mayKeep(0)) webSocket.terminate()
  }
  // Prepend the listener, so that each chunk is counted before `ws` parses it. Parsing emits the `message` events that
  // reset the byte count.
  socket.prependListener('data', ({ length }: Buffer) => {
    arrived += length
    weigh()
  })
  webSocket.on('message', () => {
    if (isAdmitted) arrived = 0
  })
  webSocket.on('close', () => {
    isHere = false
    share.close()
  })
  return {
    isHere: () => isHere,
    admitted: () => {
      isAdmitted = true
      arrived = 0
    },
    noteWaiting: (bytes) => {
      waiting = bytes
      weigh()
    },
  }
}

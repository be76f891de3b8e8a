/** Coalesces all writes to a socket within one event-loop turn into a single system call. */
import type { Socket } from 'node:net'
import { nextTick } from './ambient.ts'

/** Corks the socket until the next tick. Call this before every write. */
export function corkForTurn(socket: Pick<Socket, 'cork' | 'uncork' | 'writableCorked'>): void {
  if (socket.writableCorked > 0) return
  socket.cork()
  nextTick(() => socket.uncork())
}

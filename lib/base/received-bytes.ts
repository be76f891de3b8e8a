/**
 * Remembers the large frames that clients have sent. Nothing writes to such a frame again, whereas the tree and the log
 * reuse their memory, so a value in it can be kept without a copy.
 */
import { ownBytes } from './bytes.ts'

const received = new WeakSet<ArrayBufferLike>()

/** A smaller value is never a view of its frame (value-bytes.ts), so its buffer need not be looked up. */
const receivedBytesMin = 0x4000

export function markAsReceived({ buffer }: Uint8Array): void {
  received.add(buffer)
}

/** Returns bytes that never change, and that keep no much larger buffer alive. The caller must not modify them. */
export function lastingBytesOf(bytes: Uint8Array): Uint8Array {
  const isReceived = bytes.length >= receivedBytesMin && received.has(bytes.buffer)
  return isReceived ? (ownBytes(bytes) as Uint8Array) : new Uint8Array(bytes)
}

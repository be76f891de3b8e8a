/**
 * Reusable memory for the large values in replies to remote clients. V8 starts a full collection after about 10 MB of
 * new buffers, which would cost more than the rest of a large read. Bytes that are never returned are merely collected.
 */
import { type Block, Blocks } from './blocks.ts'
import { roomFor } from './bytes.ts'

/** Every channel copies a value above this size, whereas structured clone would expose a smaller value's whole block. */
export const lentBytesMin = 0x4001

const memory = new Blocks<Uint8Array>({ min: lentBytesMin, max: lentBytesMin }, (length) => new Uint8Array(length))
const lent = new WeakMap<Uint8Array, Block>()

/** Like `roomFor`. A large result may be passed to `returnBytes` once nothing reads it any more. */
export function lendBytes(length: number): Uint8Array {
  if (length < lentBytesMin) return roomFor(length)
  const block = memory.hold(length)
  block.used = block.bytes.length
  const bytes = block.bytes.subarray(0, length)
  lent.set(bytes, block)
  return bytes
}

/** Does nothing for bytes that are not lent. */
export function returnBytes(bytes: Uint8Array): void {
  const block = lent.get(bytes)
  if (block !== undefined && lent.delete(bytes)) memory.release(block)
}

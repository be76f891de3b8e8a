/**
 * Estimates the encoded size of a call, reply or event without encoding it. The estimate, called the weight, is
 * accurate enough to limit buffers and frame sizes.
 */
import { isBytes } from '../../base/byte-classes.ts'

const leafBytes = 8

export function weightOf(value: unknown): number {
  if (typeof value === 'string') return value.length + leafBytes
  if (typeof value !== 'object' || value === null) return leafBytes
  if (isBytes(value)) return value.length + leafBytes
  let weight = leafBytes
  // Avoid `Object.values`, which allocates an array per object: a call may contain thousands of operations.
  if (Array.isArray(value)) for (const part of value) weight += weightOf(part)
  else
    for (const name in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form of the check, but not `Object.hasOwn`.
      if (!Object.prototype.hasOwnProperty.call(value, name)) continue
      const part = (value as Record<string, unknown>)[name]
      weight += typeof part === 'string' || typeof part === 'object' ? weightOf(part) : leafBytes
    }
  return weight
}

/** The maximum size of a message that a member accepts from a client, in bytes. */
export const callBytesMax: number = 16 * 1024 * 1024
/**
 * The maximum size of a message that a client accepts from a member. Replies can be much larger than calls, because a
 * znode may have many children.
 */
export const answerBytesMax: number = 256 * 1024 * 1024

/**
 * The maximum weight (estimated size) of a single call. Larger calls are rejected before they are sent. The limit is
 * under a third of `callBytesMax`, because the estimate counts a character as one byte although it may take three.
 */
export const callWeightMax: number = 5 * 1024 * 1024

/**
 * The maximum estimated size of a frame, in bytes. A larger call, reply or event is sent in a frame of its own. A full
 * frame holds hundreds of small calls and takes about a millisecond to process.
 */
export const frameWeightMax: number = 64 * 1024

/** The range of the send window, which limits the unacknowledged weight in each direction. */
export const windowWeightMin: number = frameWeightMax
export const windowWeightMax: number = 4 * 1024 * 1024

/**
 * Lets the garbage collector free large buffers while they are young.
 *
 * V8 collects its young generation when that is full, but a buffer's bytes lie outside the heap and do not fill it. They
 * count towards the next full collection instead. A member that handles large values allocates little else, so it would
 * collect its whole heap after every 12 MB of buffers, which takes half of its CPU time. With as much garbage on the
 * heap, a cheap collection of the young generation comes first, as in a process that parses the values.
 */

/** The garbage is allocated in pieces of this size. The requests for smaller values make enough garbage themselves. */
export const largeBufferBytes = 0x2000
const bytesPerElement = 8

/** Keeps the compiler from removing the allocations. */
const garbage: { last?: unknown } = {}

/** Call this after allocating short-lived buffers of this total length. */
export function matchBuffers(length: number): void {
  for (let left = length; left >= largeBufferBytes; left -= largeBufferBytes) {
    // oxlint-disable-next-line no-new-array -- `Array.from` would visit every element
    garbage.last = new Array(largeBufferBytes / bytesPerElement)
  }
}

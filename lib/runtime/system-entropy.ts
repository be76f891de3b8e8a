/** The production source of randomness: cryptographically secure bytes, and `Math.random` for jitter. */
import { randomBytes } from 'node:crypto'
import type { Entropy } from '../ports/entropy.ts'
import { setImmediate } from '../system/ambient.ts'

/** The number of random bytes generated at once. Generating this many takes about as long as generating one. */
const poolBytes = 1024

export class SystemEntropy implements Entropy {
  /**
   * A pool of random bytes for later calls in the same event-loop turn, because an application may start hundreds of
   * recipes at once. The pool is discarded after the turn, so that virtual machines cloned from one snapshot do not
   * return the same bytes.
   */
  #pool: Uint8Array | undefined
  #used = 0

  bytes(length: number): Uint8Array {
    if (length > poolBytes) return new Uint8Array(randomBytes(length))
    if (this.#pool === undefined) setImmediate(() => this.#forget())
    if (this.#pool === undefined || this.#used + length > poolBytes) {
      this.#pool = randomBytes(poolBytes)
      this.#used = 0
    }
    this.#used += length
    // Copy the bytes, because a Buffer slice would share the pool's memory.
    return new Uint8Array(this.#pool.subarray(this.#used - length, this.#used))
  }

  random(): number {
    return Math.random()
  }

  #forget(): void {
    this.#pool = undefined
  }
}

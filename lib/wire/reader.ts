/**
 * A CBOR (RFC 8949) reader for exactly the subset that the writer produces: no maps, tags or indefinite lengths. The
 * caller requests each item by type, so the schema rather than the input controls recursion and allocation. Invalid
 * input throws `COORD_PROTOCOL`.
 */

import { uint32At } from '../base/bytes.ts'
import { malformed } from '../base/errors.ts'
import { double, follows, long, major, simple } from './items.ts'

/** The maximum number of UTF-8 bytes per UTF-16 code unit. A surrogate pair takes four bytes. */
const bytesPerCharacterMax = 3

/** Scratch space for decoding 64-bit numbers. */
const number = new DataView(new ArrayBuffer(8))

export class Reader {
  readonly #bytes: Buffer
  /** Cached, because the getter is a native call. */
  #buffer: ArrayBufferLike | undefined
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  /** The input as a plain `Uint8Array`, which is twice as fast to slice as a `Buffer`. */
  get source(): Uint8Array {
    const { buffer, byteOffset, length } = this.#bytes
    return new Uint8Array(buffer, byteOffset, length)
  }

  /** The offset of the next item. Assign an earlier offset to rewind. */
  get at(): number {
    return this.#at
  }

  set at(offset: number) {
    this.#at = offset
  }

  /** Consumes the `expected` bytes if they come next, and returns whether they did. */
  follows(expected: readonly number[]): boolean {
    const at = this.#at
    for (let index = 0; index < expected.length; index += 1) {
      if (this.#bytes[at + index] !== expected[index]) return false
    }
    this.#at = at + expected.length
    return true
  }

  /** Skips a string and returns the start offset of its content. Afterwards, `at` is the end offset. */
  passText(lengthMax: number): number {
    return this.#take(this.#length(major.text, lengthMax * bytesPerCharacterMax))
  }

  /** Skips a byte string and returns the start offset of its content. Afterwards, `at` is the end offset. */
  passBytes(lengthMax: number): number {
    return this.#take(this.#length(major.bytes, lengthMax))
  }

  /** Consumes the next item and returns true if it is `undefined`. Otherwise consumes nothing and returns false. */
  nothing(): boolean {
    const isNothing = this.#bytes[this.#at] === simple.undefined
    if (isNothing) this.#at += 1
    return isNothing
  }

  boolean(): boolean {
    const byte = this.#bytes[this.#take(1)]
    return byte === simple.true || (byte !== simple.false && malformed('not a boolean'))
  }

  /** Reads a safe integer. */
  number(): number {
    const first = this.#bytes[this.#at] as number
    if (first < major.negative) return this.#count(major.natural)
    if (first < major.bytes) return -1 - this.#count(major.negative)
    if (first !== double) malformed('not a safe integer')
    this.#load(this.#take(9) + 1)
    const value = number.getFloat64(0)
    return Number.isSafeInteger(value) ? value : malformed('not a safe integer')
  }

  /** Reads a non-negative safe integer. */
  natural(): number {
    const value = this.number()
    return value >= 0 ? value : malformed('unexpected negative number')
  }

  /** Reads an integer from 0 to 2⁶³−1. */
  long(): bigint {
    const at = this.#take(9)
    if (this.#bytes[at] !== long || (this.#bytes[at + 1] as number) > 0x7f) malformed('not a 64-bit number')
    this.#load(at + 1)
    return number.getBigUint64(0)
  }

  text(lengthMax: number): string {
    const length = this.#length(major.text, lengthMax * bytesPerCharacterMax)
    const at = this.#take(length)
    // Passing `undefined` as the encoding selects UTF-8 and skips Node's lookup of the encoding by name.
    const value = this.#bytes.toString(undefined, at, at + length)
    return value.length <= lengthMax ? value : malformed(`string longer than ${lengthMax} characters`)
  }

  /** Reads a byte string as a view into the input, without copying. */
  bytes(lengthMax: number): Uint8Array {
    const length = this.#length(major.bytes, lengthMax)
    const at = this.#take(length)
    this.#buffer ??= this.#bytes.buffer
    return new Uint8Array(this.#buffer, this.#bytes.byteOffset + at, length)
  }

  /** Reads a byte string as a Latin-1 string. */
  latin1(lengthMax: number): string {
    const length = this.#length(major.bytes, lengthMax)
    const at = this.#take(length)
    return this.#bytes.toString('latin1', at, at + length)
  }

  /** Reads an array header and returns the number of items. */
  array(countMax: number): number {
    return this.#length(major.array, countMax)
  }

  #length(type: number, max: number): number {
    const length = this.#count(type)
    return length <= max ? length : malformed(`length ${length} exceeds the limit of ${max}`)
  }

  /**
   * Reads the header of a CBOR item of the given major type, and returns the length or integer value that it encodes.
   */
  #count(type: number): number {
    const bytes = this.#bytes
    const at = this.#take(1)
    const size = (bytes[at] as number) - type
    if (size >= 0 && size < follows.byte) return size
    if (size === follows.byte) return bytes[this.#take(1)] as number
    if (size === follows.short) {
      this.#take(2)
      return ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number)
    }
    return size === follows.integer ? uint32At(bytes, this.#take(4)) : malformed('unexpected item type')
  }

  #load(at: number): void {
    for (let index = 0; index < 8; index += 1) number.setUint8(index, this.#bytes[at + index] as number)
  }

  /** Consumes `length` bytes and returns their offset. */
  #take(length: number): number {
    const at = this.#at
    if (length > this.#bytes.length - at) malformed('unexpected end of input')
    this.#at = at + length
    return at
  }
}

/**
 * A lossless CBOR (RFC 8949) codec for plain values: undefined, null, booleans, numbers (including -0 and NaN),
 * bigints, strings, byte arrays, arrays and objects. Integers encoded in 64 bits or more decode as bigints, so numbers
 * beyond 32 bits are encoded as doubles.
 *
 * The decoder is safe for untrusted input: it checks lengths before allocating, limits the nesting depth, and prevents
 * prototype pollution. Input that is not exactly one value throws a `CoordError` with the code `COORD_PROTOCOL`.
 */
import { isBytes } from '../../base/byte-classes.ts'
import { copyOf } from '../../base/bytes.ts'
import { malformed } from '../../base/errors.ts'
import { type EncodedName, emptyLayout, type Layout, layoutAfter } from './layouts.ts'
import { asciiAt } from './short-strings.ts'

export const major = { natural: 0, negative: 1, bytes: 2, text: 3, array: 4, object: 5, tag: 6, simple: 7 } as const
const simple = { false: 0xf4, true: 0xf5, null: 0xf6, undefined: 0xf7, double: 0xfb } as const
/** The CBOR tags for bigints beyond 64 bits, and for strings with lone surrogates, which UTF-8 cannot represent. */
const tags = { positive: 2, negative: 3, units: 31 } as const
const depthMax = 64
/** Strings and byte arrays up to about this length are decoded in JavaScript, which is faster than a native call. */
const shortText = 48
/**
 * ASCII strings below this length, which includes most paths, are encoded in JavaScript. `TextEncoder` is slower
 * because it allocates an array.
 */
const shortWrittenText = 200

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

const firstBytes = 0x1000
const bufferBytesMax = 0x1_0000
/**
 * Byte arrays above this size are added to the output chunks (`parts`) directly instead of going through the scratch
 * buffer, which saves a copy.
 */
const smallBytesMax = 0x4000

/** The encoder's scratch buffer. When it is full, its contents are moved to `parts`. */
let buffer = new Uint8Array(firstBytes)
let view = new DataView(buffer.buffer)
let used = 0
let parts: Uint8Array[] = []

/**
 * Encodes a plain value as CBOR. Throws a `TypeError` for unsupported values such as functions, dates and cyclic
 * structures.
 */
export const valueToBytes = (value: unknown): Uint8Array => encodeWith(value, newBytes)

/** Like `valueToBytes`, but `allocate` provides the memory for the result. */
export function encodeWith(value: unknown, allocate: Allocate): Uint8Array {
  used = 0
  parts = []
  write(value, 0)
  parts.push(buffer.subarray(0, used))
  return concatenate(parts.splice(0), allocate)
}

type Allocate = (length: number) => Uint8Array

const newBytes: Allocate = (length) => new Uint8Array(length)

export function concatenate(chunks: readonly Uint8Array[], allocate: Allocate = newBytes): Uint8Array {
  const whole = allocate(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

function endPart(): void {
  if (used > 0) parts.push(buffer.slice(0, used))
  used = 0
}

/** The caller must not modify `bytes` afterwards, because a large byte string in the result may be a view of them. */
export function valueFromBytes(bytes: Uint8Array): unknown {
  const reader = new ValueReader(bytes)
  const value = reader.read(0)
  reader.requireEnd()
  return value
}

function write(value: unknown, depth: number): void {
  if (depth > depthMax) throw new TypeError(`a message must not be nested more than ${depthMax} levels deep`)
  switch (typeof value) {
    case 'undefined':
      writeByte(simple.undefined)
      break
    case 'boolean':
      writeByte(value ? simple.true : simple.false)
      break
    case 'number':
      writeNumber(value)
      break
    case 'bigint':
      writeBigint(value)
      break
    case 'string':
      writeText(value)
      break
    case 'object':
      writeObject(value, depth)
      break
    default:
      throw new TypeError(`a message must not contain a ${typeof value}`)
  }
}

function writeObject(value: object | null, depth: number): void {
  if (value === null) {
    writeByte(simple.null)
  } else if (isBytes(value)) {
    writeHead(major.bytes, value.length)
    writeBytes(value)
  } else if (Array.isArray(value)) {
    writeHead(major.array, value.length)
    for (const item of value) write(item, depth + 1)
  } else {
    writeFields(value as Record<string, unknown>, depth)
  }
}

function writeFields(value: Record<string, unknown>, depth: number): void {
  let left = namesOf(value).length
  let layout: Layout | undefined = emptyLayout
  writeHead(major.object, left)
  // In a `for...in` loop, V8 reads the fields without lookups. Inherited fields come last.
  // oxlint-disable-next-line guard-for-in -- `left` ends the loop before them
  for (const name in value) {
    if (left === 0) return
    left -= 1
    const field = value[name]
    layout &&= layoutAfter(layout, name)
    if (layout === undefined) writeText(name)
    else writeName(layout.last)
    write(field, depth + 1)
  }
}

function writeName(name: EncodedName): void {
  reserve(name.length + 3)
  name.writeAt(view, used)
  used += name.length
}

function namesOf(value: object): readonly string[] {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== null && prototype !== Object.prototype)
    throw new TypeError('a message may contain only plain objects')
  return Object.keys(value)
}

function writeNumber(value: number): void {
  if (Number.isInteger(value) && Math.abs(value) <= 0xffff_ffff && !Object.is(value, -0)) {
    if (value >= 0) writeHead(major.natural, value)
    else writeHead(major.negative, -1 - value)
    return
  }
  reserve(9)
  buffer[used] = simple.double
  view.setFloat64(used + 1, value)
  used += 9
}

function writeBigint(value: bigint): void {
  const magnitude = value < 0n ? -1n - value : value
  if (magnitude <= 0xffff_ffff_ffff_ffffn) {
    reserve(9)
    buffer[used] = ((value < 0n ? major.negative : major.natural) << 5) | 27
    view.setBigUint64(used + 1, magnitude)
    used += 9
    return
  }
  const digits = magnitude.toString(16)
  const hex = digits.padStart(digits.length + (digits.length % 2), '0')
  writeHead(major.tag, value < 0n ? tags.negative : tags.positive)
  writeHead(major.bytes, hex.length / 2)
  writeBytes(Uint8Array.from({ length: hex.length / 2 }, (_, at) => Number.parseInt(hex.slice(at * 2, at * 2 + 2), 16)))
}

function writeText(value: string): void {
  if (value.length < shortWrittenText && writeAscii(value)) return
  if (!value.isWellFormed()) {
    writeHead(major.tag, tags.units)
    writeHead(major.bytes, value.length * 2)
    writeBytes(unitsOf(value))
    return
  }
  const bytes = encoder.encode(value)
  writeHead(major.text, bytes.length)
  writeBytes(bytes)
}

function unitsOf(value: string): Uint8Array {
  const units = new DataView(new ArrayBuffer(value.length * 2))
  for (let index = 0; index < value.length; index += 1) units.setUint16(index * 2, value.charCodeAt(index))
  return new Uint8Array(units.buffer)
}

function writeAscii(value: string): boolean {
  reserve(value.length + 2)
  const start = used
  writeHead(major.text, value.length)
  for (let index = 0; index < value.length; index += 1) {
    const code = value.charCodeAt(index)
    if (code > 0x7f) {
      used = start
      return false
    }
    buffer[used + index] = code
  }
  used += value.length
  return true
}

function writeHead(type: number, count: number): void {
  reserve(5)
  if (count < 24) {
    buffer[used] = (type << 5) | count
    used += 1
  } else if (count <= 0xff) {
    buffer[used] = (type << 5) | 24
    buffer[used + 1] = count
    used += 2
  } else if (count <= 0xffff) {
    buffer[used] = (type << 5) | 25
    view.setUint16(used + 1, count)
    used += 3
  } else {
    buffer[used] = (type << 5) | 26
    view.setUint32(used + 1, count)
    used += 5
  }
}

function writeByte(byte: number): void {
  reserve(1)
  buffer[used] = byte
  used += 1
}

function writeBytes(bytes: Uint8Array): void {
  if (bytes.length > smallBytesMax) {
    endPart()
    parts.push(bytes)
    return
  }
  reserve(bytes.length)
  buffer.set(bytes, used)
  used += bytes.length
}

/** Ensures that the scratch buffer has room for `length` more bytes. `length` must be less than `bufferBytesMax`. */
function reserve(length: number): void {
  if (used + length <= buffer.length) return
  if (buffer.length === bufferBytesMax) {
    endPart()
    return
  }
  const larger = new Uint8Array(bufferBytesMax)
  larger.set(buffer.subarray(0, used))
  buffer = larger
  view = new DataView(larger.buffer)
  reserve(length)
}

export class ValueReader {
  protected readonly bytes: Uint8Array
  protected readonly view: DataView
  /** The offset of the next unread byte. */
  protected at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  requireEnd(): void {
    if (this.at !== this.bytes.length) malformed('trailing bytes after the value')
  }

  read(depth: number): unknown {
    if (depth > depthMax) malformed('nesting too deep')
    const first = this.bytes[this.take(1)] as number
    const type = first >> 5
    const info = first & 0x1f
    switch (type) {
      case major.natural:
        return info === 27 ? this.#long() : this.count(info)
      case major.negative:
        return info === 27 ? -1n - this.#long() : -1 - this.count(info)
      case major.bytes:
        return this.#bytes(this.count(info))
      case major.text:
        return this.#text(this.count(info))
      case major.array:
        return this.#array(this.count(info), depth)
      case major.object:
        return this.#object(this.count(info), depth)
      case major.tag:
        return this.#tagged(this.count(info))
      default:
        return this.#simple(first)
    }
  }

  #simple(first: number): unknown {
    switch (first) {
      case simple.undefined:
        return undefined
      case simple.null:
        return null
      case simple.true:
        return true
      case simple.false:
        return false
      case simple.double:
        return this.view.getFloat64(this.take(8))
      default:
        return malformed('unknown item type')
    }
  }

  #array(count: number, depth: number): unknown[] {
    this.#requireItems(count)
    const items: unknown[] = []
    for (let index = 0; index < count; index += 1) items.push(this.read(depth + 1))
    return items
  }

  #object(count: number, depth: number): Record<string, unknown> {
    this.#requireItems(count * 2)
    const known: unknown[] = []
    let layout = emptyLayout
    while (known.length < count) {
      const longer = this.#layoutAfter(layout)
      if (longer === undefined) break
      layout = longer
      known.push(this.read(depth + 1))
    }
    if (known.length === count && layout.build !== undefined) return layout.build(known)
    const value: Record<string, unknown> = {}
    for (let index = 0; index < known.length; index += 1) value[layout.names[index] as string] = known[index]
    for (let index = known.length; index < count; index += 1) value[this.#name(depth)] = this.read(depth + 1)
    return value
  }

  /** Consumes the next field name if it continues the layout. */
  #layoutAfter({ longer }: Layout): Layout | undefined {
    for (const layout of longer) {
      if (!layout.last.isAt(this.view, this.at, this.left)) continue
      this.at += layout.last.length
      return layout
    }
    return undefined
  }

  /** Rejects an item count that the remaining input cannot hold, since each item takes at least one byte. */
  #requireItems(count: number): void {
    if (count > this.left) malformed('unexpected end of input')
  }

  /** Reads an object key, which must be a string other than `__proto__`. */
  #name(depth: number): string {
    const name = this.read(depth + 1)
    if (typeof name !== 'string' || name === '__proto__') malformed('invalid field name')
    return name
  }

  #tagged(tag: number): unknown {
    const first = this.bytes[this.take(1)] as number
    if (first >> 5 !== major.bytes) malformed('a tag must be followed by a byte string')
    const part = this.#part(this.count(first & 0x1f))
    if (tag === tags.units && part.length % 2 === 0) {
      let text = ''
      for (let at = 0; at < part.length; at += 2) {
        text += String.fromCharCode(((part[at] as number) << 8) | (part[at + 1] as number))
      }
      return text
    }
    if ((tag !== tags.positive && tag !== tags.negative) || part.length === 0 || part.length > 1024) {
      malformed('an unknown tag')
    }
    const magnitude = BigInt(`0x${Array.from(part, (byte) => byte.toString(16).padStart(2, '0')).join('')}`)
    return tag === tags.positive ? magnitude : -1n - magnitude
  }

  /** Like the result of a local read, a byte string may share its buffer with other bytes (base/bytes.ts). */
  #bytes(length: number): Uint8Array {
    const at = this.take(length)
    if (length > shortText) {
      const part = new Uint8Array(this.view.buffer, this.view.byteOffset + at, length)
      return length > smallBytesMax && this.keepsView(part) ? part : copyOf(part)
    }
    const copy = new Uint8Array(length)
    for (let index = 0; index < length; index += 1) copy[index] = this.bytes[at + index] as number
    return copy
  }

  /** Whether a large byte string is returned as a view, which keeps the whole message in memory. */
  protected keepsView({ buffer, length }: Uint8Array): boolean {
    return buffer.byteLength <= 16 * length
  }

  #text(length: number): string {
    const at = this.take(length)
    const short = length < shortText ? asciiAt(this.bytes, at, length) : undefined
    return short ?? this.#decoded(at, length)
  }

  #decoded(at: number, length: number): string {
    try {
      return decoder.decode(this.bytes.subarray(at, at + length))
    } catch {
      return malformed('invalid UTF-8 in a string')
    }
  }

  /** Reads the argument of a CBOR item header: a length, an item count or an integer value. */
  protected count(info: number): number {
    if (info < 24) return info
    if (info === 24) return this.view.getUint8(this.take(1))
    if (info === 25) return this.view.getUint16(this.take(2))
    return info === 26 ? this.view.getUint32(this.take(4)) : malformed('an unknown length')
  }

  #long(): bigint {
    return this.view.getBigUint64(this.take(8))
  }

  #part(length: number): Uint8Array {
    const at = this.take(length)
    return this.bytes.subarray(at, at + length)
  }

  protected get left(): number {
    return this.bytes.length - this.at
  }

  /** Consumes `length` bytes and returns the offset at which they start. */
  protected take(length: number): number {
    if (length > this.left) malformed('unexpected end of input')
    const at = this.at
    this.at += length
    return at
  }
}

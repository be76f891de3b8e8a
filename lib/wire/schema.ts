/**
 * Schemas map values to positional CBOR arrays and back. Values are written and read directly, without intermediate
 * arrays, because encoding and decoding account for most of a member's allocations. Every decoded field is checked for
 * type, size and count. The input never controls allocation sizes, property names or recursion depth. Invalid input
 * throws `COORD_PROTOCOL`, and the connection that delivered the input is closed.
 *
 * Decoded byte strings are views into the input buffer, unless the field uses the `copied` schema.
 */
import { valueCopyOf } from '../base/bytes.ts'
import { malformed } from '../base/errors.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export interface Schema<T> {
  readonly write: (writer: Writer, value: T) => void
  readonly read: (reader: Reader) => T
  /** Whether the field may be omitted at the end of a struct. */
  readonly isOptional?: boolean
}

export const boolean: Schema<boolean> = {
  write: (writer, value) => writer.boolean(value),
  read: (reader) => reader.boolean(),
}

/** A non-negative safe integer. */
export const natural: Schema<number> = {
  write: (writer, value) => writer.number(value),
  read: (reader) => reader.natural(),
}

/** A safe integer of either sign. */
export const integer: Schema<number> = {
  write: (writer, value) => writer.number(value),
  read: (reader) => reader.number(),
}

/** A 64-bit integer from 0 to 2⁶³−1. */
export const long: Schema<bigint> = {
  write: (writer, value) => writer.long(value),
  read: (reader) => reader.long(),
}

/**
 * A schema for a non-negative 64-bit integer that is converted to a branded type, such as a zxid, by calling `from`.
 */
export function branded<T extends bigint>(from: (value: bigint) => T): Schema<T> {
  return { write: long.write, read: (reader) => from(reader.long()) }
}

export function text(lengthMax: number): Schema<string> {
  return {
    write: (writer, value) => writer.text(value),
    read: (reader) => reader.text(lengthMax),
  }
}

/** A message for people. A longer message is cut, because the reader would reject it. */
export function cutText(lengthMax: number): Schema<string> {
  return { ...text(lengthMax), write: (writer, value) => writer.text(value.slice(0, lengthMax).toWellFormed()) }
}

export function bytes(lengthMax: number): Schema<Uint8Array> {
  return {
    write: (writer, value) => writer.bytes(value),
    read: (reader) => reader.bytes(lengthMax),
  }
}

/** A byte string that is copied on decoding, so that it can outlive the frame. */
export function copied(lengthMax: number): Schema<Uint8Array> {
  return {
    write: (writer, value) => writer.bytes(value),
    read: (reader) => valueCopyOf(reader.bytes(lengthMax)),
  }
}

/** A byte string that is represented in memory as a Latin-1 string. */
export function latin1(lengthMax: number): Schema<string> {
  return {
    write: (writer, value) => writer.latin1(value),
    read: (reader) => reader.latin1(lengthMax),
  }
}

/** A string enum that is encoded as its index, so the list of values is append-only. */
export function oneOf<const T extends string>(values: readonly T[]): Schema<T> {
  return {
    write: (writer, value) => writer.number(values.indexOf(value)),
    read: (reader) => values[reader.number()] ?? malformed(`not one of ${values.join(', ')}`),
  }
}

export function optional<T>(schema: Schema<T>): Schema<T | undefined> {
  return {
    isOptional: true,
    write: (writer, value) => (value === undefined ? writer.nothing() : schema.write(writer, value)),
    read: (reader) => (reader.nothing() ? undefined : schema.read(reader)),
  }
}

/** A schema for a field that must always be undefined. Decoding fails if the field has a value. */
export function unset<T>(): Schema<T | undefined> {
  return optional<T>({
    write: (writer) => writer.nothing(),
    read: () => malformed('unexpected value in an unused field'),
  })
}

export function list<T>(schema: Schema<T>, countMax: number): Schema<readonly T[]> {
  return {
    write: (writer, values) => {
      writer.array(values.length)
      for (const value of values) schema.write(writer, value)
    },
    read: (reader) => {
      const values: T[] = []
      for (let left = reader.array(countMax); left > 0; left -= 1) values.push(schema.read(reader))
      return values
    },
  }
}

type Fields<T> = { readonly [K in keyof T]-?: Schema<T[K]> }

export interface Struct<T extends object> extends Schema<T> {
  /** Reads the fields into an existing object. */
  readInto(value: object, reader: Reader): T
  /** A fast path that reads a complete union variant, including its discriminant. */
  readonly readVariant?: ((reader: Reader) => T) | undefined
}

/**
 * Creates a schema for a struct whose fields are encoded in declaration order. Trailing undefined fields are omitted,
 * so a new version can append optional fields, and older readers keep working as long as those fields are unset
 * (lib/VERSIONS.md).
 *
 * `make` is an optional specialized decoder for structs that are frequent variants of a union. It builds the whole
 * object, including the discriminant, twice as fast as the generic decoder. Its `count` argument is the number of
 * encoded fields. `writeUsual` is the encoder's counterpart. It returns false to leave a value to the generic encoder.
 */
export function struct<T extends object>(
  fields: Fields<T>,
  make?: (reader: Reader, count: number) => T,
  writeUsual?: (writer: Writer, value: T) => boolean,
): Struct<T> {
  const keys = Object.keys(fields) as (keyof T)[]
  const schemas = Object.values(fields) as Schema<unknown>[]
  const countMin = schemas.findLastIndex(({ isOptional }) => isOptional !== true) + 1
  const countOf = (reader: Reader): number => {
    const count = reader.array(keys.length)
    return count >= countMin ? count : malformed('a struct lacks required fields')
  }
  // Use plain loops for speed: `readInto` and `write` account for a quarter of the CPU time that a follower spends on
  // each write.
  const readInto = (target: object, reader: Reader): T => {
    const value = target as T
    const count = countOf(reader)
    for (let index = 0; index < count; index += 1) {
      const field = (schemas[index] as Schema<unknown>).read(reader)
      if (field !== undefined) value[keys[index] as keyof T] = field as T[keyof T]
    }
    return value
  }
  return {
    write: (writer, value) => {
      if (writeUsual?.(writer, value) === true) return
      let { length } = keys
      while (length > 0 && value[keys[length - 1] as keyof T] === undefined) length -= 1
      writer.array(length)
      for (let index = 0; index < length; index += 1) {
        ;(schemas[index] as Schema<unknown>).write(writer, value[keys[index] as keyof T])
      }
    },
    read: (reader) => readInto({}, reader),
    readInto,
    readVariant: make && ((reader) => make(reader, countOf(reader))),
  }
}

/**
 * A discriminated union. The discriminant is encoded as the variant's index, so the list of variants is append-only.
 */
export function union<T extends object, D extends keyof T & string>(
  discriminant: D,
  variants: { readonly [K in T[D] & string]: Struct<Omit<Extract<T, Record<D, K>>, D>> },
): Schema<T> {
  const names = Object.keys(variants) as (T[D] & string)[]
  const schemas = names.map((name) => variants[name] as unknown as Struct<object>)
  const indexOf = new Map<string, number>(names.map((name, index) => [name, index]))
  return {
    write: (writer, value) => {
      const index = indexOf.get(value[discriminant] as string)
      if (index === undefined) malformed(`no variant ${String(value[discriminant])}`)
      writer.array(2)
      writer.number(index)
      ;(schemas[index] as Struct<object>).write(writer, value)
    },
    read: (reader) => {
      const index = reader.array(2) === 2 ? reader.number() : -1
      const schema = schemas[index] ?? malformed(`unknown ${discriminant} variant`)
      if (schema.readVariant !== undefined) return schema.readVariant(reader) as unknown as T
      // Assign the discriminant to an empty object, which is three times faster than an object literal with a computed
      // key.
      const value: Record<string, unknown> = {}
      value[discriminant] = names[index]
      return schema.readInto(value, reader) as unknown as T
    },
  }
}

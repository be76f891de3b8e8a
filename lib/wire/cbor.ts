/**
 * Encodes and decodes values as CBOR according to a schema (schema.ts). Structures are positional arrays, never maps.
 */
import { assert, CoordError, malformed } from '../base/errors.ts'
import { Reader } from './reader.ts'
import type { Schema } from './schema.ts'
import { Writer } from './writer.ts'

/** The writer that all encode calls share. Because it is shared, encoding is not reentrant. */
const writer = new Writer()

export function encode<T>(schema: Schema<T>, value: T): Uint8Array {
  return written((to) => schema.write(to, value))
}

/** Calls `write` with the shared writer and returns a copy of the bytes, which may contain several items. */
export function written(write: (writer: Writer) => void): Uint8Array {
  requireIdle()
  try {
    write(writer)
    return writer.take()
  } finally {
    writer.clear()
  }
}

/** Encodes an array whose length is not known in advance. `write` writes the items, and returns their number. */
export function writtenArray(write: (writer: Writer) => number): Uint8Array {
  requireIdle()
  try {
    return writer.takeArray(write(writer))
  } finally {
    writer.clear()
  }
}

function requireIdle(): void {
  assert(writer.isEmpty, 'encode is not reentrant: another value is being written')
}

/** Decodes a value. Throws `COORD_PROTOCOL` unless `bytes` contains exactly one value of the schema. */
export function decode<T>(schema: Schema<T>, bytes: Uint8Array): T {
  return readWhole(bytes, schema.read)
}

/** Decodes `bytes` with `read`. Throws `COORD_PROTOCOL` if `read` fails or leaves trailing bytes. */
export function readWhole<T>(bytes: Uint8Array, read: (reader: Reader) => T): T {
  const reader = new Reader(bytes)
  try {
    const value = read(reader)
    return reader.isAtEnd ? value : malformed('trailing bytes after the value')
  } catch (cause) {
    // The input is untrusted, so treat any failure as malformed data rather than as a bug.
    if (cause instanceof CoordError) throw cause
    throw new CoordError('COORD_PROTOCOL', 'malformed data: the format is not supported by this version', {
      cause,
    })
  }
}

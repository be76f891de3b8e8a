/**
 * Validators for untrusted messages. A `Shape` is a schema with two parts: a predicate that validates the decoded
 * value, and a `DecodeSchema` with the size limits that the decoder enforces while reading
 * (remote/protocol/shaped-reading.ts). Because the limits apply during decoding, an oversized message costs no more to
 * process than a legitimate message. Shapes check only structure. Semantic validation happens later, when the session
 * handles the request.
 */
import { isBytes } from './byte-classes.ts'

/**
 * The structure that the decoder accepts: a leaf of at most `bytesMax` bytes, a list, an object with the given fields,
 * a discriminated union, or an arbitrary value with at most `countMax` nested values.
 */
export type DecodeSchema =
  | { readonly kind: 'leaf'; readonly bytesMax: number }
  | { readonly kind: 'list'; readonly item: DecodeSchema; readonly countMax: number }
  | { readonly kind: 'object'; readonly fields: ReadonlyMap<string, DecodeSchema> }
  | { readonly kind: 'union'; readonly by: string; readonly variants: ReadonlyMap<string, DecodeSchema> }
  | { readonly kind: 'anything'; readonly countMax: number }

export interface Shape {
  readonly accepts: (value: unknown) => boolean
  readonly schema: DecodeSchema
}

/** The default size limit in bytes for a scalar value. Numbers, booleans and `undefined` need at most nine bytes. */
const small = 64

export const leaf = (accepts: (value: unknown) => boolean, bytesMax: number = small): Shape => ({
  accepts,
  schema: { kind: 'leaf', bytesMax },
})

/**
 * The maximum number of encoded bytes per UTF-16 code unit. Surrogates stay below this bound: a pair (two code units)
 * takes four bytes, and a lone surrogate takes two bytes (remote/protocol/value-bytes.ts).
 */
const bytesPerCharacterMax = 3

export const text = (lengthMax: number): Shape =>
  leaf((value) => typeof value === 'string' && value.length <= lengthMax, lengthMax * bytesPerCharacterMax)

/**
 * A schema for a well-formed Unicode string (no lone surrogates). Strings in log entries must be well-formed, because
 * replication would replace a lone surrogate with U+FFFD.
 */
export const wholeText = (lengthMax: number): Shape =>
  where(text(lengthMax), (value) => (value as string).isWellFormed())

export const boolean: Shape = leaf((value) => typeof value === 'boolean')
export const integer: Shape = leaf((value) => Number.isSafeInteger(value))
export const natural: Shape = leaf((value) => Number.isSafeInteger(value) && (value as number) >= 0)
export const number: Shape = leaf((value) => typeof value === 'number' && !Number.isNaN(value))
export const bigint: Shape = leaf((value) => typeof value === 'bigint')
export const anyText: Shape = text(Number.POSITIVE_INFINITY)
/** A timestamp in milliseconds, on any clock. */
export const time: Shape = leaf((value) => Number.isFinite(value))
/** A non-negative 64-bit integer, such as a zxid or a session id. */
export const long: Shape = leaf((value) => typeof value === 'bigint' && value >= 0n && value >> 63n === 0n)

/**
 * Accepts any value that contains at most `countMax` nested values. Decoding is synchronous, so without this limit a
 * huge value would block the event loop.
 */
export const anything = (countMax: number): Shape => ({
  accepts: () => true,
  schema: { kind: 'anything', countMax },
})

export const bytes = (lengthMax: number): Shape =>
  leaf((value) => isBytes(value) && value.length <= lengthMax, lengthMax)

export const oneOf = (...values: readonly string[]): Shape => leaf((value) => values.includes(value as string))

/** Refines a shape with an additional condition. */
export const where = ({ accepts, schema }: Shape, condition: (value: unknown) => boolean): Shape => ({
  accepts: (value) => accepts(value) && condition(value),
  schema,
})

export const optional = ({ accepts, schema }: Shape): Shape => ({
  accepts: (value) => value === undefined || accepts(value),
  schema,
})

export const list = ({ accepts, schema }: Shape, countMax: number): Shape => ({
  accepts: (value) => {
    if (!Array.isArray(value) || value.length > countMax) return false
    // `every` would skip the holes of a sparse array, which are sent as `undefined`.
    for (const item of value) if (!accepts(item)) return false
    return true
  },
  schema: { kind: 'list', item: schema, countMax },
})

export const anyList = (item: Shape): Shape => list(item, Number.POSITIVE_INFINITY)

/** An object with a shape for each field of `T`. Unknown fields, which newer versions may send, are skipped. */
export const object = <T extends object>(fields: { readonly [K in keyof T]-?: Shape }): Shape => {
  const shapes = Object.entries<Shape>(fields)
  const checks = shapes.map(([name, { accepts }]) => ({ name, accepts }))
  return {
    accepts: (value) => {
      if (typeof value !== 'object' || value === null) return false
      for (const { name, accepts } of checks) if (!accepts((value as Record<string, unknown>)[name])) return false
      return true
    },
    schema: { kind: 'object', fields: new Map(shapes.map(([name, { schema }]) => [name, schema])) },
  }
}

/** A discriminated union. Each variant's shape describes the fields other than the discriminant. */
export const union = <T extends object, D extends keyof T & string>(
  discriminant: D,
  variants: { readonly [K in T[D] & string]: Shape },
): Shape => {
  const shapes = new Map(Object.entries<Shape>(variants))
  return {
    accepts: (value) => {
      const name = (value as Record<string, unknown> | null | undefined)?.[discriminant]
      return typeof name === 'string' && shapes.get(name)?.accepts(value) === true
    },
    schema: {
      kind: 'union',
      by: discriminant,
      variants: new Map([...shapes].map(([name, { schema }]) => [name, withField(schema, discriminant)])),
    },
  }
}

function withField(schema: DecodeSchema, name: string): DecodeSchema {
  if (schema.kind !== 'object') return schema
  return { kind: 'object', fields: new Map([[name, oneOf().schema], ...schema.fields]) }
}

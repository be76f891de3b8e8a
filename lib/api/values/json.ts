/**
 * Lossless JSON encoding. `JSON.stringify` turns a `Map`, promise or error into `{}`, turns NaN into null, and drops
 * functions. This module instead throws a TypeError with the path of the offending field. Objects with a `toJSON`
 * method, such as a `Date`, are serialized by calling that method. Undefined properties are omitted, because they read
 * back as undefined anyway.
 */
import { classOf, isObject, isPlain, isPromise, withArticle } from '../options/checks.ts'

/** Serializes a value as JSON. Throws a TypeError if the value would not round-trip. */
export function toJsonText(value: unknown): string {
  return isPlainJson(value, depthMax) ? JSON.stringify(value) : stringifyCarefully(value)
}

/** The depth limit of the fast path. Deeper and circular values use `stringifyCarefully`. */
const depthMax = 100

/**
 * Whether `JSON.stringify` is guaranteed to be lossless for the value. Most values qualify, and this check is cheaper
 * than a replacer.
 */
function isPlainJson(value: unknown, depth: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value === 'number') return Number.isFinite(value)
  if (!isObject(value) || depth === 0 || typeof value['toJSON'] === 'function') return false
  if (Array.isArray(value)) {
    // Use an index loop, because `every` would skip the holes of a sparse array.
    for (let index = 0; index < value.length; index++) if (!isPlainJson(value[index], depth - 1)) return false
    return true
  }
  if (!isPlain(value)) return false
  for (const key in value) if (value[key] !== undefined && !isPlainJson(value[key], depth - 1)) return false
  return true
}

function stringifyCarefully(root: unknown): string {
  /** The chain of objects from the root to the object being serialized. */
  const holders: unknown[] = []
  const keys: string[] = []
  const text = JSON.stringify(root, function (this: Record<string, unknown>, key, value: unknown) {
    while (holders.length > 0 && holders.at(-1) !== this) {
      holders.pop()
      keys.pop()
    }
    const problem = holders.includes(value) ? 'contains itself' : problemOf(value, this[key], Array.isArray(this))
    if (problem !== undefined) throw new TypeError(`${fieldPathOf([...keys, key])} ${problem}`)
    if (isObject(value)) {
      if (holders.length === 0) holders.push(this)
      holders.push(value)
      keys.push(key)
    }
    return value
  })
  if (text === undefined) throw new TypeError('data has a toJSON method that returns undefined')
  return text
}

/**
 * Describes why a value would not round-trip, or returns undefined if it would. `original` is the value before
 * `toJSON`.
 */
function problemOf(value: unknown, original: unknown, isInArray: boolean): string | undefined {
  if (value === undefined) return isInArray ? 'is undefined, which a JSON array cannot contain: use null' : undefined
  if (value === null) return isObject(original) && classOf(original) === 'Date' ? 'is an invalid Date' : undefined
  if (typeof value === 'number')
    return Number.isFinite(value) ? undefined : `is ${value}, which JSON cannot represent: use null or a string`
  if (typeof value === 'bigint') return `is a bigint, which JSON cannot represent: convert it to a string, ${orCbor}`
  if (typeof value === 'function') return 'is a function: did you forget to call it?'
  if (typeof value === 'symbol') return 'is a symbol, which JSON cannot represent'
  return isObject(value) ? problemOfObject(value) : undefined
}

const orCbor = "or use the value encoding 'cbor'"

function problemOfObject(value: object): string | undefined {
  if (isPromise(value)) return 'is a Promise: an await is missing'
  const name = classOf(value)
  if (name === 'Map') return `is a Map, which JSON cannot represent: convert it with Object.fromEntries(map), ${orCbor}`
  if (name === 'Set') return `is a Set, which JSON cannot represent: convert it with [...set], ${orCbor}`
  if (name === 'Error') return 'is an Error, which JSON cannot represent: store its message instead'
  if (ArrayBuffer.isView(value))
    return `is ${withArticle(name)}, which JSON cannot represent: convert it to base64, ${orCbor}`
  const isEmptied = !Array.isArray(value) && !isPlain(value) && !isBoxed(name) && Object.keys(value).length === 0
  return isEmptied ? `is ${withArticle(name)}, which JSON would serialize as {}: give it a toJSON method` : undefined
}

const isBoxed = (name: string): boolean => name === 'Number' || name === 'String' || name === 'Boolean'

/** Formats a field path, such as `data.limits[0]`. The first key belongs to the root value and is skipped. */
function fieldPathOf([, ...keys]: readonly string[]): string {
  return `data${keys.map((key) => (/^\d+$/.test(key) ? `[${key}]` : `.${key}`)).join('')}`
}

/**
 * The results of znode calls. They are plain objects that can be logged and serialized, with `toJSON` writing bigints
 * as strings.
 */

import { CoordError, type ErrorCode } from '../base/errors.ts'
import type { Stat } from '../core/tree/stat.ts'
import type { CallResult, ChildValue } from '../ports/session-link.ts'

/** The result of `getMode`. */
export interface NodeModeInfo {
  /** The kind of node. The mode of a sequential node is reported without `-sequential`. */
  readonly mode: 'persistent' | 'ephemeral' | 'container' | 'persistent-ttl'
  /** The time to live of a `persistent-ttl` node, in milliseconds. */
  readonly ttlMs?: number | undefined
  /** The node's metadata. */
  readonly stat: Stat
}

/** The result of one operation of a `multi`, by operation type. */
export type MultiResult<O> = O extends { type: 'create' }
  ? { readonly type: 'create'; readonly path: string; readonly stat: Stat }
  : O extends { type: 'setData' }
    ? { readonly type: 'setData'; readonly stat: Stat }
    : O extends { type: infer T }
      ? { readonly type: T }
      : never

/** The result of a single read in a `multiRead`, or an error if that read failed. */
export type MultiReadResult<O, V> =
  | { readonly type: 'error'; readonly error: CoordError }
  | (O extends { type: 'getData' }
      ? { readonly type: 'getData'; readonly data: V | undefined; readonly stat: Stat }
      : O extends { type: 'getChildren' }
        ? { readonly type: 'getChildren'; readonly children: string[]; readonly stat: Stat }
        : { readonly type: 'exists'; readonly stat: Stat | undefined })

const failure: unique symbol = Symbol('failure')

interface FailedRead {
  readonly type: 'error'
  readonly error: CoordError
  readonly [failure]?: ReadFailure
}

interface ReadFailure {
  readonly code: ErrorCode
  readonly path: string
  error: CoordError | undefined
}

/**
 * The descriptor of the lazily created `error` property. It is shared, so that all failed reads have the same V8 hidden
 * class.
 */
const lazyError: PropertyDescriptor = {
  enumerable: true,
  configurable: true,
  get(this: Required<FailedRead>): CoordError {
    const own = this[failure]
    own.error ??= new CoordError(own.code, undefined, { path: own.path })
    return own.error
  },
  set(this: Required<FailedRead>, error: CoordError): void {
    this[failure].error = error
  },
}
/** A custom `util.inspect` method. Without it, `console.log` would print `[Getter/Setter]` instead of the error. */
const inspectable: PropertyDescriptor = {
  value(this: FailedRead): object {
    return { ...this }
  },
}
const inspect = Symbol.for('nodejs.util.inspect.custom')

/**
 * Creates the result for a failed read in a `multiRead`. The error object is created on first access, because missing
 * nodes are common and capturing a stack trace is expensive.
 */
export function failedRead(code: ErrorCode, path: string): FailedRead {
  const result = { type: 'error' }
  Object.defineProperty(result, 'error', lazyError)
  Object.defineProperty(result, inspect, inspectable)
  Object.defineProperty(result, failure, { value: { code, path, error: undefined } satisfies ReadFailure })
  return result as FailedRead
}

/** Whether a read in a `multiRead` failed because the node does not exist. Avoids creating the lazy error object. */
export function isMissingNode(result: FailedRead): boolean {
  return (result[failure] ?? result.error).code === 'COORD_NO_NODE'
}

/** Narrows a result to the expected type, and throws `COORD_SYSTEM_ERROR` if it has another type. */
export function expect<T extends CallResult['type']>(result: CallResult, type: T): CallResult & { readonly type: T } {
  if (result.type === type) return result as CallResult & { readonly type: T }
  throw new CoordError('COORD_SYSTEM_ERROR', `expected a result of type ${type}, but received ${result.type}`)
}

/**
 * Adds a non-enumerable `toJSON` that writes bigint properties as strings, so that `JSON.stringify` accepts the object.
 */
export function withJson<T extends object>(value: T): T {
  Object.defineProperty(value, 'toJSON', { value: jsonOf, enumerable: false })
  return value
}

function jsonOf(this: object): unknown {
  return Object.fromEntries(
    Object.entries(this).map(([key, value]) => [key, typeof value === 'bigint' ? `${value}` : value]),
  )
}

/**
 * The stat object that is returned to the application. It is a class because a `toJSON` on the prototype is cheaper
 * than calling `withJson` for every read.
 */
class StatView implements Stat {
  readonly czxid: Stat['czxid']
  readonly mzxid: Stat['mzxid']
  readonly pzxid: Stat['pzxid']
  readonly ctime: number
  readonly mtime: number
  readonly version: number
  readonly cversion: number
  readonly aversion: number
  readonly ephemeralOwner: Stat['ephemeralOwner']
  readonly dataLength: number
  readonly numChildren: number

  constructor(stat: Stat) {
    this.czxid = stat.czxid
    this.mzxid = stat.mzxid
    this.pzxid = stat.pzxid
    this.ctime = stat.ctime
    this.mtime = stat.mtime
    this.version = stat.version
    this.cversion = stat.cversion
    this.aversion = stat.aversion
    this.ephemeralOwner = stat.ephemeralOwner
    this.dataLength = stat.dataLength
    this.numChildren = stat.numChildren
  }

  toJSON(): unknown {
    return jsonOf.call(this)
  }
}

/** Copies a stat for the application. */
export function statView(stat: Stat): Stat {
  return new StatView(stat)
}

/** Copies nested arrays and plain objects for the application, which may change what it receives. */
export function deepCopyOf<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(deepCopyOf) as T
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, deepCopyOf(part)])) as T
}

/** With `strictOrder`, the result of a read that would have reflected a later write. */
export const overtaken: CallResult = {
  type: 'error',
  code: 'COORD_CONNECTION_LOSS',
  reason: 'a later write of this client may have been applied before the read could be answered',
}

/** Splits the reply to a `getValues` read into views of the individual values. */
export function splitValues(result: CallResult): readonly ChildValue[] {
  const { data, lengths } = expect(result, 'values')
  const { buffer } = data
  let end = data.byteOffset
  return lengths.map((length) => {
    if (typeof length !== 'number') return length
    end += length
    return new Uint8Array(buffer, end - length, length)
  })
}

/** Like `splitValues`, for a reply with stats. */
export function splitNodes(result: CallResult): ({ data: Uint8Array | undefined; stat: Stat } | undefined)[] {
  const { stats = [] } = expect(result, 'values')
  return splitValues(result).map((value, index) => {
    const stat = stats[index]
    return stat === undefined || value === 'denied' ? undefined : { data: value ?? undefined, stat: statView(stat) }
  })
}

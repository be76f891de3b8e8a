/**
 * The messages that Socket.IO servers exchange, and their encoding.
 *
 * Messages are encoded as JSON, like the packets of Socket.IO's default parser, so clients receive the same values
 * whichever server they are connected to. Binary values and dates are extracted before encoding and stored with their
 * property paths. Unlike inline placeholders, these paths cannot collide with application data.
 */
import { isAnyArrayBuffer } from 'node:util/types'
import type { BroadcastFlags, Room } from 'socket.io-adapter'
import { parseStoredJson } from '../../lib/api/values/stored-json.ts'

/** Selects the sockets of a namespace that are in any of `rooms` (all sockets if it is empty) and in none of `except`. */
export interface Selection {
  readonly nsp: string
  readonly rooms: readonly Room[]
  readonly except: readonly Room[]
}

/** The state of a disconnected socket that connection state recovery restores. */
export interface SavedSession {
  readonly sid: string
  readonly pid: string
  readonly rooms: Room[]
  /** For each of `rooms`, the recovery offset at which the socket joined the room. */
  readonly joinOffsets: string[]
  readonly data: unknown
}

interface Emit extends Selection {
  /** The event name and its arguments. */
  readonly data: unknown[]
  readonly flags: BroadcastFlags
}

export type Broadcast = { readonly type: 'broadcast' } & Emit

type SocketCommand = Selection &
  (
    | { readonly type: 'join' | 'leave'; readonly targetRooms: Room[] }
    | { readonly type: 'disconnect'; readonly close: boolean }
  )

/** A message that every other server answers with a `response`. */
export type Query =
  | ({ readonly type: 'broadcastWithAck' } & Emit)
  | ({ readonly type: 'fetchSockets' } & Selection)
  | { readonly type: 'serverSideEmitWithAck'; readonly nsp: string; readonly data: unknown[] }
  /**
   * Asks every other server to flush its buffered messages. Each server sends its response after those messages, so the
   * requester has received them all by the time the response arrives.
   */
  | { readonly type: 'sync' }

/** A request that needs no replies. It completes when the sender receives it back from the topic. */
export type Marker =
  | { readonly type: 'hello' }
  /** Removes a saved session on all servers. Only the first claim in log order obtains the session. */
  | { readonly type: 'claim'; readonly nsp: string; readonly pid: string }

/** A reply to the message that the server `to` sent with the sequence number `request`. */
export interface Reply {
  /** A `response` is a server's own reply, sent once per request. An `ack` relays one client's acknowledgement. */
  readonly type: 'response' | 'ack'
  readonly to: string
  readonly request: number
  readonly values: unknown[]
  /** The reason why the server could not encode or buffer its reply. */
  readonly error?: string
}

/** The `error` of a reply that did not fit into the sender's buffer. */
export const overloadedText = 'another server has too many unpublished replies: send fewer requests at a time'

export type Message =
  | Broadcast
  | SocketCommand
  | Query
  | Marker
  | Reply
  | { readonly type: 'serverSideEmit'; readonly nsp: string; readonly data: unknown[] }
  | { readonly type: 'session'; readonly nsp: string; readonly session: SavedSession }

type Path = readonly (string | number)[]
/**
 * Describes a binary value or date that was extracted from a message before JSON encoding: its property path, its kind,
 * and its byte length or timestamp.
 */
type Attachment = readonly [path: Path, kind: 'binary' | 'date', value: number]

const lengthBytes = 4

function bytesIfBinary(value: object): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  return isAnyArrayBuffer(value) ? new Uint8Array(value) : undefined
}

/**
 * Encodes a message as length-prefixed JSON, followed by its binary attachments. Throws if the message cannot be
 * serialized as JSON.
 */
export function encodeMessage(message: Message): Buffer {
  const attachments: Attachment[] = []
  const binaries: Uint8Array[] = []
  const path: (string | number)[] = []
  const detachChild = (child: unknown, key: string | number): unknown => {
    if (typeof child !== 'object' || child === null) return child
    path.push(key)
    const detached = detach(child, true)
    path.pop()
    return detached
  }
  const detach = (value: object, callsToJson: boolean): unknown => {
    const bytes = bytesIfBinary(value)
    if (bytes !== undefined) {
      attachments.push([[...path], 'binary', bytes.length])
      binaries.push(bytes)
      return null
    }
    if (value instanceof Date && Number.isFinite(value.getTime())) {
      attachments.push([[...path], 'date', value.getTime()])
      return null
    }
    if (callsToJson && 'toJSON' in value && typeof value.toJSON === 'function') {
      const converted: unknown = value.toJSON()
      return typeof converted === 'object' && converted !== null ? detach(converted, false) : converted
    }
    if (Array.isArray(value)) return value.map(detachChild)
    if (value instanceof String || value instanceof Number || value instanceof Boolean) return value
    const copy: Record<string, unknown> = { ...value }
    for (const key of Object.keys(copy))
      copy[key] = typeof copy[key] === 'function' ? undefined : detachChild(copy[key], key)
    return copy
  }
  const text = JSON.stringify([detach(message, false), attachments])
  const head = Buffer.allocUnsafe(lengthBytes + Buffer.byteLength(text))
  head.writeUInt32BE(head.length - lengthBytes)
  head.write(text, lengthBytes)
  return binaries.length === 0 ? head : Buffer.concat([head, ...binaries])
}

const selectionArrays = ['rooms', 'except']

/** The properties that must be arrays, by message type. */
const requiredArrays = new Map<string, readonly string[]>(
  Object.entries({
    broadcast: [...selectionArrays, 'data'],
    broadcastWithAck: [...selectionArrays, 'data'],
    join: [...selectionArrays, 'targetRooms'],
    leave: [...selectionArrays, 'targetRooms'],
    disconnect: selectionArrays,
    fetchSockets: selectionArrays,
    serverSideEmit: ['data'],
    serverSideEmitWithAck: ['data'],
    response: ['values'],
    ack: ['values'],
    session: ['rooms', 'joinOffsets'],
    claim: [],
    hello: [],
    sync: [],
  } satisfies Record<Message['type'], readonly string[]>),
)

/** Rejects a malformed message, which would otherwise cause an uncaught exception on every server that applies it. */
function checkShape(message: Message): void {
  if (typeof message?.type !== 'string') throw new TypeError('the message has no type')
  const holder: object = message.type === 'session' ? message.session : message
  for (const name of requiredArrays.get(message.type) ?? [])
    if (!Array.isArray(Reflect.get(holder, name)))
      throw new TypeError(`the ${message.type} message has no ${name} array`)
}

/** Returns the server that an encoded reply is addressed to, without decoding the reply. Undefined for other messages. */
export const recipientOf = (bytes: Buffer): string | undefined =>
  /^\[\{"type":"(?:response|ack)","to":"(\w+)"/.exec(bytes.toString('latin1', lengthBytes, 64))?.[1]

/** Copies bytes that will be stored. A short `Buffer` is a part of Node's pool, and keeps all 8 KiB of it alive. */
export const unpooled = (bytes: Uint8Array): Buffer => Buffer.from(new Uint8Array(bytes).buffer)

/** Decodes a message. Binary values become `Buffer`s. Throws if the bytes are not a message. */
export function decodeMessage(bytes: Buffer): Message {
  let position = lengthBytes + bytes.readUInt32BE()
  const json = bytes.toString('utf8', lengthBytes, position)
  const [message, attachments] = parseStoredJson(json) as [Message, Attachment[]]
  const copy = (part: Buffer): Buffer => (message.type === 'session' ? unpooled(part) : Buffer.from(part))
  for (const [path, kind, value] of attachments) {
    let parent = message as unknown as Record<string | number, unknown>
    for (const [depth, key] of path.entries()) {
      if (!Object.hasOwn(parent, key))
        throw new TypeError('a binary or date attachment refers to a property that does not exist in the message')
      if (depth < path.length - 1) parent = parent[key] as typeof parent
      else parent[key] = kind === 'date' ? new Date(value) : copy(bytes.subarray(position, position + value))
    }
    if (kind === 'binary') position += value
  }
  checkShape(message)
  return message
}

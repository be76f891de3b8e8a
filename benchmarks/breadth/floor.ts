/**
 * The floor: the least work with which a Node.js client and server can offer a durable `set` and a `get`. It has one frame
 * per turn, reused buffers, a checksummed group commit and a Map, but no sessions, validation or checkpoints.
 *
 * A frame is a length and a list of messages. A message is a type, the lengths of a key and a value, and those two.
 */
import { once } from 'node:events'
import { constants, openSync, write, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'

export interface Floor {
  set(key: string, value: unknown): Promise<unknown>
  get<T>(key: string): Promise<T>
}

/** Calls `done` once the bytes may be reused. */
type Send = (bytes: Buffer, done: () => void) => void
type TakeFrame = (frame: Buffer) => void

const [setType, getType] = [1, 2]
const [lengthBytes, headBytes] = [4, 7]
const logBytes = 0x100_0000

/** Collects messages in a buffer that is reused once it has been written. */
class Outbox {
  readonly #spares: Buffer[] = []
  #bytes: Buffer = Buffer.allocUnsafeSlow(0x1_0000)
  #used = lengthBytes

  get isEmpty(): boolean {
    return this.#used === lengthBytes
  }

  add(type: number, key: string, value: string | Uint8Array): void {
    const used = this.#used
    const needed = used + headBytes + 3 * key.length + (typeof value === 'string' ? 3 : 1) * value.length
    if (needed > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes.subarray(0, used)], 2 * needed)
    const bytes = this.#bytes
    const keyBytes = key === '' ? 0 : bytes.write(key, used + headBytes)
    const at = used + headBytes + keyBytes
    let { length } = value
    if (typeof value !== 'string') bytes.set(value, at)
    else if (length > 0) length = bytes.write(value, at)
    bytes[used] = type
    bytes.writeUInt16BE(keyBytes, used + 1)
    bytes.writeUInt32BE(length, used + 3)
    this.#used = at + length
  }

  flush(send: Send): void {
    if (this.isEmpty) return
    const [bytes, used] = [this.#bytes, this.#used]
    bytes.writeUInt32BE(used - lengthBytes, 0)
    this.#bytes = this.#spares.pop() ?? Buffer.allocUnsafeSlow(bytes.length)
    this.#used = lengthBytes
    send(bytes.subarray(0, used), () => this.#spares.push(bytes))
  }
}

function eachMessage(frame: Buffer, take: (type: number, keyAt: number, start: number, end: number) => void): void {
  for (let at = lengthBytes; at < frame.length; ) {
    const start = at + headBytes + frame.readUInt16BE(at + 1)
    const end = start + frame.readUInt32BE(at + 3)
    take(frame[at] as number, at + headBytes, start, end)
    at = end
  }
}

/** Returns a function that splits chunks into frames. A frame is valid only during the call of `take`. */
function framing(take: TakeFrame): (chunk: Buffer) => void {
  let rest: Buffer = Buffer.allocUnsafeSlow(0x20_0000)
  let restBytes = 0
  return (chunk) => {
    let bytes = chunk
    if (restBytes > 0) {
      if (restBytes + chunk.length > rest.length) rest = Buffer.concat([rest], 2 * rest.length)
      rest.set(chunk, restBytes)
      bytes = rest.subarray(0, restBytes + chunk.length)
    }
    let at = 0
    while (at + lengthBytes <= bytes.length) {
      const end = at + lengthBytes + bytes.readUInt32BE(at)
      if (end > bytes.length) break
      take(bytes.subarray(at, end))
      at = end
    }
    if (at > 0 || bytes === chunk) bytes.copy(rest, 0, at)
    restBytes = bytes.length - at
  }
}

/** Returns a function that serves one client. */
function openStore(folder: string): (send: Send) => TakeFrame {
  writeFileSync(join(folder, 'log'), Buffer.alloc(logBytes), { flush: true })
  // A write with O_DSYNC includes the sync, which saves one trip to the thread pool.
  const log = openSync(join(folder, 'log'), constants.O_RDWR | constants.O_DSYNC)
  const [values, entries] = [new Map<string, Uint8Array>(), new Outbox()]
  let waiting: { readonly send: Send; readonly replies: Outbox }[] = []
  let [position, isWriting] = [0, false]

  function commit(): void {
    if (isWriting || waiting.length === 0) return
    const group = waiting
    waiting = []
    isWriting = true
    entries.flush((bytes, release) => {
      bytes.writeUInt32BE(crc32(bytes), 0)
      const at = position + bytes.length > logBytes ? 0 : position
      position = at + bytes.length
      write(log, bytes, 0, bytes.length, at, (error) => {
        if (error) throw error
        release()
        for (const { replies } of group) replies.add(setType, '', '')
        for (const { replies, send } of group) replies.flush(send)
        isWriting = false
        commit()
      })
    })
  }

  return (send) => {
    const client = { send, replies: new Outbox() }
    return (frame) => {
      eachMessage(frame, (type, keyAt, start, end) => {
        const key = frame.toString('utf8', keyAt, start)
        const old = values.get(key)
        if (type === getType) return client.replies.add(getType, '', old ?? 'null')
        const value = frame.subarray(start, end)
        if (old?.length === value.length) old.set(value)
        else values.set(key, new Uint8Array(value))
        entries.add(setType, key, value)
        waiting.push(client)
      })
      client.replies.flush(send)
      commit()
    }
  }
}

/** Listens on a WebSocket, as for remote clients, or else on a Unix socket. Resolves with the address. */
export async function serveFloor(folder: string, isRemote: boolean): Promise<string> {
  const serve = openStore(folder)
  if (isRemote) {
    const server = new (await import('ws')).WebSocketServer({ host: '127.0.0.1', port: 0 })
    server.on('connection', (socket) => socket.on('message', serve(socket.send.bind(socket))))
    await once(server, 'listening')
    return `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
  const server = createServer((socket) => socket.on('data', framing(serve(socket.write.bind(socket)))))
  await once(server.listen(join(folder, 'socket')), 'listening')
  return join(folder, 'socket')
}

async function dial(address: string, take: TakeFrame): Promise<Send> {
  if (address.startsWith('ws:')) {
    const socket = new (await import('ws')).WebSocket(address).on('message', take)
    await once(socket, 'open')
    return (bytes, done) => socket.send(bytes, done)
  }
  const [buffer, push] = [Buffer.allocUnsafeSlow(0x4_0000), framing(take)]
  const callback = (length: number): boolean => {
    push(buffer.subarray(0, length))
    return true
  }
  const socket = connect({ path: address, onread: { buffer, callback } })
  return (bytes, done) => socket.write(bytes, done)
}

/** Replies carry no ids, so a `get` must not be sent while a `set` is in flight. */
export async function connectFloor(address: string): Promise<Floor> {
  const calls = new Outbox()
  const pending: ((value: never) => void)[] = []
  const send = await dial(address, (frame) =>
    eachMessage(frame, (type, _, start, end) =>
      pending.shift()?.((type === setType || JSON.parse(frame.toString('utf8', start, end))) as never),
    ),
  )
  const flush = (): void => calls.flush(send)
  const call = <T>(type: number, key: string, text: string): Promise<T> =>
    new Promise((resolve) => {
      if (calls.isEmpty) process.nextTick(flush)
      calls.add(type, key, text)
      pending.push(resolve)
    })
  return { set: (key, value) => call(setType, key, JSON.stringify(value)), get: (key) => call(getType, key, '') }
}

import assert from 'node:assert/strict'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { Encoder } from 'cbor-x'
import { CoordError } from '../../../lib/base/errors.ts'
import { zxidZero } from '../../../lib/base/zxid.ts'
import type { Batch } from '../../../lib/core/zab/batch.ts'
import { memberIdFrom } from '../../../lib/core/zab/configuration.ts'
import type { Message } from '../../../lib/core/zab/message.ts'
import { Random } from '../../../lib/testing/random.ts'
import { decode, encode } from '../../../lib/wire/cbor.ts'
import { decodeHandshake, encodeHandshake, protocolVersion } from '../../../lib/wire/handshake.ts'
import { decodeBatch, encodeBatch } from '../../../lib/wire/log.ts'
import { decodeMessages, encodeMessage } from '../../../lib/wire/messages.ts'
import { natural, optional, struct } from '../../../lib/wire/schema.ts'
import { bare } from '../../support/bare.ts'
import { firstSeed } from '../../support/seeds.ts'
import { batches, messages as samples } from './samples.ts'

/** Returns the payload of a frame that contains the messages. */
function frameOf(...messages: Message[]): Buffer {
  return Buffer.concat(messages.map((message) => Buffer.concat(encodeMessage(message))))
}

const messages: readonly Message[] = Object.values(samples).flat()
const [sample] = batches as [Batch]
const { requests } = sample
const batch = (): Batch => ({ ...sample, encoded: undefined })

describe('the message codec', () => {
  it('reuses one buffer to encode forwarded requests', () => {
    const request: Message = { type: 'request', chunk: { requests } }
    const [, first] = encodeMessage(request)
    const bytes = first?.slice()
    const unknown = { type: 'request', chunk: { requests: [...requests, { type: 'unknown' }] } } as never
    assert.throws(() => encodeMessage(unknown), { code: 'COORD_PROTOCOL' })
    const [, second] = encodeMessage(request)
    assert.deepEqual(second?.slice(), bytes)
    assert.equal(second?.buffer, first?.buffer)
  })

  it('decodes several messages from one frame', () => {
    assert.deepEqual(decodeMessages(frameOf(...messages)).map(bare), messages.map(bare))
  })

  it('encodes a batch only once and reuses the bytes in a proposal', () => {
    const original = batch()
    const bytes = encodeBatch(original)
    assert.equal(encodeBatch(original), bytes)
    const [message] = decodeMessages(frameOf({ type: 'propose', batch: original, committed: zxidZero }))
    assert.ok(message?.type === 'propose')
    assert.deepEqual(message.batch.encoded === undefined ? [] : [...message.batch.encoded.bytes], [...bytes])
    assert.deepEqual(bare(decodeBatch(bytes)), bare(original))
  })

  it('copies the bytes of forwarded requests into a batch without re-encoding them', () => {
    const sent = frameOf({ type: 'request', chunk: { requests: requests.slice(-2) } })
    const [received] = decodeMessages(sent)
    assert.ok(received?.type === 'request')
    const own = { requests: requests.slice(0, 1) }
    const chunks = [own, received.chunk]
    const original: Batch = { ...batch(), requests: chunks.flatMap((chunk) => chunk.requests), chunks }
    const { encoded } = received.chunk
    assert.ok(encoded !== undefined && Buffer.from(encodeBatch(original)).includes(Buffer.from(encoded)))
    assert.equal(original.chunks, undefined, 'the frame that they came in is let go of')
    assert.deepEqual(bare(decodeBatch(encodeBatch(original))), bare({ ...original, chunks: undefined }))
    assert.deepEqual(bare(original.encoded?.read().requests), bare(original.requests))
  })

  it('copies snapshot record data, so that reusing the frame buffer does not corrupt the record', () => {
    const record = {
      kind: 'node',
      path: '/a',
      packed: '',
      longData: new Uint8Array(600).fill(1),
      acl: undefined,
    } as const
    const frame = new Uint8Array(frameOf({ type: 'snapshotChunk', index: 0, records: [record] }))
    const before = decodeMessages(frame).map(bare)
    const decoded = decodeMessages(frame)
    frame.fill(0)
    assert.deepEqual(decoded.map(bare), before)
  })

  const cbor = new Encoder({ useRecords: false, tagUint8Array: false })
  const hostile: Readonly<Record<string, Uint8Array>> = {
    'an indefinite-length array': Uint8Array.from([0x9f]),
    'an array of 112 million items': Uint8Array.from([0x9a, 0x06, 0xac, 0xfc, 0x00]),
    'a length beyond the frame': Uint8Array.from([0x5b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]),
    'deep nesting': new Uint8Array(200_000).fill(0x81),
    'a map': cbor.encode({ type: 'ping' }),
    'a __proto__ key': cbor.encode({ __proto__: { polluted: true }, constructor: 1 }),
    'an unknown message type': cbor.encode([9999, []]),
    'a string as the message type': cbor.encode(['constructor', []]),
    'too many fields': cbor.encode([25, [1, 2, 3, 4, 5, 6]]),
    'a number instead of bytes': cbor.encode([22, [7, 1n]]),
    'a negative zxid': cbor.encode([23, [-1n]]),
    'a zxid of 64 bits': cbor.encode([23, [2n ** 63n]]),
    'a fractional number': cbor.encode([26, [0.5]]),
    'a missing required field': cbor.encode([26, []]),
  }
  it("decodes an older version's pong, which has no digest field", () => {
    const [type] = cbor.decode(frameOf({ type: 'pong', round: 3 })) as [number]
    assert.deepEqual(decodeMessages(cbor.encode([type, [3]])), [{ type: 'pong', round: 3 }])
  })

  it('decodes a struct from a newer version as long as its added fields are unset', () => {
    const before = struct<{ readonly a: number }>({ a: natural })
    const later = struct<{ readonly a: number; readonly b?: number | undefined }>({ a: natural, b: optional(natural) })
    assert.deepEqual(decode(before, encode(later, { a: 1 })), { a: 1 })
    assert.deepEqual(decode(later, encode(before, { a: 1 })), { a: 1 })
    assert.throws(() => decode(before, encode(later, { a: 1, b: 2 })), { code: 'COORD_PROTOCOL' })
  })

  for (const [what, bytes] of Object.entries(hostile)) {
    it(`rejects a frame with ${what}`, () => {
      assert.throws(
        () => decodeMessages(bytes),
        (error) => error instanceof CoordError && error.code === 'COORD_PROTOCOL',
      )
      assert.equal(({} as { polluted?: boolean }).polluted, undefined)
    })
  }

  it('throws only CoordError on fuzzed input @slow', () => {
    const frame = new Uint8Array(frameOf(...messages))
    fuzz('fuzz', decodeMessages, (random) => frame.slice(random.between(0, 40), random.between(41, frame.length)))
  })
})

describe('the handshake codec @slow', () => {
  const introduction = {
    version: protocolVersion,
    id: memberIdFrom('a'),
    name: 'orders-1',
    address: 'ws://10.0.0.5:7400/embedded-coord',
    cluster: 'c',
    features: 1,
    incarnation: new Uint8Array(16).fill(1),
    nonce: new Uint8Array(16).fill(2),
  }
  const proof = new Uint8Array(32).fill(3)
  const frames = [
    encodeHandshake({ type: 'hello', ...introduction }),
    encodeHandshake({ type: 'welcome', ...introduction, proof }),
    encodeHandshake({ type: 'proof', proof }),
    encodeHandshake({ type: 'reject', rejection: 'secret', reason: 'the secrets differ' }),
  ]

  it('throws only CoordError on fuzzed input @slow', () => {
    fuzz('handshakes', decodeHandshake, (random, round) => {
      const whole = frames[round % frames.length] as Uint8Array
      return whole.slice(0, random.chance(0.7) ? whole.length : random.between(1, whole.length))
    })
  })
})

/** Decodes randomly corrupted inputs. Each must yield a value or a `CoordError`, and must not leak memory. */
function fuzz(
  name: string,
  read: (bytes: Uint8Array) => unknown,
  piece: (random: Random, round: number) => Uint8Array,
): void {
  // For a long run: FUZZ=10000000 npx mocha test/unit/wire/messages.test.ts --timeout 0
  const inputs = Number(process.env['FUZZ'] ?? 20_000)
  const random = new Random(firstSeed(), name)
  const memory = new MemoryWatch()
  for (let round = 0; round < inputs; round++) {
    memory.look(round, inputs)
    const bytes = piece(random, round)
    for (let flips = random.between(0, 4); flips > 0; flips--) {
      bytes[random.between(0, bytes.length - 1)] = random.between(0, 255)
    }
    try {
      read(bytes)
    } catch (error) {
      assert.ok(error instanceof CoordError, `round ${round}: ${String(error)}`)
    }
  }
  memory.check(inputs)
}

/**
 * Detects live memory that grows with the amount of input. Unrelated allocations and JIT compilation can happen at any
 * time, so growth only counts if it occurs in each fifth of the run after the first.
 */
class MemoryWatch {
  readonly #collect: () => void
  readonly #alive: number[] = []

  constructor() {
    setFlagsFromString('--expose-gc')
    this.#collect = runInNewContext('gc') as () => void
  }

  look(round: number, rounds: number): void {
    if (round > 0 && round % Math.floor(rounds / 5) === 0 && this.#alive.length < 4) this.#measure()
  }

  check(rounds: number): void {
    this.#measure()
    const growths = this.#alive.slice(1).map((bytes, index) => bytes - (this.#alive[index] as number))
    assert.equal(growths.length, 4)
    assert.ok(
      Math.min(...growths) < (rounds / 5) * 64,
      `so many more bytes are alive after each fifth: ${growths.join()}`,
    )
  }

  #measure(): void {
    this.#collect()
    const { heapUsed, external } = process.memoryUsage()
    this.#alive.push(heapUsed + external)
  }
}

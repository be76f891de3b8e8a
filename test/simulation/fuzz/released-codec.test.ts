/**
 * Compares the client protocol's codec with that of 0.5.0, which has no shortcuts for frequent objects. Both must produce
 * the same bytes, values and errors. `SEEDS=100` runs more seeds.
 */
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { clientMessage } from '../../../lib/remote/protocol/client-messages.ts'
import { decodeAs } from '../../../lib/remote/protocol/shaped-reading.ts'
import { valueFromBytes, valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import { Random } from '../../../lib/testing/random.ts'
import { installed } from '../../released/build.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { damaged, mutated } from './mutations.ts'

const current = { valueToBytes, valueFromBytes, decodeAs }
type Codec = typeof current

/** The release does not export its codec, so this imports a copy of the codec's chunk with an added export. */
async function releasedCodec(): Promise<Codec> {
  const chunks = join(installed('0.5.0'), 'dist/lib/chunks')
  const copy = join(chunks, `codec-${process.pid}.js`)
  const added = 'export default { valueToBytes: encodeValue2, valueFromBytes: decodeValue2, decodeAs }'
  writeFileSync(copy, `${readFileSync(join(chunks, 'LADBJJTL.js'), 'utf8')}\n${added}`)
  try {
    return ((await import(pathToFileURL(copy).href)) as { default: Codec }).default
  } finally {
    rmSync(copy)
  }
}

const data = Uint8Array.of(1, 2, 3)
const stat = {
  czxid: 1n,
  mzxid: 2n,
  pzxid: 3n,
  ctime: 4e12,
  mtime: 5e12,
  version: 6,
  cversion: 7,
  aversion: 8,
  ephemeralOwner: 2n ** 64n - 1n,
  dataLength: 9,
  numChildren: 10,
}
const calls = [
  { kind: 'read', id: 1, read: { type: 'getData', path: '/a', watch: false }, consistency: 'session', patient: true },
  { kind: 'write', id: 2, operation: { type: 'setData', path: '/ü', data, version: -1 }, cxid: 4, answeredThrough: 3 },
  { kind: 'cancel', id: 1 },
]
const items = [
  { kind: 'reply', id: 1, result: { type: 'data', data, stat }, zxid: 11n },
  { kind: 'reply', id: 2, result: { type: 'setData', stat }, zxid: 12n },
  { kind: 'event', event: { type: 'changed', path: '/a', zxid: 12n } },
]
const callFrame = { kind: 'calls', calls, received: 0, sentAt: 0.5 }
const messages = [callFrame, { kind: 'items', items, received: 2, zxid: 12n }, stat]

/** Returns a copy in which some objects have a field removed, moved or renamed. */
function rearranged(value: unknown, random: Random): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if (Array.isArray(value)) return value.map((item) => rearranged(item, random))
  const fields = Object.entries(value).map(([name, field]) => [name, rearranged(field, random)] as const)
  if (random.chance(0.7)) return Object.fromEntries(fields)
  const index = random.between(0, fields.length - 1)
  for (const [name, field] of fields.splice(index, 1)) {
    const newName = random.pick([name, name, `${name}s`, `${name.slice(0, -1)}_`, '__proto__', undefined])
    if (newName !== undefined) fields.splice(random.pick([0, index, fields.length]), 0, [newName, field])
  }
  return Object.fromEntries(fields)
}

function decodeCalls(codec: Codec, bytes: Uint8Array): unknown {
  const steps = codec.decodeAs(bytes, clientMessage)
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}

function outcomeOf(run: () => unknown): object {
  try {
    return { value: run() }
  } catch (error) {
    return { error: String(error), code: (error as { code?: string }).code }
  }
}

describe('the codec, compared with that of 0.5.0', () => {
  let released: Codec
  before(async () => {
    released = await releasedCodec()
  })

  function compare(run: (codec: Codec) => unknown): void {
    assert.deepStrictEqual(
      outcomeOf(() => run(current)),
      outcomeOf(() => run(released)),
    )
  }

  function compareDecoding(bytes: Uint8Array): void {
    compare((codec) => codec.valueFromBytes(bytes))
    compare((codec) => decodeCalls(codec, bytes))
  }

  it('decodes the unchanged samples', () => {
    assert.deepStrictEqual(valueFromBytes(released.valueToBytes(messages)), messages)
    assert.deepStrictEqual(decodeCalls(current, released.valueToBytes(callFrame)), callFrame)
  })

  for (const seed of seedsToRun(3))
    it(`agrees on valid and corrupted messages (seed ${seed})`, () => {
      const random = new Random(seed, 'codec')
      for (let round = 0; round < 200; round += 1) {
        const valid = random.pick(messages)
        const message = random.chance(0.5) ? mutated(valid, random, 3) : rearranged(valid, random)
        compare((codec) => codec.valueToBytes(message))
        compareDecoding(valueToBytes(message))
        compareDecoding(damaged(valueToBytes(valid), random))
      }
    })

  it('agrees on messages that are truncated at any byte', () => {
    for (const bytes of messages.map(valueToBytes))
      for (let length = 0; length < bytes.length; length += 1) compareDecoding(bytes.slice(0, length))
  })

  it('agrees on the nesting limit', () => {
    let bytes = valueToBytes(stat)
    for (let depth = 0; depth < 70; depth += 1) {
      bytes = Uint8Array.of(...valueToBytes({ type: 0, stat: 0 }).subarray(0, -1), ...bytes)
      compareDecoding(bytes)
    }
  })

  it('agrees wherever a field name meets the end of the encoder’s buffer', () => {
    const padding = Array.from({ length: 4 }, () => new Uint8Array(16_330))
    for (let length = 0; length < 220; length += 1)
      compare((codec) => codec.valueToBytes([padding, new Uint8Array(length), stat]))
  })
})

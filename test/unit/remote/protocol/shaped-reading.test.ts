import assert from 'node:assert/strict'
import { clientMessage, isCallFrame, isHello } from '../../../../lib/remote/protocol/client-messages.ts'
import { decodeAs as decodeAsInSteps } from '../../../../lib/remote/protocol/shaped-reading.ts'
import { valueToBytes } from '../../../../lib/remote/protocol/value-bytes.ts'

const frame = (calls: unknown, rest: object = {}) => ({ kind: 'calls', calls, received: 3, sentAt: 1.5, ...rest })
const write = { kind: 'write', id: 1, cxid: 1 }
const operations = Array.from({ length: 3_000 }, (_, index) => ({
  type: 'create',
  path: `/ä/${index}`,
  data: Uint8Array.of(index),
  mode: 'ephemeral-sequential',
  acl: [{ scheme: 'digest', id: 'a:b', permissions: 'r' }],
}))
const frames: readonly object[] = [
  frame([]),
  frame([{ ...write, operation: { type: 'multi', operations } }]),
  frame([
    { kind: 'read', id: 2, read: { type: 'exists', path: '/\ud800', watch: false }, consistency: 'session' },
    { id: 3, zxid: 7n, kind: 'awaitZxid' },
    { kind: 'cancel', id: 1 },
  ]),
]

function inSteps(bytes: Uint8Array): { readonly value: unknown; readonly steps: number } {
  const work = decodeAsInSteps(bytes, clientMessage)
  for (let steps = 1; ; steps += 1) {
    const { done, value } = work.next()
    if (done === true) return { value, steps }
  }
}

/** Encodes an array of `count` zeros, which take one byte each. */
function zeros(count: number): Buffer {
  const head = Buffer.from([0x9a, 0, 0, 0, 0])
  head.writeUInt32BE(count, 1)
  return Buffer.concat([head, Buffer.alloc(count)])
}

describe('schema-driven message decoding @slow', () => {
  it('decodes a message incrementally and returns the original value', () => {
    for (const message of frames) {
      const bytes = valueToBytes(message)
      assert.deepStrictEqual(inSteps(bytes).value, message)
      assert.ok(isCallFrame(message))
    }
    assert.ok(inSteps(valueToBytes(frames[1])).steps > 10)
  })

  it('copies a value that would keep much of the padding of its message in memory', () => {
    const call = { ...write, operation: { type: 'setData', path: '/', data: new Uint8Array(100_000), version: -1 } }
    const shares = [0, 30_000].map((padding) => {
      const bytes = valueToBytes(frame([call], { padding: new Uint8Array(padding) }))
      return (inSteps(bytes).value as { calls: [typeof call] }).calls[0].operation.data.buffer === bytes.buffer
    })
    assert.deepEqual(shares, [true, false])
  })

  it('decodes many small values only once if a large value is among them', () => {
    const stepsWith = (length: number): number => {
      const first = { type: 'setData', path: '/', data: new Uint8Array(length), version: -1 }
      const operation = { type: 'multi', operations: [first, ...operations] }
      return inSteps(valueToBytes(frame([{ ...write, operation }]))).steps
    }
    assert.equal(stepsWith(20_000), stepsWith(20))
  })

  it('drops unknown fields at any depth', () => {
    const deep = JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`)
    const strange = { later: [{ a: [1n, deep] }, null], ['x'.repeat(100)]: 1, constructor: 2, ü: 3 }
    const call = { ...strange, ...write, operation: { ...strange, type: 'delete', path: '/', version: -1 } }
    const found = inSteps(valueToBytes({ ...strange, ...frame([call]) })).value
    assert.deepStrictEqual(found, frame([{ ...write, operation: { type: 'delete', path: '/', version: -1 } }]))
    const link = 'ab'.repeat(16)
    const opening = { timeoutMs: 1, requestTimeoutMs: 1 }
    const hello = { kind: 'hello', version: 1, link, nextLink: link, opening, received: 0, sentAt: 1 }
    const read = inSteps(valueToBytes({ ...hello, opening: { ...opening, superDigest: 'x' } })).value
    assert.deepStrictEqual(read, hello)
    assert.ok(isHello(read))
  })

  it('skips a huge unknown field incrementally, without allocating memory for it', () => {
    const name = (text: string): Buffer => Buffer.concat([Buffer.from([0x60 | text.length]), Buffer.from(text)])
    const count = 4_000_000
    const bytes = Buffer.concat([
      Buffer.from([0xa5]),
      ...[name('x'), zeros(count)],
      ...[name('kind'), name('calls'), name('calls'), Buffer.from([0x80])],
      ...[name('received'), Buffer.from([0]), name('sentAt'), Buffer.from([0])],
    ])
    const before = process.memoryUsage().heapUsed
    const { value, steps } = inSteps(bytes)
    assert.deepStrictEqual(value, { kind: 'calls', calls: [], received: 0, sentAt: 0 })
    assert.ok(process.memoryUsage().heapUsed - before < count, 'no value was made of it')
    assert.ok(steps > count / 10_000)
  })

  it('rejects a message that has the wrong shape or exceeds a limit', () => {
    const long = Buffer.concat([valueToBytes({ kind: 'calls' }).subarray(0, -6)])
    const bad: readonly Uint8Array[] = [
      ...[undefined, 1, [], {}, { kind: 'other' }, { calls: [] }, { kind: 'calls', calls: {} }].map(valueToBytes),
      valueToBytes(frame([[1]])),
      valueToBytes(frame(Array.from({ length: 0x4001 }, () => ({ kind: 'cancel', id: 1 })))),
      valueToBytes(frame([{ kind: 'cancel', id: 'x'.repeat(1_000) }])),
      valueToBytes(frame([{ kind: 'cancel', id: [] }])),
      Uint8Array.of(0x9a, 0xff, 0xff, 0xff, 0xff),
      Uint8Array.of(0xba, 0xff, 0xff, 0xff, 0xff),
      Buffer.concat([valueToBytes(frame([])), Buffer.from([0])]),
      valueToBytes(frame([])).subarray(0, -1),
      long,
    ]
    for (const bytes of bad)
      assert.throws(
        () => {
          const value = inSteps(bytes).value
          if (isCallFrame(value) || isHello(value)) return
          throw Object.assign(new Error('refused by the shape'), { code: 'COORD_PROTOCOL' })
        },
        { code: 'COORD_PROTOCOL' },
        Buffer.from(bytes.subarray(0, 40)).toString('latin1'),
      )
  })
})

/** Tests the 'cbor' value encoding: supported values round-trip, and malicious input is harmless. */
import assert from 'node:assert/strict'
import { runInNewContext } from 'node:vm'
import { Encoder, Tag } from 'cbor-x'
import fc from 'fast-check'
import { fromCbor, toCbor } from '../../../lib/api/values/cbor.ts'
import { joinEnsemble } from '../modes/mode.ts'

const bytes = fc.uint8Array().map((array) => new Uint8Array(array))
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.oneof(
      fc.integer(),
      fc.double().filter((number) => !Object.is(number, -0)),
      fc.string({ unit: 'binary' }),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.boolean(),
      fc.constantFrom(null, undefined),
      bytes,
    ),
    fc.array(tie('value')),
    fc.dictionary(
      fc.string().filter((key) => key !== '__proto__'),
      tie('value'),
      { noNullPrototype: true },
    ),
    fc.array(fc.tuple(tie('value'), tie('value'))).map((entries) => new Map(entries)),
    fc.array(tie('value')).map((items) => new Set(items)),
  ),
}))

describe('CBOR encoding', () => {
  it('round-trips arbitrary values @slow', () => {
    fc.assert(fc.property(anyValue, (value) => assert.deepStrictEqual(fromCbor(toCbor(value)), value)))
  })

  it('reads the values that release 0.13.0 has stored, and writes the same bytes', () => {
    const stored = {
      d9d9f76474657874: 'text',
      a362696407647461677383686772c3b6c39f6572f6f76472617465fb3ff8000000000000: {
        id: 7,
        tags: ['größer', null, undefined],
        rate: 1.5,
      },
      '85c1fb41d954fc4007df3bc0781b2b3237353736302d30392d31335430303a30303a30302e3030305ac2494000000000000000001b0000000000000005fb7ff8000000000000':
        [new Date(1_700_000_000_123), new Date(8.64e15), 2n ** 70n, 5n, Number.NaN],
      d90103a101d9010281f5: new Map([[1, new Set([true])]]),
      '82420102d855440000003f': [Uint8Array.of(1, 2), Float32Array.of(0.5)],
    }
    for (const [hex, value] of Object.entries(stored)) {
      assert.deepEqual(fromCbor(new Uint8Array(Buffer.from(hex, 'hex'))), value)
      assert.equal(Buffer.from(toCbor(value)).toString('hex'), hex)
    }
  })

  it('round-trips edge cases such as large bigints', () => {
    const values = [
      2n ** 64n,
      -(2n ** 64n),
      2n ** 2000n,
      2 ** 53,
      new Date(8.64e15),
      new Float64Array([1.5]),
      'x'.repeat(1e5),
    ]
    for (const value of values) assert.deepStrictEqual(fromCbor(toCbor({ value })), { value })
  })

  it('preserves typed arrays from another realm', () => {
    const value: unknown = runInNewContext('new Float32Array([1, 2.5, 3]).subarray(1)')
    assert.deepStrictEqual(fromCbor(toCbor(value)), Float32Array.of(2.5, 3))
  })

  /** A `Float16Array`, or before Node.js 24 a typed array that reports the same class name. */
  const float16 =
    runInNewContext('globalThis.Float16Array && new Float16Array(2)') ??
    Object.defineProperty(new Uint16Array(2), Symbol.toStringTag, { value: 'Float16Array' })

  const lost: [string, unknown, RegExp][] = [
    ['a Promise (a missing await)', { a: [Promise.resolve(1)] }, /^data\.a\[0\] is a Promise: an await is missing/],
    ['an Error object', new Map([['a', new Error('x')]]), /^data\.a is an Error/],
    ['a function', { now: Date.now }, /^data\.now is a function/],
    ['an invalid Date', { at: new Date('tomorrow') }, /^data\.at is an invalid Date/],
    ['a RegExp', { a: /x/ }, /^data\.a is a RegExp/],
    ['an oversized bigint', 2n ** 10_000n, /more than 1024 bytes/],
    ['a string with an unpaired surrogate', 'a\ud800', /an unpaired surrogate/],
    ['a key with an unpaired surrogate', { a: { 'b\ud800': 1 } }, /^data\.a has a key with an unpaired surrogate/],
    ['a Map key with an unpaired surrogate', new Map([['\udc00', 1]]), /an unpaired surrogate/],
    ['a Float16Array', { a: float16 }, /^data\.a is a Float16Array.*use a Float32Array/],
  ]
  for (const [what, value, message] of lost) {
    it(`rejects ${what}`, () => assert.throws(() => toCbor(value), { name: 'TypeError', message }))
  }

  it('rejects a circular value', () => {
    const cyclic: Record<string, unknown> = {}
    cyclic['again'] = [cyclic]
    assert.throws(() => toCbor(cyclic), { name: 'TypeError', message: /contains itself/ })
  })

  it('still reads JSON that the application wrote before switching encodings', () => {
    for (const value of [5, 'text', null, { a: [1] }, [true]]) {
      assert.deepEqual(fromCbor(Buffer.from(JSON.stringify(value))), value)
      assert.deepEqual(fromCbor(toCbor(value)), value)
    }
  })
})

describe('CBOR decoding of untrusted input', () => {
  const encoder = new Encoder({ useRecords: false, mapsAsObjects: false })

  it('prevents prototype pollution', () => {
    const value = fromCbor(
      encoder.encode(
        new Map<string, unknown>([
          ['__proto__', { isAdmin: true }],
          ['a', 1],
        ]),
      ),
    )
    assert.ok(!('isAdmin' in (value as object)))
    assert.equal(Object.getPrototypeOf(value), Object.prototype)
    assert.ok(!('isAdmin' in {}))
  })

  for (const [kind, wrap] of Object.entries({
    objects: (inner: unknown) => ({ inner }),
    arrays: (inner: unknown) => [inner],
    maps: (inner: unknown) => new Map([[1, inner]]),
    sets: (inner: unknown) => new Set([inner]),
  }))
    it(`reads the most deeply nested ${kind} that it writes`, () => {
      for (const leaf of [1, 'text', new Date(0), 2n ** 70n, Uint8Array.of(1), [], {}]) {
        const nested = (levels: number): unknown => Array.from({ length: levels }).reduce(wrap, leaf)
        const deepest = typeof leaf === 'object' ? 200 : 201
        assert.deepEqual(fromCbor(toCbor(nested(deepest))), nested(deepest))
        assert.throws(() => toCbor(nested(deepest + 1)), /200 levels/)
      }
    })

  const hostile: [string, Uint8Array, RegExp][] = [
    ['uses a tag to construct an arbitrary object', encoder.encode([new Tag(['RegExp', '(a+)+$'], 27)]), /tag 27/],
    ['uses the cbor-x record extension', encoder.encode([new Tag([0xe000, ['a'], 1], 0xdfff)]), /tag/],
    ['contains a circular reference', Uint8Array.of(0xd8, 28, 0x81, 0xd8, 29, 0), /tag 28/],
    ['declares four billion items', Uint8Array.of(0x9a, 0xff, 0xff, 0xff, 0xff), /item count that exceeds/],
    ['declares a length beyond its end', Uint8Array.of(0x81, 0x5a, 0xff, 0xff, 0xff, 0xff), /past the end of the data/],
    ['is nested too deeply', new Uint8Array(100_000).fill(0x81), /more than 200 levels/],
    [
      'contains a one-megabyte integer',
      Buffer.concat([Buffer.from('c25a00100000', 'hex'), new Uint8Array(0x10_0000)]),
      /1024 bytes/,
    ],
    ['has an indefinite length', Uint8Array.of(0x9f, 1), /length/],
    ['has trailing bytes', Uint8Array.of(0x81, 1, 1), /more than one value/],
  ]
  for (const [what, data, message] of hostile) {
    it(`rejects input that ${what}`, () => assert.throws(() => fromCbor(data), { code: 'COORD_BAD_DATA', message }))
  }

  it('either decodes corrupted input or throws an Error, and still decodes valid input afterwards @slow', () => {
    const mutated = fc.tuple(anyValue, fc.nat(), fc.integer({ min: 0, max: 255 })).map(([value, at, byte]) => {
      const data = toCbor([value])
      data[at % data.length] = byte
      return data
    })
    fc.assert(
      fc.property(fc.oneof(bytes, mutated), (data) => {
        try {
          fromCbor(data)
        } catch (error) {
          assert.ok(error instanceof Error)
        }
      }),
    )
    assert.deepStrictEqual(fromCbor(toCbor({ a: new Map([[1, 2]]) })), { a: new Map([[1, 2]]) })
  })
})

describe("valueEncoding: 'cbor' @slow", () => {
  it('applies to calls, watch streams, recipes and namespaces', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'cbor' })
    const value = { at: new Date(5), limits: new Map([['a', 5n]]), tags: new Set(['x']), key: Uint8Array.of(1, 2) }
    await coord.create('/a', value)
    const { data } = await coord.getData('/a')
    assert.deepStrictEqual(data, value)
    data.key[0] = 9
    assert.deepStrictEqual((await coord.getData('/a')).data, value)
    for await (const event of coord.watch('/a', { includeData: true })) {
      assert.deepStrictEqual(event, { type: 'created', path: '/a', zxid: event.zxid, data: value })
      break
    }
    await coord.queue('/jobs').put(value)
    const item = await coord.queue('/jobs').take()
    assert.deepStrictEqual(item.value, value)
    const cache = await coord.cache('/a')
    assert.deepStrictEqual(cache.value, value)
    const group = await coord.group('/crew').join(value)
    assert.deepStrictEqual(group.members[0]?.data, value)
    const bytesOf = coord.namespace('/a', { valueEncoding: 'view' })
    assert.ok((await bytesOf.getData('/')).data instanceof Uint8Array)
  })
})

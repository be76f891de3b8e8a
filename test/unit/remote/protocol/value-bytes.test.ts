import assert from 'node:assert/strict'
import { valueFromBytes, valueToBytes } from '../../../../lib/remote/protocol/value-bytes.ts'
import { Random } from '../../../../lib/testing/random.ts'

const values: readonly (readonly [name: string, value: unknown])[] = [
  ['nothing', [undefined, null, true, false]],
  ['whole numbers', [0, 1, 23, 24, 255, 256, 65_535, 65_536, 0xffff_ffff, -1, -24, -25, -0x1_0000_0000]],
  ['other numbers', [-0, 0.1, 2 ** 53, -(2 ** 53), Number.NaN, Number.POSITIVE_INFINITY, Number.MIN_VALUE]],
  ['bigints', [0n, 1n, -1n, 2n ** 63n - 1n, 2n ** 64n - 1n, 2n ** 64n, -(2n ** 64n), -(2n ** 64n) - 1n, 10n ** 60n]],
  ['strings', ['', 'a', 'ü', '😀', 'x'.repeat(100), 'ü'.repeat(70_000), '\uFEFFmark']],
  ['lone surrogates', ['\ud83d', 'a\ude00b', '\udc00\ud800']],
  ['bytes', [new Uint8Array(), Uint8Array.of(0, 255), new Uint8Array(70_000).fill(7)]],
  ['objects with a known layout', [{ type: 'data', data: undefined, stat: { type: 1, stat: 2 } }]],
  ['objects that leave a known layout', [{ type: 1 }, { type: 1, stats: 2 }, { type: 1, stat: 2, id: 3 }, { typ: 1 }]],
  ['nested containers', { a: [{ b: undefined }, []], '': {}, constructor: 1, ü: [[[]]] }],
]

describe('the CBOR value codec', () => {
  for (const [name, value] of values) {
    it(`round-trips ${name}`, () => assert.deepStrictEqual(valueFromBytes(valueToBytes(value)), value))
  }

  it("encodes only a typed array's own bytes, not its whole buffer, and decodes them into a copy", () => {
    const view = new Uint8Array(1_000_000).subarray(10, 13)
    const encoded = valueToBytes(view)
    assert.equal(encoded.length, 4)
    const decoded = valueFromBytes(encoded) as Uint8Array
    encoded.fill(9)
    assert.deepEqual(decoded, new Uint8Array(3))
  })

  it('decodes large bytes without a copy, unless they would keep a much larger message alive', () => {
    const encoded = valueToBytes([new Uint8Array(400_000), new Uint8Array(20_000)])
    const shares = (valueFromBytes(encoded) as Uint8Array[]).map(({ buffer }) => buffer === encoded.buffer)
    assert.deepEqual(shares, [true, false])
  })

  it('rejects values that are not plain data', () => {
    const circle: unknown[] = []
    circle.push(circle)
    for (const value of [() => {}, Symbol('s'), new Date(), new Map(), circle])
      assert.throws(() => valueToBytes(value), TypeError)
    assert.deepEqual(valueFromBytes(valueToBytes('still works')), 'still works')
  })

  it('rejects a declared length that exceeds the input, without allocating', () => {
    const bad: readonly (readonly number[])[] = [
      [],
      [0x5a, 0xff, 0xff, 0xff, 0xff],
      [0x7a, 0xff, 0xff, 0xff, 0xff],
      [0x9a, 0xff, 0xff, 0xff, 0xff],
      [0xba, 0xff, 0xff, 0xff, 0xff],
      [0x9f, 0xff],
      [0x62, 0xc3, 0x28],
      [0x01, 0x01],
      [0xa1, 0x01, 0x01],
      [0xc2, 0x40],
      [0xc1, 0x01],
      [0xf8, 0x20],
      [0x1b, 0x00],
      Array.from({ length: 100_000 }, () => 0x81),
    ]
    for (const bytes of bad) assert.throws(() => valueFromBytes(Uint8Array.from(bytes)), { code: 'COORD_PROTOCOL' })
  })

  it('prevents prototype pollution', () => {
    const name = new TextEncoder().encode('__proto__')
    const bytes = Uint8Array.of(0xa1, 0x60 | name.length, ...name, 0xa1, 0x61, 0x78, 0x01)
    assert.throws(() => valueFromBytes(bytes), { code: 'COORD_PROTOCOL' })
  })

  it('returns a value or throws COORD_PROTOCOL for arbitrary input @slow', () => {
    const random = new Random(1, 'value bytes')
    const message = valueToBytes(values.slice(0, 5))
    for (let round = 0; round < 4_000; round += 1) {
      const bytes = random.chance(0.5) ? random.bytes(random.between(1, 20)) : message.slice(0, 300)
      if (bytes.length === 300) bytes[random.between(0, 299)] = random.between(0, 255)
      try {
        valueFromBytes(bytes)
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'COORD_PROTOCOL', String(error))
      }
    }
  })
})

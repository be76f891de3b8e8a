/** A JSON value either round-trips or causes a TypeError with the path of the offending field. */
import assert from 'node:assert/strict'
import { toJsonText } from '../../../lib/api/values/json.ts'
import { joinEnsemble } from '../../behaviour/modes/mode.ts'

class Private {
  #value = 1
  get value() {
    return this.#value
  }
}

class Money {
  amount = 5
}

const cyclic: { a: Record<string, unknown> } = { a: {} }
cyclic.a['b'] = cyclic

describe('JSON encoding', () => {
  const lost: [string, unknown, RegExp][] = [
    ['a Map', new Map([['limit', 5]]), /^data is a Map.*Object\.fromEntries.*'cbor'/],
    ['a Map in an object', { limits: new Map() }, /^data\.limits is a Map/],
    ['a Set in an array', { limits: [1, new Set()] }, /^data\.limits\[1\] is a Set/],
    ['a Promise (a missing await)', Promise.resolve(1), /^data is a Promise: an await is missing/],
    ['a Promise in a property (a missing await)', { total: Promise.resolve(1) }, /^data\.total is a Promise/],
    ['an Error object', { error: new TypeError('disk full') }, /^data\.error is an Error.*message/],
    ['a function', { now: Date.now }, /^data\.now is a function: did you forget to call it/],
    ['NaN', { total: Number.NaN }, /^data\.total is NaN/],
    ['infinity', [Number.POSITIVE_INFINITY], /^data\[0\] is Infinity/],
    ['undefined in an array', [1, undefined], /^data\[1\] is undefined.*null/],
    ['a hole in an array', Array(2), /^data\[0\] is undefined/],
    ['a bigint', { token: 5n }, /^data\.token is a bigint.*string/],
    ['a Uint8Array', { key: new Uint8Array(2) }, /^data\.key is a Uint8Array.*base64/],
    ['an object whose state is private', { a: new Private() }, /^data\.a is a Private.*toJSON/],
    ['URLSearchParams', new URLSearchParams('a=1'), /^data is a URLSearchParams/],
    ['an invalid Date', { at: new Date('tomorrow') }, /^data\.at is an invalid Date/],
    ['a Set that toJSON returns', { at: new Date(0), a: { toJSON: () => new Set([1]) } }, /^data\.a is a Set/],
    ['a circular value', cyclic, /^data\.a\.b contains itself/],
  ]
  for (const [what, value, message] of lost) {
    it(`rejects ${what}`, () => assert.throws(() => toJsonText(value), { name: 'TypeError', message }))
  }

  const kept = [
    [
      { a: undefined, b: null, c: [{}], d: 'ü\ud800' },
      { b: null, c: [{}], d: 'ü\ud800' },
    ],
    [
      { at: new Date(0), rest: [1, 'a'] },
      { at: '1970-01-01T00:00:00.000Z', rest: [1, 'a'] },
    ],
    [new Money(), { amount: 5 }],
    [Buffer.from('ab'), { type: 'Buffer', data: [97, 98] }],
    [new URL('http://here/'), 'http://here/'],
    [Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
    [
      { n: new Number(5), s: new String('ab') },
      { n: 5, s: 'ab' },
    ],
  ]
  for (const [value, back] of kept) {
    it(`accepts a value that serializes to ${JSON.stringify(back)}`, () =>
      assert.deepEqual(JSON.parse(toJsonText(value)), back))
  }

  it('accepts repeated references and deeply nested values', () => {
    const shared = { x: 1 }
    assert.equal(
      toJsonText([shared, { a: shared, at: new Date(0) }, shared]),
      '[{"x":1},{"a":{"x":1},"at":"1970-01-01T00:00:00.000Z"},{"x":1}]',
    )
    let deep = {}
    for (let level = 0; level < 1000; level++) deep = { deep }
    assert.equal(toJsonText(deep), JSON.stringify(deep))
  })

  it('rejects create() with an unsupported value, without creating the node', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    await assert.rejects(coord.create('/a', new Map([['limit', 5]])), TypeError)
    assert.equal(await coord.exists('/a'), undefined)
  })
})

/** A JSON value either round-trips or causes a TypeError with the path of the offending field. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { inspect } from 'node:util'
import { decodeMessage } from '../../../adapters/socket.io/messages.ts'
import { toJsonText } from '../../../lib/api/values/json.ts'
import type { ValueEncoding } from '../../../lib/index.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { joinEnsemble } from '../modes/mode.ts'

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

describe('stored data that is not valid JSON', () => {
  async function errorOf(text: string, valueEncoding: ValueEncoding): Promise<Error> {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await coord.create('/a', text)
    return await reasonOf(coord.namespace('/', { valueEncoding }).getData('/a'))
  }

  const mistakes = [
    ['Zq7', /not valid JSON\. Check/],
    [`{"host":"${'a'.repeat(50)}","password":Zq7,"database":"orders"}`, /not valid JSON\. Check/],
    ['["Zq7",]', /not valid JSON\. Check/],
    ['Zq7 in JSON at position 1', /not valid JSON\. Check/],
    ['{"Zq7":[', /not valid JSON\. Check/],
    ['{"Zq7":5,}', /not valid JSON at position 9\./],
    ['12Zq7', /not valid JSON at position 2\./],
  ] as const
  for (const encoding of ['json', 'cbor'] as const)
    it(`is described but not quoted by the encoding ${encoding} @slow`, async () => {
      for (const [text, description] of mistakes) {
        const error = await errorOf(text, encoding)
        assert.equal(Reflect.get(error, 'code'), 'COORD_BAD_DATA')
        assert.ok(error.cause instanceof SyntaxError)
        assert.match(error.cause.message, description)
        assert.doesNotMatch(inspect(error), /Zq7|'Z'/)
      }
    })

  it('is not quoted by the Socket.IO adapter', () => {
    assert.throws(() => decodeMessage(Buffer.from('\0\0\0\x03Zq7')), { name: 'SyntaxError', message: /^(?!.*Zq7)/ })
  })

  it('is not printed if the error ends the process @slow', () => {
    const values = new URL('../../../lib/api/values/values.ts', import.meta.url).href
    const program = `import('${values}').then(({ codecOf }) => codecOf('json').decode(Buffer.from(process.argv[1])))`
    const args = ['--import', 'tsx', '--eval', program, '{"password":"Zq7",}']
    const { stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    assert.match(stderr, /SyntaxError: the data is not valid JSON/)
    assert.doesNotMatch(stderr, /Zq7/)
  })

  it('keeps the error of a custom codec, even if the codec is named json', async () => {
    const own = new SyntaxError('field "plan" is missing')
    const decode = (): never => {
      throw own
    }
    assert.equal((await errorOf('a', { name: 'json', encode: () => new Uint8Array(), decode })).cause, own)
  })
})

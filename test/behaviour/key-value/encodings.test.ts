import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(async () => {
  const ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  const cbor = coord.namespace('/', { valueEncoding: 'cbor' }).keyValue('carts')
  const dispose = () => ensemble[Symbol.asyncDispose]()
  return { coord, json: coord.keyValue('carts'), cbor, [Symbol.asyncDispose]: dispose }
})

describe("ifEquals after a switch from 'json' to 'cbor'", () => {
  test('matches a value in either encoding, and no other value', async ({ json, cbor }) => {
    for (const writer of [json, cbor])
      for (const value of ['4711', ['tea'], { a: 1.5 }, true, null, 7]) {
        await writer.set('key', value)
        assert.equal(await cbor.set('key', 'wrong', { ifEquals: 'other' }), false)
        assert.equal(await cbor.set('key', 'next', { ifEquals: await cbor.get('key') }), true)
        assert.equal(await cbor.get('key'), 'next')
        await writer.set('key', value)
        assert.equal(await cbor.delete('key', { ifEquals: new Set() }), undefined)
        assert.deepEqual(await cbor.delete('key', { ifEquals: value }), value)
        assert.equal(await cbor.get('key'), undefined)
      }
  })

  test('takes effect once, and before later calls', async ({ json, cbor }) => {
    await json.set('key', 'a')
    const calls = [
      cbor.set('key', 'b', { ifEquals: 'a' }),
      cbor.set('key', 'c', { ifEquals: 'a' }),
      cbor.get('key'),
      cbor.set('key', 'd'),
    ]
    assert.deepEqual(await Promise.all(calls), [true, false, 'b', true])
    assert.equal(await cbor.get('key'), 'd')
  })

  test('matches values that fill a request', async ({ coord, json, cbor }) => {
    const [before, after] = ['a', 'b'].map((letter) => letter.repeat(499_000))
    await json.set('key', before)
    assert.equal(await cbor.set('key', after, { ifEquals: before }), true)
    // The first condition matches here. The second must not be sent, because it could match a later value.
    const { lastZxid } = coord.member
    assert.equal(await cbor.set('key', before, { ifEquals: after }), true)
    assert.equal(await cbor.get('key'), before)
    assert.equal(coord.member.lastZxid - lastZxid, 1n)
  })
})

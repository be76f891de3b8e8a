import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { hasAssertion } from '../../../lib/base/error-outline.ts'

describe('the search for a failed assertion in an error', () => {
  it('calls no getter of a response, because a promise that it rejects would end the process', () => {
    let calls = 0
    const response = Object.defineProperty({}, 'json', { enumerable: true, get: () => (calls += 1) })
    assert.equal(hasAssertion(Object.assign(new Error('denied'), { response })), false)
    assert.equal(calls, 0)
  })

  it('finds an assertion beside a getter that throws', () => {
    const error = Object.defineProperty(new Error('denied'), 'body', { enumerable: true, get: () => assert.fail() })
    assert.equal(hasAssertion(Object.assign(error, { original: new assert.AssertionError({ message: 'no' }) })), true)
  })

  for (const [what, table] of Object.entries({
    object: Object.fromEntries(Array.from({ length: 20_000 }, (_, index) => [`user-${index}`, { index }])),
    array: Array.from({ length: 20_000 }, (_, index) => ({ index })),
  }))
    it(`does not list a large ${what} to which the error refers`, () => {
      let [listings, reads] = [0, 0]
      const users = new Proxy(table, {
        ownKeys(target) {
          listings += 1
          return Reflect.ownKeys(target)
        },
        getOwnPropertyDescriptor(target, key) {
          reads += 1
          return Reflect.getOwnPropertyDescriptor(target, key)
        },
      })
      const original = new assert.AssertionError({ message: 'no' })
      assert.equal(hasAssertion(Object.assign(new Error('denied'), { users, original })), true)
      assert.equal(listings, 0)
      assert.ok(reads <= 1000, `${reads} reads`)
    })

  for (const [what, fieldsWith] of Object.entries({
    'any field of the cause': (password: Error) => ({ cause: { password } }),
    'errors that are kept by name': (password: Error) => ({ errors: { password } }),
    'any field of another error': (inner: Error) => ({ previous: Object.assign(new Error('failed'), { inner }) }),
    "the extensions of GraphQL's error": (originalError: Error) => ({ extensions: { originalError } }),
    "the details of Joi's error": (error: Error) => ({ details: [{ context: { error } }] }),
    "the symbol of Effect's error": (defect: Error) => ({ [Symbol('cause')]: { defect } }),
    'a field that is not enumerable': (value: Error) => ({
      cause: Object.defineProperty(new Error('failed'), 'originalError', { value }),
    }),
    'a copy from a worker thread': (error: Error) => ({ cause: structuredClone(error) }),
    'a chain of causes beside many rows': (cause: Error) => ({
      rows: Array.from({ length: 2000 }, () => ({})),
      cause: new Error('1', { cause: new Error('2', { cause }) }),
    }),
    'a list of results': (reason: Error) => ({ results: [{ status: 'fulfilled' }, { status: 'rejected', reason }] }),
  }))
    it(`finds an assertion in ${what}`, () => {
      const fields = fieldsWith(new assert.AssertionError({ message: 'no' }))
      assert.equal(hasAssertion(Object.assign(new Error('denied'), fields)), true)
    })

  it('ignores an error whose name only begins like that of an assertion', () => {
    const stack = 'AssertionErrorReporterUnavailable: no reporter'
    assert.equal(hasAssertion(Object.assign(new Error('no reporter'), { stack })), false)
  })

  it('ends although a getter returns a new cause every time', () => {
    const endless = (): object => Object.defineProperty({}, 'cause', { get: endless })
    assert.equal(hasAssertion(endless()), false)
  })

  for (const key of ['name', 'code', 'cause', 'errors']) {
    it(`leaves no unhandled rejection if the getter of ${key} returns a promise`, async () => {
      const reply = Object.defineProperty({}, key, { get: () => Promise.reject(new Error('already read')) })
      assert.equal(hasAssertion(Object.assign(new Error('denied'), { reply })), false)
      await setImmediate() // an unhandled rejection fails the test
    })

    it(`finds an assertion if the getter of ${key} throws`, () => {
      const wrapper = { original: new assert.AssertionError({ message: 'no' }) }
      assert.equal(hasAssertion(Object.defineProperty(wrapper, key, { get: () => assert.fail() })), true)
    })
  }
})

/** What operators see of a job's value when fields are hidden. */
import assert from 'node:assert/strict'
import { toCbor } from '../../../lib/api/values/cbor.ts'
import { readable } from '../../../lib/operator/job-value.ts'

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))
const message = json({ card: '4111', año: '4111' })

describe("a job's value with hidden fields", () => {
  for (const [what, body] of Object.entries({
    'a Buffer': message,
    'a typed array': new Uint8Array(message),
    'JSON in a string': String(message),
    'JSON with escapes in a string': '{"a\\u00f1o":"4111"}',
    'a form': 'a%C3%B1o=4111',
    XML: '<card>4111</card>',
    Base64: message.toString('base64'),
    'a JSON Web Token': `eyJhbGciOiJub25lIn0.${message.toString('base64url')}.`,
    'hexadecimal text': message.toString('hex'),
    'binary text': '\u0012\u00044111',
    'a pair of name and value': ['card', '4111'],
  })) {
    it(`hides ${what}, and shows the other fields`, () => {
      for (const encode of [json, toCbor])
        assert.equal(readable(encode({ to: 'ann', body }), ['card', 'año']), '{"to":"ann","body":"(hidden)"}')
    })
    if (typeof body === 'string' && !body.startsWith('{'))
      it(`hides a value that is ${what}`, () => assert.equal(readable(Buffer.from(body), ['card', 'año']), '(hidden)'))
  }

  it('keeps the digits of numbers', () => {
    const text = '{"account":1234567890123456789,"7":[1.10,-2E+400],"note":"\\"5\\" 6","card":4111}'
    const shown = '{"7":[1.10,-2E+400],"account":1234567890123456789,"note":"\\"5\\" 6","card":"(hidden)"}'
    assert.equal(readable(Buffer.from(text), ['card']), shown)
  })

  it('shows plain text, and everything if no field is hidden', () => {
    assert.equal(readable(Buffer.from('order 17\n'), ['card']), 'order 17\n')
    assert.equal(readable(json({ body: String(message) })), JSON.stringify({ body: String(message) }))
  })
})

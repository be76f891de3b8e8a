/** What the warnings about failed login callbacks quote. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { joinEnsemble, setWarningHandler } from '../../../lib/index.ts'

const secret = 'k9QwZr7TnB2xLm4V'
const failedAssertion = (): Error => new assert.AssertionError({ actual: 'old', expected: secret, operator: '==' })

/** Each function attempts one login, whose callback is `fail`. */
const logins: Record<string, (fail: () => never) => Promise<void>> = {
  async 'a scheme'(authenticate) {
    await using coord = await joinEnsemble({ authSchemes: [{ scheme: 'key', authenticate }] })
    await assert.rejects(coord.addAuth('key', 'old'), { code: 'COORD_AUTH_FAILED' })
  },
  async serveClients(authenticate) {
    await using coord = await joinEnsemble()
    const { address } = await serveClients(coord, { port: 0, authenticate })
    await assert.rejects(connect(address, { token: 'old' }), ({ message }) => !message.includes(secret))
  },
  async 'the dashboard'(authorize) {
    await using coord = await joinEnsemble()
    await using page = await serveOperatorPage(coord, { port: 0, authorize })
    assert.doesNotMatch(await (await fetch(`${page.url}?ask=overview`)).text(), new RegExp(secret))
  },
}

for (const [name, login] of Object.entries(logins))
  describe(`the warning about a failed login of ${name}`, () => {
    async function warningFor(error: unknown): Promise<string> {
      const messages: string[] = []
      setWarningHandler(({ code, message }) => void (code === 'COORD_WARN_AUTH_CALLBACK' && messages.push(message)))
      await login(() => {
        throw error
      }).finally(() => setWarningHandler(undefined))
      assert.equal(messages.length, 1)
      return messages.join()
    }

    for (const [what, create] of Object.entries({
      'a failed assertion': failedAssertion,
      'the message of any error': () => new Error(`expected ${secret}`),
      'a cause': () => new Error('denied', { cause: failedAssertion() }),
      'one of several errors': () => new AggregateError([failedAssertion(), new Error('no session')]),
    }))
      it(`does not quote the secret in ${what}`, async () => {
        const warning = await warningFor(create())
        assert.match(warning, /: (Assertion|Aggregate)?Error\b/)
        assert.doesNotMatch(warning, new RegExp(secret))
      })

    it('has the code and place of the error', async () => {
      const error = Object.assign(new Error('relation "users" does not exist'), { code: '42P01' })
      assert.match(await warningFor(Object.assign(error, { cause: error })), /: Error, 42P01, at [^"]+$/)
    })
  })

describe('the error of a client whose function for credentials fails', () => {
  for (const option of ['token', 'headers'])
    it(`does not quote the error of ${option}`, async () => {
      await using coord = await joinEnsemble()
      const { address } = await serveClients(coord, { port: 0, authenticate: () => ({}) })
      const fail = (): Promise<never> => Promise.reject(new RangeError(`cannot refresh ${secret}`))
      const error = await connect(address, { [option]: fail, connectTimeoutMs: 2000 }).catch((failure) => failure)
      assert.match(error.message, new RegExp(`the ${option} function failed: RangeError`))
      assert.doesNotMatch(inspect(error), new RegExp(secret))
    })
})

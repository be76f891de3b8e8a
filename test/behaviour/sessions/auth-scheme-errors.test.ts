import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('authentication schemes', () => {
  const named = (scheme: string) => ({ scheme, authenticate: () => ['ann'] })

  it('cannot reuse the name of a built-in scheme or of another custom scheme', async () => {
    await assert.rejects(joinEnsemble({ authSchemes: [named('digest')] }), /the scheme digest already exists/)
    await assert.rejects(joinEnsemble({ authSchemes: [named('jwt'), named('jwt')] }), /the scheme jwt already exists/)
  })

  it('reject a login if the member does not have the requested scheme', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    await assert.rejects(ensemble.until(ensemble.coords[0].addAuth('jwt', 'token')), {
      code: 'COORD_AUTH_FAILED',
      message: /does not support the authentication scheme "jwt"/,
    })
  })

  for (const [what, credentials, fail, shown] of [
    ['an outage', 'ann:hunter2', () => assert.fail('ECONNREFUSED'), /ECONNREFUSED/],
    [
      'a quoted password',
      'ann:h!u?n',
      (text: string) => assert.fail(`wrong: ${text.slice(4)}`),
      /^(?!.*h!u).*AssertionError/,
    ],
    ['the right key', 'old', (text: string) => assert.equal(text, 'hunter2'), /^(?!.*hunter).*AssertionError/],
    [
      'a URL',
      'ann:correct horse/staple',
      (text: string) => assert.fail(encodeURI(text)),
      /^(?!.*horse).*AssertionError/,
    ],
    ['a quoted excerpt', '{"password":hunter2hunter2hunter2}', JSON.parse, /^(?!.*hunter).*SyntaxError/],
    ['a value without text', 'ann:hunter2', () => Promise.reject(Object.create(null) as Error), /not an Error/],
  ] as const)
    it(`cause one warning, and show the client nothing, for an error with ${what}`, async () => {
      const authenticate = (bytes: Uint8Array) => fail(Buffer.from(bytes).toString())
      await using coord = await joinEnsemble({ authSchemes: [{ scheme: 'ldap', authenticate }] })
      const warnings: string[] = []
      coord.member.on('warning', (message, code) => code === 'COORD_WARN_AUTH_CALLBACK' && warnings.push(message))
      for (let count = 0; count < 3; count++)
        await assert.rejects(coord.addAuth('ldap', credentials), { message: /ldap rejected the credentials$/ })
      assert.equal(warnings.length, 1)
      assert.match(warnings.join(), shown)
    })
})

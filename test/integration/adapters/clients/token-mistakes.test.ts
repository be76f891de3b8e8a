/** An application's mistakes with tokens neither admit a client nor reveal a token. */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { connect } from '../../../../adapters/clients/client.ts'
import { type ClientGrant, serveClients } from '../../../../adapters/clients/index.ts'
import { Tokens } from '../../../../adapters/clients/token.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { warningsOf } from '../../../support/coords.ts'
import { reasonOf } from '../../../support/outcomes.ts'

describe('a token', () => {
  it('that a plain object only inherits is rejected', async () => {
    await using coord = await joinEnsemble()
    warningsOf(coord)
    const grants: Record<string, ClientGrant> = { shop: { root: '/shop' } }
    const { address } = await serveClients(coord, { port: 0, authenticate: (_, token = '') => grants[token] })
    for (const token of ['__proto__', 'constructor'])
      await assert.rejects(
        connect(address, { token }).then((client) => client.close()),
        { code: 'COORD_AUTH_FAILED' },
      )
    await (await connect(address, { token: 'shop' })).close()
  })

  it('appears in no error or warning', async () => {
    await using coord = await joinEnsemble()
    const [warnings, token] = [warningsOf(coord), 's3cr3t']
    const authenticate = () => Promise.reject(new Error(`${token} has expired`))
    const { address } = await serveClients(coord, { port: 0, authenticate })
    const errors = [
      await reasonOf(connect(address, { token })),
      await reasonOf(connect(`ftp://127.0.0.1/?token=${token}`)),
      await reasonOf(new Tokens(() => ({ token }) as never, coord.hosting.clock).refresh()),
    ]
    assert.match(warnings.join(), /the authenticate callback failed: Error/)
    assert.doesNotMatch(inspect([errors, warnings]), /s3cr3t/)
  })
})

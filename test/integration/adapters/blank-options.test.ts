/** An empty environment variable never reduces protection silently. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'
import { connectZooKeeper, serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { type Coord, digestId, joinEnsemble, scryptId } from '../../../lib/index.ts'
import { capturedWarnings } from '../../support/system-faults.ts'

describe('a blank option', () => {
  let coord: Coord

  beforeEach(async () => {
    coord = await joinEnsemble()
  })

  afterEach(() => coord.close())

  it('host is rejected, because it would mean all interfaces', async () => {
    for (const host of ['', ' ', null as never])
      for (const start of [
        () => serveClients(coord, { port: 0, host, authenticate: () => undefined }),
        () => serveZooKeeper(coord, { port: 0, host, allowAnyone: true }),
        () => serveZooKeeper(coord, { port: 0, admin: { port: 0, host, allowAnyone: true } }),
        () => serveOperatorPage(coord, { port: 0, host, authorize: () => undefined }),
        async () => webSocketTransport({ listen: { port: 0, host } }),
      ])
        await assert.rejects(start(), /TypeError: (\w+\.)?host must be an address/)
  })

  it('tls.ca is rejected, because it would trust every public authority', async () => {
    const tls = { ca: '', requestCert: true }
    for (const start of [
      () => serveClients(coord, { port: 0, tls }),
      () => serveZooKeeper(coord, { port: 0, tls }),
      () => connectZooKeeper('127.0.0.1', { tls, signal: AbortSignal.abort() }),
      async () => webSocketTransport({ listen: { server: createServer() }, tls: { key: '', cert: '', ca: '' } }),
    ])
      await assert.rejects(start(), /TypeError: .*tls\.ca must contain certificates as PEM text/)
  })

  it('secret is rejected, also if it is whitespace or comes from a template literal', async () => {
    for (const blank of ['\n', ' ', `${undefined}`, `${null}\n`])
      for (const secret of [blank, ['a good secret', blank]])
        await assert.rejects(joinEnsemble({ secret }), /TypeError: secret(\[1\])? must be a non-empty string/)
  })

  it('password is rejected, because anyone could log in with it, even as the superuser', async () => {
    for (const password of [undefined as never, '', `${undefined}`]) {
      assert.throws(() => digestId('super', password), /TypeError: password must be a non-empty string/)
      await assert.rejects(scryptId('ops', password), /TypeError: password must be a non-empty string/)
    }
  })

  it('admin starts no endpoint, and neither does false', async () => {
    for (const admin of ['', false, null])
      assert.equal((await serveZooKeeper(coord, { port: 0, admin: admin as never })).adminPort, undefined)
  })

  it('is otherwise rejected by name', async () => {
    const rejects = (name: string, call: Promise<unknown>) => assert.rejects(call, new RegExp(`TypeError: .*${name}`))
    for (const name of 'secret superDigest namespace share tls verifyNames recipeAcl authSchemes memoryBudget storage'.split(
      ' ',
    ))
      await rejects(name === 'recipeAcl' ? 'acl' : name, joinEnsemble({ [name]: '' }))
    for (const name of ['authenticate', 'origins']) await rejects(name, serveClients(coord, { port: 0, [name]: '' }))
    for (const name of ['requireAuth', 'fourLetterWords'])
      await rejects(name, serveZooKeeper(coord, { port: 0, [name]: '' }))
    for (const name of ['host', 'values']) await rejects(name, serveOperatorPage(coord, { port: 0, [name]: '' }))
  })

  it('root in a grant admits no client, and neither does an undefined one', async () => {
    using warnings = capturedWarnings()
    for (const root of ['', undefined, null as never]) {
      const { address } = await serveClients(coord, { port: 0, authenticate: () => ({ root }) })
      await assert.rejects(connect(address, { connectTimeoutMs: 500 }), { code: /AUTH_FAILED|TIMEOUT/ })
    }
    assert.match(warnings.messages.join(), /root is undefined: .* root: '\/' for the whole tree/)
  })
})

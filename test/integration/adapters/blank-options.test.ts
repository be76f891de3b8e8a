/** An empty environment variable never reduces protection silently. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { type ListenOptions, Server } from 'node:net'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'
import { connectZooKeeper, serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { type Coord, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'

describe('a blank option', () => {
  const listen = Reflect.get(Server.prototype, 'listen')
  let coord: Coord
  let warned: string[]
  let hosts: unknown[]

  beforeEach(async () => {
    coord = await joinEnsemble()
    warned = []
    hosts = []
    setWarningHandler(({ code, message }) => {
      if (code === 'COORD_WARN_BLANK_OPTION') warned.push(message.replace(/ is blank.*/, ''))
    })
    // Record the requested host, but keep the test's servers off the network.
    Reflect.set(Server.prototype, 'listen', function (this: Server, options: ListenOptions, ...rest: unknown[]) {
      if (options.port === undefined) return Reflect.apply(listen, this, [options, ...rest])
      hosts.push(options.host)
      return Reflect.apply(listen, this, [{ ...options, host: '127.0.0.1' }, ...rest])
    })
  })

  afterEach(async () => {
    Server.prototype.listen = listen
    setWarningHandler(undefined)
    await coord.close()
  })

  async function startServers(host: string | undefined): Promise<void> {
    await serveClients(coord, { port: 0, host })
    await serveZooKeeper(coord, { port: 0, host, admin: { port: 0, host } })
    const page = await serveOperatorPage(coord, { port: 0, host, authorize: () => 'look' })
    assert.ok(URL.canParse(page.url), page.url)
    await webSocketTransport({ listen: { port: 0, host } }).close()
  }

  it('host still means all interfaces, and warns', async () => {
    await startServers('')
    assert.deepEqual(hosts, ['', '', '', ''])
    assert.deepEqual(warned, [
      'host of serveClients',
      'host of serveZooKeeper',
      'admin.host of serveZooKeeper',
      'host of serveOperatorPage',
      'listen.host',
    ])
  })

  it('is not reported for an omitted or explicit host', async () => {
    for (const host of [undefined, '0.0.0.0']) await startServers(host)
    assert.deepEqual(warned, [])
  })

  it('tls.ca warns where it verifies certificates', async () => {
    for (const requestCert of [false, true]) {
      await serveClients(coord, { port: 0, tls: { ca: '', requestCert } })
      await serveZooKeeper(coord, { port: 0, tls: { ca: '', requestCert } })
    }
    const { port } = await serveZooKeeper(coord, { port: 0 })
    await assert.rejects(connectZooKeeper(`127.0.0.1:${port}`, { tls: { ca: '' }, signal: AbortSignal.abort() }))
    assert.deepEqual(warned, ['tls.ca of serveClients', 'tls.ca of serveZooKeeper', 'tls.ca of connectZooKeeper'])
  })

  it("tls.ca warns in a member that uses the application's server", async () => {
    await webSocketTransport({ listen: { server: createServer() }, tls: { key: '', cert: '', ca: '' } }).close()
    assert.deepEqual(warned, ['tls.ca of this member'])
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

  it('root in a grant admits no client', async () => {
    const { address } = await serveClients(coord, { port: 0, authenticate: () => ({ root: '' }) })
    await assert.rejects(connect(address, { connectTimeoutMs: 500 }), { code: /AUTH_FAILED|TIMEOUT/ })
  })
})

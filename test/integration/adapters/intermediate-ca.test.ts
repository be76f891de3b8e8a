/** Every `ca` option trusts an intermediate CA as given, and nothing else below the same root. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { serveClients } from 'embedded-coord/adapters/clients'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'
import { connectZooKeeper, serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { test } from '../sockets/fixture.ts'
import { runCli } from './run-cli.ts'

describe('an intermediate CA', () => {
  const folder = folderFor('all')
  const read = (name: string): string => readFileSync(folder.at(name), 'utf8')
  const tlsOf = (team: string, ca = `${team}-ca`) => ({
    key: read(`${team}.key`),
    cert: read(`${team}.crt`) + read(`${team}-ca.crt`),
    ca: read(`${ca}.crt`),
  })
  const flags = (): string[] => [
    '--ca',
    folder.at('orders-ca.crt'),
    '--cert',
    folder.at('orders.crt'),
    '--key',
    folder.at('orders.key'),
  ]

  before(function () {
    requireProgram(this, 'openssl')
    const issue = (name: string, options: string): void => {
      const line = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -keyout ${name}.key -out ${name}.crt -subj /CN=${name} ${options}`
      execFileSync('openssl', line.trim().split(' '), { cwd: folder.path, stdio: 'ignore' })
    }
    issue('company', '')
    for (const team of ['orders', 'printers']) {
      issue(`${team}-ca`, '-CA company.crt -CAkey company.key -addext basicConstraints=CA:TRUE')
      issue(
        team,
        `-CA ${team}-ca.crt -CAkey ${team}-ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1`,
      )
    }
  })

  test('connects members and the CLI', async (world) => {
    const ports = await freePorts(2)
    const peers = ports.map((port) => `wss://127.0.0.1:${port}`)
    await Promise.all(ports.map((port) => world.join({ listen: { port }, peers, tls: () => tlsOf('orders') })))
    const environment = { COORD_PEERS: peers.join() }
    assert.equal((await runCli(['ls', '/', ...flags()], environment)).code, 0)
    const stranger = webSocketTransport({ tls: tlsOf('printers', 'company') })
    world.defer(() => stranger.close())
    const limits = { frameBytesMax: 1000, dialTimeoutMs: 30_000 }
    await assert.rejects(stranger.dial(peers[0] ?? '', limits, new AbortController().signal), /not signed by/)
  })

  test('connects remote clients', async (world) => {
    const tls = { ...tlsOf('orders'), requestCert: true }
    const { address } = await serveClients(await world.join(), { port: 0, tls, authenticate: () => ({}) })
    await (await connect(address, { tls: tlsOf('orders') })).close()
    assert.equal((await runCli(['ls', '/', '--url', address, ...flags()], {})).code, 0)
    await assert.rejects(connect(address, { tls: tlsOf('printers', 'company'), connectTimeoutMs: 1000 }))
  })

  test('connects ZooKeeper clients', async (world) => {
    const { port } = await serveZooKeeper(await world.join(), {
      port: 0,
      tls: { ...tlsOf('orders'), requestCert: true },
    })
    await (await connectZooKeeper(`127.0.0.1:${port}`, { tls: tlsOf('orders') })).close()
    await assert.rejects(
      connectZooKeeper(`127.0.0.1:${port}`, { tls: tlsOf('printers', 'company'), connectTimeoutMs: 1000 }),
    )
  })

  describe('with its root and their revocation lists', () => {
    function listOf(ca: string, revoked: string): string {
      const run = (options: string): string => {
        const line = `ca -config ca.cnf -name ca -md sha256 -cert ${ca}.crt -keyfile ${ca}.key ${options}`
        return execFileSync('openssl', line.split(' '), { cwd: folder.path, encoding: 'utf8', stdio: 'pipe' })
      }
      writeFileSync(folder.at('ca.cnf'), '[ca]\ndatabase = index\n')
      writeFileSync(folder.at('index'), '')
      if (ca === (revoked.endsWith('-ca') ? 'company' : `${revoked}-ca`)) run(`-revoke ${revoked}.crt`)
      return run('-gencrl -crldays 90')
    }

    for (const revoked of ['printers', 'printers-ca'])
      test(`admits a valid client, and none after ${revoked} is revoked`, async (world) => {
        const names = ['company', 'orders-ca', 'printers-ca']
        const [ca, crl] = [names.map((name) => read(`${name}.crt`)), names.map((name) => listOf(name, revoked))]
        const tls = { ...tlsOf('orders'), ca, crl, requestCert: true }
        const coord = await world.join()
        const { address } = await serveClients(coord, { port: 0, tls, authenticate: () => ({}) })
        const gateway = `127.0.0.1:${(await serveZooKeeper(coord, { port: 0, tls })).port}`
        await (await connect(address, { tls: tlsOf('orders'), connectTimeoutMs: 10_000 })).close()
        await (await connectZooKeeper(gateway, { tls: { ...tlsOf('orders'), ca, crl } })).close()
        await assert.rejects(connect(address, { tls: tlsOf('printers', 'company'), connectTimeoutMs: 200 }))
      })
  })

  test('must follow the certificate of the key in a chain', async (world) => {
    const tls = { ...tlsOf('orders'), cert: read('orders-ca.crt') + read('orders.crt') }
    await assert.rejects(world.join({ listen: { port: 0 }, tls }), /wrong order.*must come first/)
  })
})

/** Checks that every outgoing connection uses the shared DNS lookup, verifies certificates and sends SNI. */
import assert from 'node:assert/strict'
import dns from 'node:dns'
import { createServer } from 'node:https'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { connect } from '../../../adapters/clients/client.ts'
import { dnsDiscovery } from '../../../adapters/discovery-dns/index.ts'
import { closeServer } from '../../../adapters/http-shared/port-servers.ts'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { waitUntilOwn } from '../../../adapters/transport-websocket/own-address.ts'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { lookupForDial, resolveHost } from '../../../lib/system/host-lookup.ts'
import { listenOn } from '../../support/loopback.ts'
import { until } from '../sockets/fixture.ts'
import { memberTls, strangerTls } from './certificates.ts'
import { runCli } from './run-cli.ts'
import { served } from './zookeeper/served.ts'

const { signal } = new AbortController()
const timeoutMs = 300

async function dialMember(address: string, tls?: typeof memberTls): Promise<void> {
  const transport = webSocketTransport({ tls })
  try {
    await transport.dial(address, { frameBytesMax: 1024, dialTimeoutMs: timeoutMs }, signal)
  } finally {
    await transport.close()
  }
}

/** The ways to open a connection. Each makes at least one attempt to reach `host:port` over TLS. */
const dialers: Readonly<Record<string, (target: string) => Promise<unknown>>> = {
  'a member with a ca': (target) => dialMember(`wss://${target}`, memberTls),
  'a member without a ca': (target) => dialMember(`wss://${target}`),
  "the check of a member's own address": (target) =>
    waitUntilOwn(
      { address: `wss://${target}`, token: '', tls: memberTls, serverName: undefined, waiting() {} },
      0,
      signal,
    ),
  'a client': (target) => connect(`wss://${target}`, { connectTimeoutMs: timeoutMs }),
  'the CLI with --peers': (target) => runCli(['status', '--peers', `wss://${target}`, '--timeout', '0.3'], {}),
  'the CLI with --url': (target) => runCli(['ls', '/', '--url', `wss://${target}`, '--timeout', '0.3'], {}),
  connectZooKeeper: (target) => connectZooKeeper(target, { tls: { ca: memberTls.ca }, connectTimeoutMs: timeoutMs }),
}

/** Starts a server with an untrusted certificate. It records SNI names and whether any client sent data. */
async function untrustedServer() {
  const seen = { names: new Set<string>(), closed: 0, hasData: false }
  const server = createServer({
    key: strangerTls.key,
    cert: strangerTls.cert,
    SNICallback(name, callback) {
      seen.names.add(name)
      callback(null)
    },
  })
  server.removeAllListeners('secureConnection')
  server.on('secureConnection', (socket) => {
    socket.on('error', () => {})
    socket.on('data', () => {
      seen.hasData = true
      socket.destroy()
    })
  })
  server.on('connection', (socket) => socket.on('close', () => (seen.closed += 1)))
  return { seen, port: await listenOn(server), [Symbol.asyncDispose]: () => closeServer(server) }
}

describe('TLS and DNS handling', () => {
  const { lookup } = dns
  const variable = 'NODE_TLS_REJECT_UNAUTHORIZED'
  const before = process.env[variable]
  type Callback = (error: Error | null, addresses?: dns.LookupAddress[]) => void
  const replaceLookup = (replacement: (callback: Callback) => void): void => {
    Reflect.set(dns, 'lookup', (name: string, options: dns.LookupAllOptions, callback: Callback) =>
      name.endsWith('.test') ? replacement(callback) : lookup(name, options, callback),
    )
  }
  const loopback = [{ address: '127.0.0.1', family: 4 }]

  beforeEach(() => {
    process.env[variable] = '0'
    replaceLookup((callback) => callback(null, loopback))
  })

  afterEach(() => {
    if (before === undefined) delete process.env[variable]
    else process.env[variable] = before
    dns.lookup = lookup
  })

  for (const [index, [title, dial]] of Object.entries(dialers).entries()) {
    it(`${title} uses the cached address when DNS fails, sends SNI, and verifies the certificate even with ${variable}=0`, async () => {
      await using server = await untrustedServer()
      const host = `host-${index}.test`
      await new Promise((resolve) =>
        lookupForDial(host, { hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }, resolve),
      )
      replaceLookup((callback) => callback(Object.assign(new Error('DNS is down'), { code: 'EAI_AGAIN' })))
      await until('a handshake has ended', async () => {
        await dial(`${host}:${server.port}`).catch(() => {})
        return server.seen.closed > 0 && server.seen.names.size > 0
      })
      assert.deepEqual([[...server.seen.names], server.seen.hasData], [[host], false])
    })
  }

  it('connectZooKeeper honors rejectUnauthorized: false and servername, and sends no SNI for an IP address', async () => {
    for (const servername of [undefined, 'router.test']) {
      await using server = await untrustedServer()
      const options = { tls: { rejectUnauthorized: false, servername }, connectTimeoutMs: timeoutMs }
      await until('data has arrived', async () => {
        await assert.rejects(connectZooKeeper(`127.0.0.1:${server.port}`, options))
        return server.seen.hasData
      })
      assert.deepEqual([...server.seen.names], servername === undefined ? [] : [servername])
    }
  })

  it(`the ZooKeeper gateway rejects an untrusted client certificate even with ${variable}=0`, async () => {
    await using gateway = await served({ tls: { ...memberTls, requestCert: true } })
    const options = { tls: { ...strangerTls, ca: memberTls.ca }, connectTimeoutMs: timeoutMs }
    await assert.rejects(connectZooKeeper(`127.0.0.1:${gateway.port}`, options), { code: 'COORD_TIMEOUT' })
    await using trusted = await connectZooKeeper(`127.0.0.1:${gateway.port}`, { tls: memberTls })
    assert.ok(await trusted.exists('/'))
  })

  it('DNS discovery shares a pending lookup with other callers', async () => {
    const callbacks: Callback[] = []
    replaceLookup((callback) => callbacks.push(callback))
    const found = Promise.all([dnsDiscovery({ name: 'all.test', port: 7400 }).find(signal), resolveHost('all.test')])
    await nextTurn()
    for (const callback of callbacks) callback(null, loopback)
    assert.deepEqual([await found, callbacks.length], [[['ws://127.0.0.1:7400'], loopback], 1])
  })

  it('a connection timeout error mentions the DNS lookup if the lookup is still pending', async () => {
    const callbacks: Callback[] = []
    replaceLookup((callback) => callbacks.push(callback))
    try {
      await assert.rejects(dialMember('ws://stalled.test:7400'), /the DNS lookup of its host name has not finished/)
    } finally {
      for (const callback of callbacks) callback(new Error('cancelled'))
    }
  })
})

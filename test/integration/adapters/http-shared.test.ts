/** Tests the checks that all listeners share: which peers count as local, and which pages are accepted. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import {
  chownSync,
  existsSync,
  linkSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type IncomingHttpHeaders, request, type Server } from 'node:http'
import { type AddressInfo, connect as connectSocket, createServer as createTcpServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { type ServeClientsOptions, serveClients } from 'embedded-coord/adapters/clients'
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { LocalCredential, readLocalCredentials } from '../../../adapters/http-shared/local-credential.ts'
import { closeServer } from '../../../adapters/http-shared/port-servers.ts'
import { isFromPage, isOwnPage, mayBeLocal, namesLoopback } from '../../../adapters/http-shared/requests.ts'
import { SystemHolderFiles } from '../../../lib/runtime/grace/system-holder-files.ts'
import { endpointOfServer } from '../../../lib/system/endpoint.ts'
import { PendingConnections } from '../../../lib/system/pending-connections.ts'
import { listenOn, portOf } from '../../support/loopback.ts'
import { retryAfterStall } from '../../support/stalls.ts'

/** Starts a local proxy that adds no forwarding headers, like nginx in its default configuration. */
async function proxyTo(port: number): Promise<Server> {
  const pass = (headers: IncomingHttpHeaders, path: string) =>
    request({ port, host: '127.0.0.1', path, headers: { ...headers, host: `127.0.0.1:${port}` } })
  const proxy = createServer((visitor, response) => {
    pass(visitor.headers, visitor.url ?? '/')
      .on('response', (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)))
      .end()
  })
  proxy.on('upgrade', (visitor, socket) => {
    pass(visitor.headers, visitor.url ?? '/')
      .on('upgrade', (answer, upstream) => {
        const lines = Object.entries(answer.headers).map(([name, value]) => `${name}: ${String(value)}`)
        socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('\r\n')}\r\n\r\n`)
        upstream
          .on('error', () => {})
          .pipe(socket.on('error', () => {}))
          .pipe(upstream)
      })
      .on('response', ({ statusCode }) => socket.end(`HTTP/1.1 ${statusCode} Refused\r\nContent-Length: 0\r\n\r\n`))
      .end()
  })
  await listenOn(proxy)
  return proxy
}

/** Serves clients directly and behind a proxy. */
async function proxied(
  options: (server: Server) => ServeClientsOptions,
  act: (addresses: { readonly own: string; readonly proxied: string }, coord: Coord<unknown>) => Promise<void>,
): Promise<void> {
  await using coord = await joinEnsemble({ valueEncoding: 'json' })
  const server = createServer()
  await using served = await serveClients(coord, options(server))
  if (!server.listening) await listenOn(server)
  const own = new URL(served.address, `ws://127.0.0.1:${portOf(server)}`).href
  const proxy = await proxyTo(Number(new URL(own).port))
  try {
    await act({ own, proxied: `ws://127.0.0.1:${portOf(proxy)}/coord` }, coord)
  } finally {
    for (const one of [proxy, server]) one.close().closeAllConnections()
  }
}

describe('the local credential, which proves that a client runs on the same machine', () => {
  it('authenticates a local process, but not a client that connects through a local proxy', () =>
    proxied(
      (server) => ({ server }),
      async (addresses) => {
        await using client = await connect(addresses.own)
        assert.equal(client.state, 'connected')
        await assert.rejects(connect(addresses.proxied), { code: 'COORD_AUTH_FAILED', message: /authenticate/ })
      },
    ))

  it('grants the identity ip:127.0.0.1 to a local process, but not to clients behind a local proxy', () =>
    proxied(
      (server) => ({ server, authenticate: () => ({ access: 'write' }) }),
      async (addresses, coord) => {
        await coord.create('/here', 1, { acl: [{ scheme: 'ip', id: '127.0.0.1', permissions: 'r' }] })
        await using client = await connect(addresses.own, { valueEncoding: 'json' })
        assert.equal((await client.getData('/here')).data, 1)
        await using visitor = await connect(addresses.proxied, { valueEncoding: 'json' })
        await assert.rejects(visitor.getData('/here'), { code: 'COORD_NO_AUTH' })
      },
    ))

  it('grants dashboard access to a local process, but not to clients behind a local proxy', async () => {
    await using coord = await joinEnsemble()
    await using page = await serveOperatorPage(coord, { port: 0 })
    const proxy = await proxyTo(page.port)
    try {
      assert.equal((await fetch(`${page.url}?ask=overview`)).status, 200)
      const { port } = proxy.address() as AddressInfo
      for (const path of ['', '?ask=overview', '?ask=data&path=/zookeeper', 'x/?ask=overview'])
        assert.equal((await fetch(`http://127.0.0.1:${port}/${path}`)).status, 403, path)
      // A client of `serveClients` must not send the dashboard's secret to anyone.
      assert.deepEqual(await readLocalCredentials(page.port), [])
    } finally {
      proxy.close().closeAllConnections()
    }
  })

  it('is published in /dev/shm if the file system is read-only, as in some containers', async function () {
    if (process.platform !== 'linux') this.skip()
    const proof = new LocalCredential(2, 'machine', ['/proc', '/dev/shm'])
    try {
      assert.equal(proof.matches(await readLocalCredentials(2)), true)
    } finally {
      proof.withdraw()
    }
    assert.deepEqual(await readLocalCredentials(2), [])
  })

  it('recreates its files if they are deleted, and updates their mtime on renew()', async function () {
    if (process.platform !== 'linux') this.skip()
    const proof = new LocalCredential(4, 'machine')
    const files = () => ['/tmp', '/dev/shm'].flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
    const own = () => files().filter((file) => file.includes('/embedded-coord-local-4-'))
    try {
      const before = own()
      for (const file of before) rmSync(file)
      assert.deepEqual(await readLocalCredentials(4), [])
      assert.equal(readFileSync(proof.file ?? '', 'utf8'), proof.secret)
      for (const file of own()) rmSync(file)
      while (own().length < before.length) await setTimeout(50)
      assert.ok(proof.matches(await readLocalCredentials(4)))
      for (const file of own()) utimesSync(file, 1, 1)
      proof.renew()
      for (const file of own()) assert.ok(statSync(file).mtimeMs > 1_000_000)
    } finally {
      proof.withdraw()
    }
    assert.deepEqual(own(), [])
  })

  it('is found even if another user has created many files with similar names', async function () {
    if (process.getuid?.() !== 0) this.skip()
    const proof = new LocalCredential(3, 'machine')
    const planted = Array.from({ length: 20 }, (_, index) => `/tmp/embedded-coord-local-3-0-${index}`)
    try {
      for (const file of planted) {
        writeFileSync(file, 'ab'.repeat(16), { mode: 0o644 })
        chownSync(file, 65_534, 65_534)
      }
      assert.ok(proof.matches(await readLocalCredentials(3)))
    } finally {
      proof.withdraw()
      for (const file of planted) rmSync(file, { force: true })
    }
  })

  it('is read only from world-readable files, so links to private files are ignored', async function () {
    if (process.platform === 'win32') this.skip()
    const proof = new LocalCredential(1, 'machine')
    const place = join(proof.file ?? '', '..')
    const folder = mkdtempSync(join(place, 'proof-'))
    const secret = 'ab'.repeat(16)
    const planted = ['link', 'hard', 'long', 'open'].map((name) => join(place, `embedded-coord-local-1-0-${name}`))
    const [link = '', hard = '', long = '', open = ''] = planted
    try {
      writeFileSync(join(folder, 'secret'), secret, { mode: 0o600 })
      symlinkSync(join(folder, 'secret'), link)
      linkSync(join(folder, 'secret'), hard)
      writeFileSync(long, secret.repeat(100_000))
      writeFileSync(open, 'cd'.repeat(16), { mode: 0o644 })
      const found = await readLocalCredentials(1)
      assert.deepEqual([...found].sort(), [proof.secret, 'cd'.repeat(16)].sort())
      assert.ok(proof.matches(found))
      assert.equal(proof.matches([secret, '', 'ä'.repeat(32)]), false)
      assert.equal(statSync(proof.file ?? '').mode & 0o777, 0o444)
    } finally {
      proof.withdraw()
      for (const file of [...planted, folder]) rmSync(file, { recursive: true, force: true })
    }
    assert.equal(existsSync(proof.file ?? ''), false)
    assert.deepEqual(
      readdirSync(place).filter((name) => name.startsWith('embedded-coord-local-1-')),
      [],
    )
  })
})

describe('serveClients on a Unix socket, as used behind nginx', () => {
  it('finds the recorded lock holders after a restart, even if the new server reaches the socket path through a symlink', async function () {
    if (process.platform === 'win32') this.skip()
    const folder = mkdtempSync(join(tmpdir(), 'embedded-coord-socket-'))
    symlinkSync(folder, `${folder}-link`)
    const [server, next] = [createServer(), createServer()]
    await using coord = await joinEnsemble()
    try {
      await serveClients(coord, { server, authenticate: () => ({ access: 'write' }) })
      await once(server.listen(join(folder, 'app.sock')), 'listening')
      const proxy = createTcpServer((visitor) => {
        const inner = connectSocket(join(folder, 'app.sock'))
        visitor
          .on('error', () => {})
          .pipe(inner.on('error', () => {}))
          .pipe(visitor)
      })
      await listenOn(proxy)
      await using client = await connect(`ws://127.0.0.1:${portOf(proxy)}/coord`)
      proxy.close()
      await client.lock('/x')
      rmSync(join(folder, 'app.sock'))
      await once(next.listen(join(`${folder}-link`, 'app.sock')), 'listening')
      const { name } = endpointOfServer(next) ?? assert.fail()
      const found = new SystemHolderFiles().find().filter(({ places }) => places.includes(name))
      const noted = found.flatMap(({ holders }) => holders.map(({ session }) => session))
      assert.deepEqual(noted, [`${client.session.id}`])
    } finally {
      for (const one of [server, next]) await closeServer(one)
      for (const path of [folder, `${folder}-link`]) rmSync(path, { recursive: true })
    }
  })
})

describe('idle unauthenticated connections', () => {
  const silent = (port: number) => connectSocket(port, '127.0.0.1').on('error', () => {})

  /** Opens `count` idle connections, more than the limit `max`, and returns how many remain open. */
  async function staying(port: number, count: number, max: number): Promise<number> {
    const sockets = Array.from({ length: count }, () => silent(port))
    let ended = 0
    for (const socket of sockets) socket.once('close', () => (ended += 1))
    await Promise.all(sockets.map((socket) => once(socket, 'connect')))
    // Connections are accepted in order, so only the excess connections are closed.
    while (ended < count - max) await setTimeout(10)
    await setTimeout(200)
    for (const socket of sockets) socket.destroy()
    return count - ended
  }

  /** Asserts that exactly `max` of `count` connections stay open. After a stall, some may have timed out as well. */
  const assertCapped = (port: number, count: number, max: number): Promise<void> =>
    retryAfterStall(500, async () => assert.equal(await staying(port, count, max), max))

  it('are capped in number on both the client port and the peer port', async () => {
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    const members = Number(new URL(coord.member.address ?? '').port)
    await assertCapped(members, 80, 64)
    await using served = await serveClients(coord, { port: 0 })
    const clients = Number(new URL(served.address).port)
    await assertCapped(clients, 1_010, 1_000)
    await using client = await connect(served.address)
    assert.equal(client.state, 'connected')
  })

  it('do not block requests to the dashboard or the admin server', async () => {
    await using coord = await joinEnsemble()
    await using page = await serveOperatorPage(coord, { port: 0 })
    await using gateway = await serveZooKeeper(coord, { port: 0, admin: { port: 0 } })
    for (const url of [page.url, `http://127.0.0.1:${gateway.adminPort}/commands/ruok`]) {
      const sockets = Array.from({ length: 110 }, () => silent(Number(new URL(url).port)))
      await Promise.all(sockets.map((socket) => once(socket, 'connect')))
      assert.equal((await fetch(url)).status, 200)
      for (const socket of sockets) socket.destroy()
    }
  })

  it('are closed after a timeout', async () => {
    const server = createServer()
    const arrivals = new PendingConnections(server, { max: 10, timeoutMs: 50 })
    const socket = silent(await listenOn(server))
    await once(socket, 'close')
    while (arrivals.size > 0) await setTimeout(1)
    server.close()
  })
})

describe('the origin check for HTTP requests', () => {
  const sent = (headers: IncomingHttpHeaders, socket: object = {}) => ({
    headers: { host: 'app.example', origin: 'http://app.example', ...headers },
    socket: { remoteAddress: '10.0.0.1', localPort: 8080, ...socket },
  })
  const here = { remoteAddress: '127.0.0.1' }

  it('treats a request as same-origin if its scheme, host and port match the server’s', () => {
    assert.equal(isOwnPage(sent({})), true)
    assert.equal(isOwnPage(sent({ origin: 'http://app.example:81' })), false)
    assert.equal(isOwnPage(sent({ host: 'app.example:80' })), true)
    assert.equal(isOwnPage(sent({ origin: 'null' })), false)
    assert.equal(isOwnPage(sent({}, { encrypted: true })), false)
    assert.equal(isOwnPage(sent({ 'x-forwarded-proto': 'https' })), false)
    assert.equal(isOwnPage(sent({ origin: 'https://app.example' }, { encrypted: true })), true)
    assert.equal(isOwnPage(sent({ origin: 'https://app.example' })), true, 'a proxy ends TLS')
  })

  it('treats a DNS rebinding request to a loopback address as cross-origin', () => {
    const rebound = { host: 'evil.example:8080', origin: 'http://evil.example:8080' }
    for (const remoteAddress of ['127.0.0.1', '::1', '::ffff:127.0.0.1'])
      assert.equal(isOwnPage(sent(rebound, { remoteAddress })), false)
    assert.equal(
      isOwnPage(sent({ host: 'evil.example', origin: 'http://evil.example' }, { ...here, localPort: 80 })),
      false,
    )
    const local = { host: 'localhost:8080', origin: 'http://localhost:8080' }
    assert.equal(isOwnPage(sent(local, here)), true)
    assert.equal(isOwnPage(sent({}, here)), true, 'a proxy has another port')
    assert.equal(isOwnPage(sent({ ...rebound, 'x-forwarded-for': '10.0.0.1' }, here)), true)
  })

  it('never treats a browser request or a forwarded request as local', () => {
    const plain = { headers: { host: 'app.example' }, socket: here }
    assert.equal(mayBeLocal(plain), true)
    assert.equal(mayBeLocal(sent({}, here)), false)
    assert.equal(mayBeLocal({ ...plain, headers: { via: '1.1 proxy' } }), false)
    assert.equal(mayBeLocal({ ...plain, socket: { remoteAddress: '10.0.0.1' } }), false)
    assert.equal(isFromPage({ headers: { 'sec-fetch-site': 'cross-site' } }), true)
    assert.equal(isFromPage({ headers: { 'sec-fetch-site': 'none' } }), false)
  })

  it('recognizes only loopback addresses and localhost as a loopback Host header', () => {
    for (const host of ['127.0.0.1:80', 'localhost', 'a.localhost:1', '[::1]', 'LOCALHOST'])
      assert.equal(namesLoopback(host), true, host)
    for (const host of [undefined, '', 'evil.example', '127.0.0.1.example', '10.0.0.1', 'localhost.example'])
      assert.equal(namesLoopback(host), false, host)
  })
})

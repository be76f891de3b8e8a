/** Tests every listener behind nginx, HAProxy and Caddy, using the configurations in examples/proxies. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { health } from 'embedded-coord/adapters/metrics'
import { operatorPage } from 'embedded-coord/adapters/operator'
import { connectZooKeeper, serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { WebSocket } from 'ws'
import { memberTls, strangerTls } from '../../integration/adapters/certificates.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { relocate, usePageProject } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { nginxWith } from './nginx.ts'
import { Neighbour, type NeighbourOptions } from './program.ts'

const secret = 'a secret that is only for this test'

/** Returns an example configuration with its ports replaced. */
function configured(file: string, port: number, application: number): string {
  const text = readFileSync(`examples/proxies/${file}`, 'utf8')
  for (const given of ['8080', '3000']) assert.ok(text.includes(given), file)
  return text.replaceAll('8080', `${port}`).replaceAll('3000', `${application}`)
}

const proxies: Readonly<Record<string, (port: number, application: number) => NeighbourOptions>> = {
  nginx: (port, application) => nginxWith(port, configured('nginx-site.conf', port, application)),
  haproxy: (port, application) => ({
    program: 'haproxy',
    port,
    files: { 'haproxy.cfg': configured('haproxy.cfg', port, application) },
    args: (folder) => ['-f', `${folder}/haproxy.cfg`],
  }),
  caddy: (port, application) => ({
    program: 'caddy',
    port,
    files: { Caddyfile: `{\n  admin off\n}\n${configured('Caddyfile', port, application)}` },
    args: (folder) => ['run', '--config', `${folder}/Caddyfile`, '--adapter', 'caddyfile'],
  }),
}

/** Mounts every HTTP feature on an application's web server. */
function serving(server: Server, coord: Coord): void {
  const { ready } = health(coord)
  const operators = operatorPage(coord, { authorize: () => 'change' })
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    if (request.url === '/ready') ready(request, response)
    else void operators(request, response)
  })
}

for (const [name, optionsOf] of Object.entries(proxies))
  describe(`an application behind ${name}`, () => {
    it('is reachable by members, clients, browsers, operators and health probes', async function () {
      requireProgram(this, name)
      const [port, application, second, third] = (await freePorts(4)) as [number, number, number, number]
      const server = createServer().listen(application, '127.0.0.1')
      await once(server, 'listening')
      await using _proxy = await Neighbour.start(optionsOf(port, application))
      const own = `ws://127.0.0.1:${port}`
      const peers = [own, `ws://127.0.0.1:${second}`, `ws://127.0.0.1:${third}`]
      const coords = await Promise.all([
        joinEnsemble({ name: 'a', listen: { server }, storage: 'memory', advertise: own, peers, secret }),
        joinEnsemble({ name: 'b', listen: { port: second }, storage: 'memory', peers, secret }),
        joinEnsemble({ name: 'c', listen: { port: third }, storage: 'memory', peers, secret }),
      ])
      const [coord] = coords
      try {
        await until('member a reaches all voters', () => coord.explain().missing.length === 0)
        serving(server, coord)
        const warnings: string[] = []
        coord.member.on('warning', (message) => {
          if (message.includes(' page ')) warnings.push(message)
        })
        await serveClients(coord, { server, authenticate: () => ({ access: 'write' }) })
        await using client = await connect(`${own}/coord`)
        await client.withLock('/lock', (lock) => assert.equal(lock.held, true))

        assert.equal(await opens(`${own}/coord`, `http://127.0.0.1:${port}`), true)
        assert.deepEqual(warnings, [])
        assert.equal(await opens(`${own}/coord`, 'https://other.example'), false)
        assert.match(warnings.join(), /^serveClients rejected a page from https:\/\/other\.example: .*Host.*origins/)

        const at = `http://127.0.0.1:${port}`
        assert.equal(await (await fetch(`${at}/ready`)).text(), 'ready\n')
        assert.match(await (await fetch(`${at}/`)).text(), /<!doctype html>/i)
      } finally {
        for (const one of coords) await one.close()
        server.closeAllConnections()
        server.close()
      }
    })
  })

describe('the manual’s `serveClients` behind nginx with TLS', () => {
  const project = usePageProject()
  const block = (index: number): string => snippetOf('docs/operations/tls.md', '`serveClients` behind nginx', index)

  it('confines a client with a valid token to its root, and rejects other clients', async function () {
    requireProgram(this, 'nginx')
    const [port = 0, application = 0] = await freePorts(2)
    await project.start(`import { joinEnsemble } from 'embedded-coord'
      const coord = await joinEnsemble()
      const isValid = async (token) => token === 'valid'
      ${relocate(block(0), { 3000: application })}
      await coord.create('/shop/stock')`)
    const tls = relocate(block(2), { 443: `127.0.0.1:${port}` }).replaceAll('/etc/nginx/tls', 'FOLDER')
    const site = relocate(block(1), { ':3000': `:${application}`, 'listen 8080;': tls })
    const certificate = { 'shop.crt': memberTls.cert.toString(), 'shop.key': memberTls.key.toString() }
    await using _proxy = await Neighbour.start(nginxWith(port, site, certificate))
    writeFileSync(`${project.folder()}/ca.crt`, memberTls.ca)
    const code = `import { connect } from 'embedded-coord/client'
      const url = 'wss://127.0.0.1:${port}/coord'
      const client = await connect(url, { token: 'valid' })
      await client.create('/stock/apples')
      await client.close()
      await connect(url, { token: 'expired' }).then((other) => other.close(), (error) => console.log(error.code))`
    const client = await project.start(code, { NODE_EXTRA_CA_CERTS: 'ca.crt' })
    assert.match(await client.end(), /^COORD_AUTH_FAILED$/m)
  })

  it('admits only a client with a certificate and the password, and shows no header', async function () {
    requireProgram(this, 'nginx')
    const [port = 0, application = 0] = await freePorts(2)
    const own = (index: number): string =>
      snippetOf('docs/operations/tls.md', 'Client certificates and Basic authentication', index)
    await project.start(`import { joinEnsemble } from 'embedded-coord'
      const coord = await joinEnsemble()
      const isValid = async (token) => token === 'valid'
      ${relocate(block(0), { 3000: application })}`)
    const tls = `${relocate(block(2), { 443: `127.0.0.1:${port}` })}\n${own(0)}`.replaceAll(
      /\/etc\/nginx(\/tls)?/g,
      'FOLDER',
    )
    const options = nginxWith(port, relocate(block(1), { ':3000': `:${application}`, 'listen 8080;': tls }), {
      'shop.crt': memberTls.cert.toString(),
      'shop.key': memberTls.key.toString(),
      'clients-ca.crt': strangerTls.cert.toString(),
      'shop.htpasswd': 'shop:{PLAIN}s3cr3t\n',
    })
    // As root, nginx would run its workers as a user who may not read the password file.
    await using _proxy = await Neighbour.start({
      ...options,
      args: (folder) => [...options.args(folder), '-g', 'master_process off;'],
    })
    writeFileSync(`${project.folder()}/ca.crt`, memberTls.ca)
    const run = async ({ cert, key }: typeof memberTls, password: string, more = ''): Promise<string> => {
      writeFileSync(`${project.folder()}/client.crt`, cert)
      writeFileSync(`${project.folder()}/client.key`, key)
      const code = relocate(own(1), { 'shop.example': `127.0.0.1:${port}`, '  token:': `${more} token:` })
      const [imports, call] = code.split('\n\n')
      const program = `${imports}
        try {
          ${call}
          console.log(await client.withLock('/lock', () => 'locked'))
          await client.close()
        } catch (error) { console.log(error) }`
      return (await project.start(program, { TOKEN: 'valid', PROXY_PASSWORD: password })).end()
    }
    assert.equal(await run(strangerTls, 's3cr3t'), 'locked\n')
    const stopEarly = 'signal: (globalThis.stop = new AbortController()).signal, onWaiting: (why) => stop.abort(why),'
    const wrongPassword = await run(strangerTls, 'wrong', stopEarly)
    assert.match(wrongPassword, /status 401.*headers option/)
    const wrongCertificate = await run(memberTls, 's3cr3t', stopEarly)
    assert.match(wrongCertificate, /status 400.*client certificate/)
    assert.doesNotMatch(wrongPassword + wrongCertificate, /Basic |c2hvcDp/)
  })
})

describe('an ensemble behind haproxy in TCP mode', () => {
  it('is reachable by members and ZooKeeper clients', async function () {
    requireProgram(this, 'haproxy')
    const [outer, inner, gate, gateway] = (await freePorts(4)) as [number, number, number, number]
    const forward = (from: number, to: number): string =>
      `listen p${from}\n  bind 127.0.0.1:${from}\n  server s 127.0.0.1:${to}\n`
    const timeouts = 'defaults\n  mode tcp\n  timeout connect 5s\n  timeout client 60s\n  timeout server 60s\n'
    await using _proxy = await Neighbour.start({
      program: 'haproxy',
      port: outer,
      files: { 'haproxy.cfg': `${timeouts}${forward(outer, inner)}${forward(gate, gateway)}` },
      args: (folder) => ['-f', `${folder}/haproxy.cfg`],
    })
    const peers = [`ws://127.0.0.1:${outer}`]
    await using coord = await joinEnsemble({
      name: 'a',
      listen: { port: inner },
      storage: 'memory',
      advertise: peers[0],
      secret,
    })
    await using other = await joinEnsemble({ name: 'b', listen: { port: 0 }, storage: 'memory', peers, secret })
    await using served = await serveZooKeeper(coord, { port: gateway })
    assert.ok(served)
    await other.create('/from-b')
    await using client = await connectZooKeeper(`127.0.0.1:${gate}`)
    assert.notEqual(await client.exists('/from-b'), undefined)
  })
})

/** Whether a web page with this origin can connect. */
function opens(address: string, origin: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = new WebSocket(address, 'embedded-coord-client', { origin })
    socket.once('open', () => {
      socket.close()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
}

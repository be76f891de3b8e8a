/** Tests remote clients over real WebSockets on loopback. */
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect as connectSocket, createServer as createSocketServer } from 'node:net'
import { pipeline } from 'node:stream'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { type ServeClientsOptions, serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { rejectionOf } from '../../../../adapters/clients/origin.ts'
import { subprotocol } from '../../../../adapters/clients/web-socket.ts'
import { warningsOf } from '../../../support/coords.ts'
import { listenOn, portOf } from '../../../support/loopback.ts'
import { rejectsWithCause } from '../../../support/stalls.ts'

async function served(
  options: Partial<ServeClientsOptions>,
  act: (address: string, coord: Coord<unknown>) => Promise<void>,
): Promise<void> {
  await using coord = await joinEnsemble({ valueEncoding: 'json' })
  await using server = await serveClients(coord, { port: 0, ...options })
  await act(server.address, coord)
}

describe('connect', () => {
  it('returns a client that sees the same znodes, watch events and locks as the members', () =>
    served({}, async (address, coord) => {
      await using client = await connect(address, { valueEncoding: 'json' })
      await client.create('/limit', { max: 5 })
      assert.deepEqual((await coord.getData('/limit')).data, { max: 5 })
      const limit = await client.cache('/limit')
      const changed = once(limit, 'change')
      await coord.setData('/limit', { max: 6 })
      assert.deepEqual((await changed)[0], { max: 6 })
      const lock = await client.lock('/lock')
      assert.equal(lock.held, true)
      assert.equal(await coord.tryLock('/lock'), undefined)
      await client.close()
      await using own = await coord.lock('/lock')
      assert.equal(own.held, true)
    }))

  it('transfers a value of the maximum znode size', () =>
    served({}, async (address) => {
      await using client = await connect(address)
      const data = new Uint8Array(0xf_ffff).map((_, index) => index)
      await client.create('/large', data)
      assert.deepEqual((await client.getData('/large')).data, data)
    }))

  it('opens at most two sockets per event-loop turn when many clients connect at once', () =>
    served({}, async (address) => {
      let dialled = 0
      let most = 0
      const count = (): void => {
        if (dialled === 0)
          setImmediate(() => {
            dialled = 0
          })
        dialled += 1
        most = Math.max(most, dialled)
      }
      subscribe('net.client.socket', count)
      try {
        const clients = await Promise.all(Array.from({ length: 50 }, () => connect(address)))
        for (const client of clients) await client.close()
      } finally {
        unsubscribe('net.client.socket', count)
      }
      assert.ok(most > 0 && most <= 2, `${most} in a turn`)
    }))

  it('opens no socket if it is aborted immediately', async () => {
    let connections = 0
    const server = createServer()
    server.on('connection', () => {
      connections += 1
    })
    await listenOn(server)
    const aborting = new AbortController()
    const connecting = connect(`http://127.0.0.1:${portOf(server)}`, {
      signal: aborting.signal,
    })
    aborting.abort()
    await assert.rejects(connecting, { name: 'AbortError' })
    await new Promise((resolve) => setTimeout(resolve, 100))
    assert.equal(connections, 0)
    server.close()
  })

  it('rejects with the cause of the failure when it cannot open a session', async () => {
    // An application server on which serveClients is not mounted.
    const server = createServer()
    server.on('upgrade', (_request, socket) => socket.end('HTTP/1.1 404 Not Found\r\n\r\n'))
    await listenOn(server)
    const address = `http://127.0.0.1:${portOf(server)}/coord`
    await rejectsWithCause(
      {
        code: 'COORD_TIMEOUT',
        message: /ws:\/\/127\.0\.0\.1:\d+\/coord refuses the connection \(HTTP status 404\)/,
      },
      (connectTimeoutMs) => connect(address, { connectTimeoutMs }),
    )
    await assert.rejects(connect([]), { name: 'TypeError', message: /addresses/ })
    await assert.rejects(connect(`${address}?token=secret`), { name: 'TypeError', message: /token option/ })
    await assert.rejects(connect(address, { tokn: 'x' } as object), { name: 'TypeError', message: /tokn/ })
    await assert.rejects(connect(address, { signal: AbortSignal.abort() }), { name: 'AbortError' })
    server.close()
  })

  it('calls the token function for each connection attempt, passing the error from the previous attempt', async () => {
    await using coord = await joinEnsemble()
    let valid = 'first'
    const authenticate = (_request: unknown, token: string | undefined) =>
      token === valid ? ({ access: 'write' } as const) : undefined
    const server = await serveClients(coord, { port: 0, authenticate })
    const port = Number(new URL(server.address).port)
    let cached = 'first'
    const refusals: string[] = []
    const client = await connect(server.address, {
      token: async (refusal) => {
        if (refusal !== undefined) {
          refusals.push(refusal.code)
          cached = valid
        }
        return cached
      },
    })
    const lock = await client.lock('/lock')
    valid = 'second'
    await server.close()
    await using _restarted = await serveClients(coord, { port, authenticate })
    await client.create('/node')
    assert.deepEqual(refusals, ['COORD_AUTH_FAILED'])
    assert.equal(lock.held, true)
    await client.close()
  })

  it('names a token that is too long for the handshake', () =>
    served({}, async (address) => {
      const longest = 'x'.repeat(16_384)
      await using client = await connect(address, { token: longest })
      assert.equal(client.state, 'connected')
      const message = /token must have at most 16384 characters, not 16385/
      await assert.rejects(connect(address, { token: `${longest}x` }), { name: 'RangeError', message })
      await rejectsWithCause({ code: 'COORD_TIMEOUT', message }, (connectTimeoutMs) =>
        connect(address, { token: () => `${longest}x`, connectTimeoutMs }),
      )
    }))

  it('retries when the token function throws, and reports the error on timeout', () =>
    served({}, async (address) => {
      let count = 0
      const flaky = (): string => {
        count += 1
        if (count === 1) throw new Error('the vault is sealed')
        return 'token'
      }
      await using client = await connect(address, { token: flaky })
      assert.equal(client.state, 'connected')
      const token = (): Promise<string> => Promise.reject(new Error('the vault is sealed'))
      await rejectsWithCause(
        {
          code: 'COORD_TIMEOUT',
          message: /token function failed: Error, at token/,
        },
        (connectTimeoutMs) => connect(address, { token, connectTimeoutMs }),
      )
    }))

  it('calls onWaiting with the reason when its token is no longer accepted', async () => {
    await using coord = await joinEnsemble()
    let isOpen = true
    const authenticate = () => (isOpen ? {} : undefined)
    const server = await serveClients(coord, { port: 0, authenticate })
    const port = Number(new URL(server.address).port)
    let tell = (_reason: string): void => {}
    const told = new Promise<string>((resolve) => {
      tell = resolve
    })
    await using _client = await connect(server.address, { token: 'old', onWaiting: (reason) => tell(reason) })
    isOpen = false
    await server.close()
    await using _restarted = await serveClients(coord, { port, authenticate })
    assert.match(await told, /does not accept the token; if the token can expire, pass a function/)
  })
})

describe('serveClients', () => {
  const grants: Readonly<Record<string, { root?: string; access?: 'read' | 'write' }>> = {
    reader: { root: '/shop' },
    writer: { root: '/shop', access: 'write' },
  }
  const authenticate = (_request: unknown, token: string | undefined) => grants[token ?? '']

  it('admits a client behind a TCP proxy without authenticate only if it can read the local credential', () =>
    served({}, async (address) => {
      const { port } = new URL(address)
      let isRemote = false
      const proxy = createSocketServer((near) => {
        const far = connectSocket(Number(port), '127.0.0.1')
        // A client on another machine finds no file for the port that the member names.
        const hide = (text: string): string => (isRemote ? text.replace(`-port: ${port}`, '-port: 1') : text)
        far.on('data', (data) => near.write(hide(data.toString('latin1')), 'latin1')).on('close', () => near.end())
        pipeline(near, far, () => {})
      })
      await listenOn(proxy)
      const tryProxy = async () => (await connect(address.replace(port, `${portOf(proxy)}`))).close()
      try {
        await tryProxy()
        isRemote = true
        await assert.rejects(tryProxy(), { code: 'COORD_AUTH_FAILED', message: /no valid local credential/ })
      } finally {
        proxy.close()
      }
    }))

  it('does not match an ip ACL entry against the proxy’s address when a client connects through a proxy', () =>
    served({ authenticate: () => ({ access: 'write' }) }, async (address, coord) => {
      await coord.create('/near', 1, { acl: [{ scheme: 'ip', id: '127.0.0.1', permissions: 'r' }] })
      const { port } = new URL(address)
      const proxy = createSocketServer((socket) => {
        const onwards = connectSocket(Number(port), '127.0.0.1')
        for (const one of [socket, onwards]) one.on('error', () => {})
        socket.pipe(onwards).pipe(socket)
      })
      await listenOn(proxy)
      const through = address.replace(port, `${portOf(proxy)}`)
      const read = async (way: string): Promise<unknown> => {
        await using client = await connect(way, { valueEncoding: 'json' })
        return await client.getData('/near').then(
          ({ data }) => data,
          ({ code }) => code,
        )
      }
      const seen = [await read(address), await read(through)]
      proxy.close()
      assert.deepEqual(seen, [1, 'COORD_NO_AUTH'])
    }))

  it('rejects a token that authenticate does not accept', () =>
    served({ authenticate }, async (address) => {
      await assert.rejects(connect(address, { token: 'wrong' }), { code: 'COORD_AUTH_FAILED', message: /token/ })
      await assert.rejects(connect(address), { code: 'COORD_AUTH_FAILED' })
    }))

  it('warns only once when authenticate throws, and hides the error from clients', () => {
    let failures = 0
    const fail = (): never => {
      failures += 1
      throw new Error(`the database is gone: attempt ${failures}`)
    }
    return served({ authenticate: fail }, async (address, coord) => {
      const warnings = warningsOf(coord)
      for (let count = 0; count < 5; count += 1)
        await assert.rejects(connect(address), { code: 'COORD_AUTH_FAILED', message: /^((?!database).)*$/ })
      assert.equal(failures, 5)
      assert.equal(warnings.length, 1)
      assert.match(warnings[0] ?? '', /callback failed: Error, at fail/)
    })
  })

  it('confines a client to its granted root path, and rejects writes from a read-only client', () =>
    served({ authenticate }, async (address, coord) => {
      await coord.create('/secret', 1)
      await using writer = await connect(address, { token: 'writer', valueEncoding: 'json' })
      await writer.create('/cart', 2, { parents: true })
      assert.equal((await coord.getData('/shop/cart')).data, 2)
      await using reader = await connect(address, { token: 'reader', valueEncoding: 'json' })
      assert.deepEqual((await reader.getChildren('/')).children, ['cart'])
      const refused = [
        reader.create('/x'),
        reader.setData('/cart', 3),
        reader.delete('/cart'),
        reader.multi([
          { type: 'check', path: '/cart' },
          { type: 'delete', path: '/cart' },
        ]),
        reader.lock('/lock'),
      ]
      for (const call of refused) await assert.rejects(call, { code: 'COORD_NO_AUTH' })
      assert.equal((await writer.getData('/cart')).data, 2)
      assert.equal(await reader.exists('/secret'), undefined)
    }))

  it('shares an HTTP server with the application, and disconnects its clients when the coord instance closes', async () => {
    const server = createServer((_request, response) => response.end('page'))
    const port = await listenOn(server)
    const coord = await joinEnsemble()
    await serveClients(coord, { server, path: '/live' })
    const client = await connect(`ws://127.0.0.1:${port}/live`)
    assert.equal(await (await fetch(`http://127.0.0.1:${port}/`)).text(), 'page')
    const suspended = once(client, 'state')
    await coord.close()
    assert.equal((await suspended)[0], 'suspended')
    assert.equal(server.listening, true)
    await client.close({ timeoutMs: 1 })
    server.close()
  })

  it('responds with an HTTP error to an unknown path or a missing subprotocol', () =>
    served({}, async (address) => {
      const { port } = new URL(address)
      const ask = async (path: string): Promise<string> => {
        const socket = connectSocket(Number(port), '127.0.0.1')
        const key = 'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=='
        socket.write(`GET ${path} HTTP/1.1\r\nHost: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n${key}\r\n\r\n`)
        const [answer] = (await once(socket, 'data')) as [Buffer]
        socket.destroy()
        return answer.toString().split('\r\n')[0] as string
      }
      assert.equal(await ask('/other'), 'HTTP/1.1 404 Not Found')
      assert.equal(await ask('/coord'), 'HTTP/1.1 400 Bad Request')
    }))

  it('rejects invalid options', async () => {
    await using coord = await joinEnsemble()
    const wrong: readonly (readonly [object, RegExp])[] = [
      [{}, /either the server option or the port option/],
      [{ port: 0, authentcate: () => ({}) }, /authentcate/],
      [{ port: 0, path: 'coord' }, /slash/],
      [{ port: 0, origins: ['https://app.example/'] }, /origins/],
      [{ port: 0, tls: { key: 'key.pem', cert: 'cert.pem' } }, /^tls must be { key, cert } with PEM-encoded/],
    ]
    for (const [options, message] of wrong) await assert.rejects(serveClients(coord, options), { message })
    await assert.rejects(serveClients(undefined as never, { port: 0 }), {
      message: /requires the object returned by joinEnsemble/,
    })
  })
})

describe('WebSocket upgrade checks for remote clients', () => {
  const from = (remoteAddress: string, headers: Record<string, string> = {}) => ({
    headers: { host: 'app.example', 'sec-websocket-protocol': subprotocol, ...headers },
    socket: { remoteAddress },
  })
  const status = (request: ReturnType<typeof from>, isAuthenticated: boolean, origins: string[] = []) =>
    rejectionOf(request, subprotocol, isAuthenticated, origins)?.[0]

  it('accepts only local processes if authenticate is not set', () => {
    assert.equal(status(from('127.0.0.1'), false), undefined)
    assert.equal(status(from('::ffff:127.0.0.1'), false), undefined)
    assert.equal(status(from('::1'), false), undefined)
    assert.equal(status(from('10.0.0.1'), false), 403)
    assert.equal(status(from('127.0.0.1', { origin: 'http://app.example' }), false), 403)
    assert.equal(status(from('127.0.0.1', { 'x-forwarded-for': '10.0.0.1' }), false), 403)
  })

  it('rejects a cross-origin page unless its origin is in the allowlist', () => {
    assert.equal(status(from('10.0.0.1'), true), undefined)
    assert.equal(status(from('10.0.0.1', { origin: 'https://app.example' }), true), undefined)
    assert.equal(status(from('10.0.0.1', { origin: 'https://evil.example' }), true), 403)
    assert.equal(status(from('10.0.0.1', { origin: 'null' }), true), 403)
    assert.equal(status(from('10.0.0.1', { origin: 'https://b.example' }), true, ['https://b.example']), undefined)
  })
})

/** When a peer misbehaves, the member reports the cause and its application keeps running. */
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createServer } from 'node:net'
import { inspect } from 'node:util'
import { WebSocket } from 'ws'
import { oldestCompatibleLevel } from '../../../lib/core/features.ts'
import type { Coord, CoordError, JoinOptions } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { linkTag, Secret } from '../../../lib/runtime/links/handshake.ts'
import { decodeHandshake, encodeHandshake, type Introduction, protocolVersion } from '../../../lib/wire/handshake.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn, rawSocket } from '../../support/loopback.ts'
import { reasonOf } from '../../support/outcomes.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { addressAt, founders, quick, rejectsWith, test, until } from './fixture.ts'

const secretsDiffer = { code: 'COORD_ACCESS_DENIED', message: /secrets differ/ }

type Three<T> = readonly [T, T, T]

/** The options of a founder whose only peer is at `port`. */
async function joining(port: number, options: JoinOptions = {}): Promise<JoinOptions> {
  const [own] = (await freePorts(1)) as [number]
  const peers = [own, port].map(addressAt)
  return { listen: { port: own }, peers, timing: quick, ...options }
}

describe('joining with a faulty or misconfigured peer', () => {
  test('times out with an error that names the peer if the peer is not listening', async (world) => {
    const [port] = (await freePorts(1)) as [number]
    const options = await joining(port)
    const message = new RegExp(`within \\d+ ms.*nothing listens at ws://127\\.0\\.0\\.1:${port}/`, 's')
    await rejectsWithCause({ code: 'COORD_TIMEOUT', message }, (joinTimeoutMs) =>
      world.join({ ...options, joinTimeoutMs }),
    )
  })

  test('times out with an error that names the peer if the peer accepts but never responds', async (world) => {
    const server = createServer((socket) => socket.on('error', () => {}))
    world.defer(() => server.close())
    const port = await listenOn(server)
    const options = await joining(port)
    const message = new RegExp(`127\\.0\\.0\\.1:${port}[^ ]*: `)
    await rejectsWithCause({ code: 'COORD_TIMEOUT', message }, (joinTimeoutMs) =>
      world.join({ ...options, joinTimeoutMs }),
    )
  })

  test('fails with COORD_ACCESS_DENIED if the secrets differ', async (world) => {
    const options = founders(await freePorts(2))
    await rejectsWithCause({ code: 'COORD_ACCESS_DENIED', message: /different secret/ }, async (joinTimeoutMs) => {
      const joins = options.map((each, index) => world.join({ ...each, secret: `secret ${index}`, joinTimeoutMs }))
      const errors = (await Promise.all(joins.map((join) => reasonOf(join)))) as CoordError[]
      // Both members must be denied, so any other error takes precedence.
      throw errors.find(({ code }) => code !== 'COORD_ACCESS_DENIED') ?? (errors[0] as CoordError)
    })
  })

  test('fails with COORD_ACCESS_DENIED if only the peer has a secret', async (world) => {
    const ports = await freePorts(4)
    await Promise.all(founders(ports.slice(0, 3), { secret: 'same' }).map((each) => world.join(each)))
    const peers = ports.slice(0, 3).map(addressAt)
    const options = { listen: { port: ports[3] as number }, peers }
    await rejectsWithCause(secretsDiffer, (joinTimeoutMs) => world.join({ ...options, joinTimeoutMs }))
    await world.join({ ...options, secret: 'same' })
  })

  test('never exposes the secret in inspected objects, errors, warnings, explain() output or diagnostics', async (world) => {
    const secret = 'open sesame 4711'
    const shown: unknown[] = []
    const listen = (message: unknown): void => void shown.push(message)
    const channels = ['role', 'election', 'session', 'member', 'storage'].map((name) => `embedded-coord:${name}`)
    for (const name of channels) subscribe(name, listen)
    const given = founders(await freePorts(3), { secret })
    const coords = await Promise.all(given.map((each) => world.join(each)))
    for (const { member } of coords) member.on('warning', listen)
    const [first] = coords as [Coord]
    const peers = given[0]?.peers
    const [port] = (await freePorts(1)) as [number]
    const wrongSecretOptions = { listen: { port }, peers, secret: `${secret} not` }
    shown.push(
      await rejectsWithCause(secretsDiffer, (joinTimeoutMs) => world.join({ ...wrongSecretOptions, joinTimeoutMs })),
    )
    const config = await first.getData('/zookeeper/config')
    shown.push(coords, first.explain(), Buffer.from(config.data as Uint8Array).toString())
    for (const name of channels) unsubscribe(name, listen)
    assert.ok(shown.length > 4)
    for (const one of shown) {
      const text = inspect(one, { depth: 20, showHidden: true, maxStringLength: null, maxArrayLength: null })
      assert.ok(!text.includes('sesame'), text)
    }
    assert.ok(!JSON.stringify(first.explain()).includes('sesame'))
  })

  test('fails on both members if their peer lists differ, with an error that shows the mismatch', async (world) => {
    const ports = (await freePorts(3)) as unknown as Three<number>
    const [one, two] = founders(ports.slice(0, 2)) as [JoinOptions, JoinOptions]
    const peers = ports.map(addressAt)
    const differ = new RegExp(`lists \\[.*${ports[2]}.*same peers`)
    await Promise.all([
      rejectsWith('COORD_FOUNDERS_DIFFER', world.join(one), differ),
      rejectsWith('COORD_FOUNDERS_DIFFER', world.join({ ...two, peers }), differ),
    ])
  })
})

describe('a join in progress', () => {
  test('rejects with an AbortError and releases its port when its signal is aborted', async (world) => {
    const [free] = (await freePorts(1)) as [number]
    const options = await joining(free, { joinTimeoutMs: 60_000 })
    const abort = new AbortController()
    const reason = new Error('shutting down')
    const join = world.join({ ...options, signal: abort.signal })
    setTimeout(() => abort.abort(reason), 50)
    await assert.rejects(join, (error: Error & { code?: string }) => {
      assert.equal(error.name, 'AbortError')
      assert.equal(error.code, 'ABORT_ERR')
      assert.equal(error.cause, reason)
      return true
    })
    const server = createServer().listen((options.listen as { port: number }).port, '127.0.0.1')
    await once(server, 'listening')
    server.close()
  })
})

describe("joining on the application's server", () => {
  test('waits for the server to start listening', async (world) => {
    const server = createHttpServer((_request, response) => response.end('of the application'))
    const [port] = (await freePorts(1)) as [number]
    const path = '/coord'
    const options = { listen: { server, path }, secret: 's'.repeat(32), peers: [`ws://127.0.0.1:${port}${path}`] }
    const joining = world.join(options)
    setTimeout(() => server.listen(port, '127.0.0.1'), 50)
    try {
      const coord = await joining
      await coord.create('/a')
      assert.equal(coord.member.address, `ws://127.0.0.1:${port}${path}`)
      assert.equal(await (await fetch(`http://127.0.0.1:${port}/`)).text(), 'of the application')
      await coord.close()
      assert.ok(server.listening, "closing the coord must not close the application's server")
    } finally {
      server.close()
      server.closeAllConnections()
    }
  })

  test('times out with an error that names the cause if the server never listens', async (world) => {
    const server = createHttpServer()
    const [port] = (await freePorts(1)) as [number]
    const options = { listen: { server }, secret: 's'.repeat(32), peers: [addressAt(port)], joinTimeoutMs: 200 }
    await rejectsWith('COORD_TIMEOUT', world.join(options), /your server is not listening yet/)
  })
})

/** Sends raw bytes as an unauthenticated peer. */
async function sendRaw(port: number, bytes: string | Uint8Array): Promise<void> {
  const socket = await rawSocket(port)
  socket.write(bytes)
  setTimeout(() => socket.destroy(), 50)
  await new Promise((resolve) => socket.once('close', resolve))
}

const urlOf = (port: number): string => `${addressAt(port)}/embedded-coord`

/** Opens a WebSocket to a member with the subprotocol that members use. */
async function upgrade(port: number): Promise<WebSocket> {
  const socket = new WebSocket(urlOf(port), 'embedded-coord')
  socket.on('error', () => {})
  await once(socket, 'open')
  return socket
}

const upgradeRequest = [
  'GET /embedded-coord HTTP/1.1',
  'Host: localhost',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==',
  'Sec-WebSocket-Protocol: embedded-coord',
  '',
  '',
].join('\r\n')

/** Resolves once the peer has closed the socket. */
async function closed(socket: WebSocket): Promise<void> {
  if (socket.readyState !== WebSocket.CLOSED) await once(socket, 'close', { signal: AbortSignal.timeout(50_000) })
}

const [unused] = await freePorts(1)

interface Greeting {
  readonly socket: WebSocket
  readonly self: Introduction
  readonly peer: Introduction
  /** The peer's handshake proof. */
  readonly proof: Uint8Array
}

function introduce(): Introduction {
  return {
    version: protocolVersion,
    id: '00'.repeat(16) as Introduction['id'],
    name: 'stranger',
    address: `ws://127.0.0.1:${unused}/embedded-coord`,
    cluster: '',
    features: oldestCompatibleLevel,
    incarnation: crypto.getRandomValues(new Uint8Array(16)),
    nonce: crypto.getRandomValues(new Uint8Array(16)),
  }
}

/** Sends `hello` and waits for `welcome`. */
async function hello(port: number, self = introduce()): Promise<Greeting> {
  const socket = await upgrade(port)
  socket.send(encodeHandshake({ type: 'hello', ...self }))
  const [bytes] = (await once(socket, 'message')) as [Buffer]
  const welcome = decodeHandshake(new Uint8Array(bytes))
  assert.equal(welcome.type, 'welcome')
  const { type: _, proof, ...peer } = welcome as Extract<typeof welcome, { type: 'welcome' }>
  return { socket, self, peer, proof }
}

/** Completes the handshake, after which the member treats the socket's messages as coming from another member. */
async function greet(port: number, secret = new Secret(undefined)): Promise<{ socket: WebSocket; tag: number }> {
  const { socket, self, peer } = await hello(port)
  socket.send(encodeHandshake({ type: 'proof', proof: secret.prove('dialer', self, peer) }))
  return { socket, tag: linkTag(self, peer) }
}

function frameOf(tag: number, sequence: number, ...bytes: number[]): Uint8Array {
  const frame = new Uint8Array(8 + bytes.length)
  new DataView(frame.buffer).setUint32(0, tag)
  new DataView(frame.buffer).setUint32(4, sequence)
  frame.set(bytes, 8)
  return frame
}

/** Returns an action that sends `message` right after the upgrade and expects to be disconnected. */
const afterUpgrade = (message: () => string | Uint8Array) => async (port: number) => {
  const socket = await upgrade(port)
  socket.send(message())
  await closed(socket)
}

/** Returns an action that sends `frames` after a valid handshake and expects to be disconnected. */
const afterHandshake = (frames: (tag: number) => readonly Uint8Array[]) => async (port: number) => {
  const { socket, tag } = await greet(port)
  for (const frame of frames(tag)) socket.send(frame)
  await closed(socket)
}

describe('a member that receives unauthenticated connections', () => {
  const attacks: Readonly<Record<string, (port: number) => Promise<void>>> = {
    'sends a plain HTTP request': async (port) => {
      const response = await fetch(`http://127.0.0.1:${port}/`)
      assert.equal(response.status, 426)
      assert.match(await response.text(), /embedded-coord/)
    },
    'sends garbage': (port) => sendRaw(port, crypto.getRandomValues(new Uint8Array(4096))),
    'sends half a request': (port) => sendRaw(port, 'GET /embedded-coord HTTP/1.1\r\nUpgr'),
    'upgrades without the subprotocol': async (port) => {
      const socket = new WebSocket(urlOf(port))
      const [error] = (await once(socket, 'error')) as [Error]
      assert.match(error.message, /400/)
    },
    'sends garbage instead of a handshake': afterUpgrade(() => crypto.getRandomValues(new Uint8Array(1000))),
    'sends text after the upgrade': afterUpgrade(() => 'hello'),
    'sends a handshake that is too long': afterUpgrade(() => new Uint8Array(5000)),
    'sends a frame that is too large': afterUpgrade(() => new Uint8Array(9 * 1024 * 1024)),
    'uses a different secret': async (port) => {
      const { socket } = await greet(port, new Secret('guessed'))
      await closed(socket)
    },
    'replays a proof from another connection': async (port) => {
      const first = await hello(port)
      const proof = new Secret(undefined).prove('dialer', first.self, first.peer)
      first.socket.close()
      const { socket } = await hello(port, first.self)
      socket.send(encodeHandshake({ type: 'proof', proof }))
      await closed(socket)
    },
    'reflects the proof of the member': async (port) => {
      const { socket, proof } = await hello(port)
      socket.send(encodeHandshake({ type: 'proof', proof }))
      await closed(socket)
    },
    'claims a different ensemble than its proof covers': async (port) => {
      const { socket, self, peer } = await hello(port)
      const proof = new Secret(undefined).prove('dialer', { ...self, cluster: 'another' }, peer)
      socket.send(encodeHandshake({ type: 'proof', proof }))
      await closed(socket)
    },
    'is a browser': async (port) => {
      const socket = new WebSocket(urlOf(port), 'embedded-coord', { origin: 'http://localhost' })
      const [error] = (await once(socket, 'error')) as [Error]
      assert.match(error.message, /403/)
    },
    'streams an 8 MiB frame before authenticating': async (port) => {
      const socket = await rawSocket(port)
      socket.write(upgradeRequest)
      await once(socket, 'data')
      socket.write(Uint8Array.from([0x82, 0xff, 0, 0, 0, 0, 0, 0x80, 0, 0, 1, 2, 3, 4]))
      // Send in small chunks to measure how much the member reads before it disconnects.
      const timer = setInterval(() => socket.write(new Uint8Array(8192)), 1)
      await once(socket, 'close', { signal: AbortSignal.timeout(50_000) })
      clearInterval(timer)
      assert.ok(socket.bytesWritten < 4 * 1024 * 1024, `read ${socket.bytesWritten} bytes`)
    },
    'passes the handshake and sends a frame without a header': afterHandshake(() => [new Uint8Array(3)]),
    'passes the handshake and sends a frame of another link': afterHandshake((tag) => [frameOf(tag ^ 1, 0)]),
    'passes the handshake and leaves out a frame': afterHandshake((tag) => [frameOf(tag, 0), frameOf(tag, 2)]),
    'passes the handshake and sends a message that cannot be read': afterHandshake((tag) => [
      frameOf(tag, 0, 0xff, 0xff, 0xff),
    ]),
    'passes the handshake and sends a frame that is too large': afterHandshake((tag) => [
      frameOf(tag, 0),
      new Uint8Array(9 * 1024 * 1024),
    ]),
  }

  test('keeps serving despite malformed requests, handshakes and frames', async (world) => {
    // Both timeouts are longer than the wait in `closed`, so only the tested checks can close a connection.
    const { handshakeTimeoutMs } = defaultLimits.link
    defaultLimits.link.handshakeTimeoutMs = 60_000
    world.defer(() => Object.assign(defaultLimits.link, { handshakeTimeoutMs }))
    const options = { timing: { syncLimitMs: 60_000 }, sessionTimeoutMs: 600_000 }
    const ports = await freePorts(3)
    const coords = (await Promise.all(
      founders(ports, options).map((each) => world.join(each)),
    )) as unknown as Three<Coord>
    const states: string[] = []
    for (const coord of coords) coord.on('state', (next) => states.push(next))
    await coords[0].create('/count')
    for (const [what, attack] of Object.entries(attacks)) {
      for (const port of ports) {
        await attack(port).catch((error: unknown) => assert.fail(`${what}: ${String(error)}`))
      }
      await coords[1].setData('/count', undefined)
    }
    const count = Object.keys(attacks).length
    await until('everybody has seen all', async () => (await coords[2].exists('/count'))?.version === count)
    // A busy machine may briefly suspend a member, but an unauthenticated peer must never cause a session loss.
    assert.ok(!states.includes('lost'), states.join())
  })

  test('still completes legitimate handshakes while many idle connections are open', async (world) => {
    const [port] = (await freePorts(1)) as [number]
    const coord = await world.join({ listen: { port } })
    const silent: WebSocket[] = []
    for (let count = 0; count < 200; count++) silent.push(await upgrade(port))
    const open = (): number => silent.filter(({ readyState }) => readyState === WebSocket.OPEN).length
    await until('those that came first are dropped', () => open() <= defaultLimits.link.unauthenticatedPerAddressMax)
    const { socket, tag } = await greet(port)
    socket.send(frameOf(tag, 0))
    await coord.create('/served')
    assert.equal(socket.readyState, WebSocket.OPEN)
    for (const one of [...silent, socket]) one.terminate()
  })
})

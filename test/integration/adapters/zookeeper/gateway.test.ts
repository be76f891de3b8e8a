import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { frame } from '../../../../adapters/zookeeper/framing.ts'
import { GatewayConnection } from '../../../../adapters/zookeeper/gateway-connection.ts'
import { serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { addWatchModes, opcodes } from '../../../../adapters/zookeeper/protocol.ts'
import { connectRequest, requestHeader } from '../../../../adapters/zookeeper/records.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import type { Hosting } from '../../../../lib/ports/hosting.ts'
import type { SessionCall, SessionFactory } from '../../../../lib/ports/session-link.ts'
import { ask } from '../../../interop/zookeeper/server.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { instead } from '../../../support/instead.ts'
import { rawSocket } from '../../../support/loopback.ts'
import { retryAfterStall } from '../../../support/stalls.ts'
import { replaced } from '../../../support/system-faults.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { until } from '../../sockets/fixture.ts'
import { closed, served, withoutTimeouts } from './served.ts'
import { bytes, open, ZkClient } from './zk-client.ts'

const superDigest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='

const test = testWith(() => served({ superDigest }))

/** Wraps a coord and counts the outstanding calls of all its sessions. */
class CountedCalls {
  readonly coord: Coord
  most = 0
  #now = 0

  constructor(coord: Coord) {
    const { hosting } = coord as unknown as { readonly hosting: Hosting }
    const door: SessionFactory = {
      open: (opening, deliver) => {
        const link = hosting.door.open(opening, (item) => {
          if (item.kind === 'reply') this.#now -= 1
          deliver(item)
        })
        return instead(link, {
          call: (call: SessionCall) => {
            this.#now += 1
            this.most = Math.max(this.most, this.#now)
            link.call(call)
          },
        })
      },
    }
    this.coord = instead(coord, { hosting: instead(hosting, { door }) } as Partial<Coord>)
  }
}

function refuse(): never {
  throw new Error('this takes long')
}

/** Connects a client, retrying if the connection limit is reached or the handshake times out on a busy machine. */
async function connected(port: number): Promise<ZkClient> {
  for (;;) {
    const client = await ZkClient.connect(port).catch(() => undefined)
    if (client !== undefined) return client
    await sleep(5)
  }
}

/** Resolves when the socket has closed. Never rejects. */
const opening = (timeoutMs = 10_000): Buffer =>
  frame((writer) =>
    connectRequest.write(writer, {
      protocolVersion: 0,
      lastZxidSeen: 0n,
      timeoutMs,
      sessionId: 0n,
      password: undefined,
      readOnly: false,
    }),
  )

const request = (xid: number, opcode: number, body: Buffer = Buffer.alloc(0)): Buffer =>
  frame((writer) => {
    requestHeader.write(writer, { xid, opcode })
    for (const byte of body) writer.bool(byte !== 0)
  })

describe('ZooKeeper gateway request handling', () => {
  test('exposes the same tree as the native API', async ({ port, coord }) => {
    await using client = await ZkClient.connect(port)
    assert.equal(await client.create('/a', 'one'), '/a')
    assert.deepEqual((await coord.getData('/a')).data, bytes('one'))
    await coord.setData('/a', bytes('two'))
    const { data, stat } = await client.expect('getData', { path: '/a', watch: false })
    assert.equal(Buffer.from(data as Uint8Array).toString(), 'two')
    assert.equal(stat.version, 1)
    assert.equal((await client.request('delete', { path: '/a', version: 0 })).error, -103)
    assert.equal((await client.request('delete', { path: '/a', version: 1 })).error, 0)
  })

  test('distinguishes null from empty data, and returns a stat from create2', async ({ port }) => {
    await using client = await ZkClient.connect(port)
    await client.create('/null', null)
    await client.create('/empty', '')
    assert.equal((await client.expect('getData', { path: '/null', watch: false })).data, undefined)
    assert.equal((await client.expect('getData', { path: '/empty', watch: false })).data?.length, 0)
    const created = await client.expect('create2', { path: '/s', data: undefined, acl: open, flags: 2 })
    assert.equal(created.path, '/s0000000002')
    assert.equal(created.stat.czxid, created.stat.mzxid)
    const request = { path: '/in-a-multi', data: undefined, acl: open, flags: 0 }
    const [result] = await client.expect('multi', [{ type: 'create2', request }])
    assert.ok(result?.type === 'create2' && result.stat.czxid > created.stat.czxid)
  })

  test('sends a watch event before any reply that reflects the change', async ({ port }) => {
    const [one, other] = [await ZkClient.connect(port), await ZkClient.connect(port)]
    assert.equal((await one.request('exists', { path: '/w', watch: true })).error, -101)
    await one.expect('getChildren', { path: '/', watch: true })
    await one.expect('addWatch', { path: '/', mode: 1 })
    await other.create('/w')
    await one.expect('sync', { path: '/' })
    assert.deepEqual(one.takeEvents(), ['created /w', 'children /'])
    await one.expect('removeWatches', { path: '/', type: 3 })
    assert.equal((await one.request('removeWatches', { path: '/', type: 3 })).error, -121)
    for (const [mode, type] of [
      [0, 4],
      [1, 5],
    ] as const) {
      await one.expect('addWatch', { path: '/', mode })
      assert.equal((await one.request('removeWatches', { path: '/', type: 9 - type })).error, -121)
      await one.expect('removeWatches', { path: '/', type })
      assert.equal((await one.request('removeWatches', { path: '/', type })).error, -121)
    }
    await other.create('/v')
    await one.expect('sync', { path: '/' })
    assert.deepEqual(one.takeEvents(), [])
    await Promise.all([one.close(), other.close()])
  })

  test('sends replies in request order, with non-decreasing zxids', async ({ port }) => {
    await using client = await ZkClient.connect(port)
    const replies: [string, bigint][] = []
    const note = (name: string) => (reply: { zxid: bigint }) => replies.push([name, reply.zxid])
    const { connection } = client
    connection.send('create', { path: '/o', data: undefined, acl: open, flags: 0 }, note('create'))
    connection.send('exists', { path: '/o', watch: false }, note('exists'))
    connection.send('ping', undefined, note('ping'))
    connection.send('getData', { path: '/missing', watch: false }, note('getData'))
    connection.send('setData', { path: '/o', data: bytes('x'), version: 0 }, note('setData'))
    await client.expect('sync', { path: '/' })
    assert.deepEqual(
      replies.map(([name]) => name),
      ['create', 'exists', 'ping', 'getData', 'setData'],
    )
    for (const [index, [, zxid]] of replies.entries()) {
      assert.ok(zxid > 0n && zxid >= (replies[index - 1]?.[1] ?? 0n))
    }
  })

  test('returns per-operation results from a multi, even when the multi fails', async ({ port }) => {
    await using client = await ZkClient.connect(port)
    const create = (path: string) =>
      ({ type: 'create', request: { path, data: undefined, acl: open, flags: 0 } }) as const
    assert.deepEqual(
      await client.expect('multi', [create('/m'), { type: 'check', request: { path: '/m', version: 0 } }]),
      [{ type: 'create', path: '/m' }, { type: 'check' }],
    )
    const failed = await client.expect('multi', [
      create('/n'),
      { type: 'check', request: { path: '/missing', version: 0 } },
      create('/o'),
    ])
    assert.deepEqual(
      failed.map((result) => result.type === 'error' && result.error),
      [0, -101, -2],
    )
    assert.deepEqual(await client.expect('multi', []), [])
    assert.deepEqual(await client.expect('multiRead', [{ type: 'getChildren', request: { path: '/m' } }]), [
      { type: 'getChildren', children: [] },
    ])
  })

  test('authenticates clients, and rejects a client whose authentication fails', async ({ port }) => {
    await using client = await ZkClient.connect(port)
    await client.expect('auth', { type: 0, scheme: 'digest', auth: bytes('bob:pw') })
    const acl = [{ perms: 31, scheme: 'auth', id: '' }]
    await client.expect('create', { path: '/mine', data: undefined, acl, flags: 0 })
    assert.deepEqual((await client.expect('getACL', { path: '/mine' })).acl, [
      { perms: 31, scheme: 'digest', id: 'bob:ikIaKsbtGweaHnb/jKn7OHqbunM=' },
    ])
    const other = await ZkClient.connect(port)
    assert.equal((await other.request('getData', { path: '/mine', watch: false })).error, -102)
    await other.expect('auth', { type: 0, scheme: 'digest', auth: bytes('super:test') })
    assert.equal((await other.request('getData', { path: '/mine', watch: false })).error, 0)
    assert.equal((await other.request('reconfig', { joining: '', leaving: '', members: '', version: -1n })).error, -6)
    assert.equal(
      (await client.request('reconfig', { joining: '', leaving: '', members: '', version: -1n })).error,
      -102,
    )
    assert.equal((await other.request('auth', { type: 0, scheme: 'nonsense', auth: bytes('x') })).error, -115)
    await other.ended
  })

  test('creates a container node when a plain create request has the container flag', async ({ port, coord }) => {
    await using client = await ZkClient.connect(port)
    const container = { data: undefined, acl: open, flags: 4 }
    assert.equal((await client.expect('create', { path: '/a', ...container })).path, '/a')
    assert.equal((await client.expect('create2', { path: '/b', ...container })).stat.version, 0)
    await client.expect('multi', [{ type: 'create', request: { path: '/c', ...container } }])
    for (const path of ['/a', '/b', '/c']) assert.equal((await coord.getMode(path)).mode, 'container')
  })

  test('returns errors for invalid flags, watch modes and paths', async ({ port }) => {
    await using client = await ZkClient.connect(port)
    const create = { data: undefined, acl: open }
    for (const [name, flags] of [
      ['create', 5],
      ['create', 7],
      ['create', -1],
      ['createContainer', 0],
    ] as const) {
      assert.equal((await client.request(name, { path: '/x', ...create, flags })).error, -8, `${name} ${flags}`)
    }
    for (const ttlMs of [0, -1, 0x100_0000_0000]) {
      assert.equal((await client.request('createTTL', { path: '/x', ...create, flags: 5, ttlMs })).error, -8)
    }
    for (const path of ['/a//b', '/a/', '//', '/./a', '/\u0001', '/\ufff0', 'a', '']) {
      const { error } = await client.request('create', { path, ...create, flags: 0 })
      assert.ok(error === -8 || error === -101 || error === -110, `${JSON.stringify(path)}: ${error}`)
    }
    assert.equal((await client.request('addWatch', { path: '/x', mode: 2 })).error, -8)
    assert.equal((await client.request('exists', { path: `/${'x'.repeat(20_000)}`, watch: false })).error, -8)
    assert.equal((await client.expect('getChildren', { path: '/', watch: false })).children.length, 1)
  })
})

describe('ZooKeeper gateway session handling', () => {
  test('negotiates the timeout, generates a random password, and omits readOnly for old clients', async ({ port }) => {
    await using short = await ZkClient.connect(port, { timeoutMs: 1 })
    await using long = await ZkClient.connect(port, { timeoutMs: 1_000_000, readOnly: undefined })
    assert.equal(short.opened.timeoutMs, 4000)
    assert.equal(short.opened.readOnly, false)
    assert.equal(long.opened.timeoutMs, 40_000)
    assert.equal(long.opened.readOnly, undefined)
    assert.notDeepEqual(short.opened.password, long.opened.password)
  })

  test('resumes a session and its watches on a new connection that presents the session password', async ({
    port,
    coord,
  }) => {
    const first = await ZkClient.connect(port)
    await first.create('/e', '', 1)
    await first.expect('getData', { path: '/e', watch: true })
    const seen = first.lastZxid
    const second = await ZkClient.connect(port, { ticket: first.ticket, lastZxidSeen: seen })
    assert.equal(second.opened.sessionId, first.opened.sessionId)
    await first.ended
    await coord.setData('/e', bytes('x'))
    const watches = { relativeZxid: seen, data: ['/e', '/gone'], exists: ['/e', '/new'], children: ['/'] }
    await second.expect('setWatches', watches)
    assert.deepEqual(second.takeEvents().sort(), ['changed /e', 'created /e', 'deleted /gone'])
    await coord.create('/new')
    await second.expect('sync', { path: '/' })
    assert.deepEqual(second.takeEvents(), ['created /new', 'children /'])
    await second.close()
    assert.equal(await coord.exists('/e'), undefined)
  })

  test('rejects a reconnect with a wrong password without disturbing the session’s owner', async ({ port }) => {
    await using owner = await ZkClient.connect(port)
    const { id } = owner.ticket
    for (const ticket of [
      { id, password: new Uint8Array(16) },
      { id: 12345n, password: new Uint8Array(16) },
      { id: -1n, password: new Uint8Array(0) },
    ]) {
      const thief = await ZkClient.connect(port, { ticket })
      assert.equal(thief.opened.timeoutMs, 0)
      assert.equal(thief.opened.sessionId, 0n)
      await thief.ended
    }
    await owner.create('/still')
  })

  test('refuses a session if the client has seen a newer zxid than the member', async ({ port }) => {
    await assert.rejects(ZkClient.connect(port, { lastZxidSeen: 1n << 62n }))
  })

  test('deletes a session’s ephemeral nodes before replying to closeSession', async ({ port, coord }) => {
    const client = await ZkClient.connect(port)
    await client.create('/e', '', 1)
    assert.equal((await client.request('closeSession', undefined)).error, 0)
    assert.equal(await coord.exists('/e'), undefined)
    await client.ended
  })

  it('expires the session of an idle client, and keeps the session of a client that pings', () =>
    retryAfterStall(100, async (scale) => {
      await using gateway = await served({ sessionTimeoutMinMs: 500 })
      // The pinging session is older, so it would expire first if pings did not renew it.
      await using pinging = await ZkClient.connect(gateway.port, { timeoutMs: 500 * scale })
      await using silent = await ZkClient.connect(gateway.port, { timeoutMs: 500 * scale })
      await pinging.create('/pinging', '', 1)
      await silent.create('/silent', '', 1)
      await until('the idle session has expired', async () => {
        await pinging.request('ping', undefined)
        return (await gateway.coord.exists('/silent')) === undefined
      })
      await silent.ended
      assert.notEqual(await gateway.coord.exists('/pinging'), undefined)
    }))
})

describe('ZooKeeper gateway with misbehaving clients', () => {
  it('closes only the offending connection on invalid framing', async () => {
    await using gateway = await served(withoutTimeouts)
    const { port } = gateway
    await using good = await ZkClient.connect(port)
    const length = (value: number): Buffer => {
      const buffer = Buffer.alloc(4)
      buffer.writeInt32BE(value)
      return buffer
    }
    for (const hostile of [
      length(-1),
      length(0x7fff_ffff),
      length(0x10_0000),
      Buffer.concat([length(4), length(0)]),
      Buffer.concat([opening(), length(-5)]),
      Buffer.concat([opening(), frame((writer) => writer.int(1))]),
      Buffer.concat([opening(), request(1, 9999)]),
      Buffer.concat([opening(), request(1, opcodes.check, Buffer.alloc(8))]),
      Buffer.concat([opening(), request(1, -10, Buffer.alloc(8))]),
      Buffer.from('quux'),
    ]) {
      const socket = await rawSocket(port)
      socket.resume()
      socket.write(hostile)
      await closed(socket)
    }
    await good.create('/alive')
  })

  test('returns a marshalling error for a truncated request and keeps the connection open', async ({ port }) => {
    await using _other = await ZkClient.connect(port)
    for (const opcode of [1, 2, 3, 4, 5, 6, 7, 8, 12, 14, 15, 18, 21, 22, 101, 105, 106]) {
      const socket = await rawSocket(port)
      socket.write(Buffer.concat([opening(), request(7, opcode, Buffer.alloc(3)), request(8, opcodes.ping)]))
      const chunks: Buffer[] = []
      socket.on('data', (chunk: Buffer) => chunks.push(chunk))
      const replies = (): Buffer => Buffer.concat(chunks).subarray(4 + 37)
      await until('both are answered', () => replies().length >= 40)
      assert.equal(replies().readInt32BE(4), 7)
      assert.equal(replies().readInt32BE(16), -5, `operation ${opcode}`)
      assert.equal(replies().readInt32BE(24), 8)
      socket.destroy()
    }
  })

  test('keeps the member running when clients send arbitrary bytes', async ({ port, coord }) => {
    const anything = fc.oneof(
      fc.uint8Array({ maxLength: 200 }).map((data) => Buffer.from(data)),
      fc
        .tuple(fc.integer({ min: -3, max: 120 }), fc.integer(), fc.uint8Array({ maxLength: 100 }), fc.boolean())
        .map(([opcode, xid, body, isWhole]) => {
          const packet = frame((writer) => {
            requestHeader.write(writer, { xid, opcode })
            writer.buffer(body)
          })
          return Buffer.concat([opening(), isWhole ? packet : packet.subarray(0, packet.length - 1)])
        }),
    )
    await fc.assert(
      fc.asyncProperty(anything, async (data) => {
        const socket = await rawSocket(port)
        socket.resume()
        socket.write(data)
        socket.end()
        await closed(socket)
      }),
      { numRuns: 200 },
    )
    const client = await ZkClient.connect(port)
    await client.create('/alive')
    await client.close()
    assert.equal(coord.state, 'connected')
  })

  it('disconnects clients that exceed the handshake or packet timeout', async () => {
    await using gateway = await served({ ...withoutTimeouts, handshakeTimeoutMs: 100, packetTimeoutMs: 100 })
    const idle = await rawSocket(gateway.port)
    const slow = await rawSocket(gateway.port)
    const half = await rawSocket(gateway.port)
    slow.write(opening().subarray(0, 10))
    half.write(Buffer.concat([opening(), request(1, opcodes.exists).subarray(0, 6)]))
    for (const socket of [idle, slow, half]) socket.resume()
    await Promise.all([idle, slow, half].map(closed))
  })

  it('enforces the connection limit per address', async () => {
    await using gateway = await served({ connectionsPerAddressMax: 2 })
    const [one, two] = [await ZkClient.connect(gateway.port), await ZkClient.connect(gateway.port)]
    await assert.rejects(ZkClient.connect(gateway.port))
    await one.close()
    await (await connected(gateway.port)).close()
    await two.close()
  })

  it('enforces the total connection limit', async () => {
    await using gateway = await served({ ...withoutTimeouts, connectionsMax: 2 })
    const sockets = [await rawSocket(gateway.port), await rawSocket(gateway.port, '127.0.0.2')]
    await closed(await rawSocket(gateway.port, '127.0.0.3'))
    assert.ok(sockets.every(({ destroyed }) => !destroyed))
    for (const socket of sockets) socket.destroy()
    await (await connected(gateway.port)).close()
  })

  it('keeps serving other addresses during a flood of idle or incomplete connections', async () => {
    await using gateway = await served({ connectionsPerAddressMax: 50, handshakeTimeoutMs: 300, packetTimeoutMs: 300 })
    await using good = await connected(gateway.port)
    const flood = await Promise.all(
      Array.from({ length: 300 }, async (_, index) => {
        const socket = await rawSocket(gateway.port, '127.0.0.2')
        if (index % 3 === 1) socket.write(opening().subarray(0, 1 + (index % 30)))
        if (index % 3 === 2) socket.write(Buffer.concat([opening(), request(1, opcodes.exists).subarray(0, 6)]))
        return socket
      }),
    )
    await using other = await connected(gateway.port)
    await Promise.all([good.create('/good'), other.create('/other')])
    assert.equal(gateway.coord.state, 'connected')
    // Connections over the limit close immediately, and the rest time out.
    for (const socket of flood) socket.resume()
    await Promise.all(flood.map(closed))
  })

  it('throttles a client at the outstanding request limit, and eventually sends every reply', async () => {
    await using coord = await joinEnsemble()
    const counted = new CountedCalls(coord)
    await using gateway = await serveZooKeeper(counted.coord, { port: 0, outstandingMax: 4 })
    await using client = await ZkClient.connect(gateway.port)
    const paths = Array.from({ length: 500 }, (_, index) => `/n${index}`)
    assert.deepEqual(await Promise.all(paths.map((path) => client.create(path))), paths)
    assert.equal(counted.most, 4)
  })

  it('delivers a getChildren reply larger than the send buffer limit without losing watch events', async () => {
    await using gateway = await served({ bufferedBytesMax: 100_000 })
    await gateway.coord.create('/list')
    const names = Array.from({ length: 10_000 }, (_, index) => `${index}`.padStart(100, '0'))
    for (let start = 0; start < names.length; start += 1000) {
      const some = names.slice(start, start + 1000)
      await gateway.coord.multi(some.map((name) => ({ type: 'create', path: `/list/${name}` }) as const))
    }
    await using client = await ZkClient.connect(gateway.port)
    await client.expect('addWatch', { path: '/list', mode: addWatchModes.persistent })
    // The list and the events are written in one turn.
    const lists = ['first', 'second'].map(() => client.expect('getChildren2', { path: '/list', watch: false }))
    const changes = Array.from({ length: 20 }, () =>
      client.request('setData', { path: '/list', data: undefined, version: -1 }),
    )
    for (const { children } of await Promise.all(lists)) assert.equal(children.length, names.length)
    await Promise.all(changes)
    assert.equal(client.takeEvents().length, 20)
  })

  it('disconnects a client that stops reading once the send buffer exceeds its limit', async () => {
    await using gateway = await served({ ...withoutTimeouts, bufferedBytesMax: 2_000_000 })
    const path = await gateway.coord.create(`/${'x'.repeat(16_000)}`)
    const socket = await rawSocket(gateway.port)
    socket.pause()
    socket.write(opening())
    socket.write(
      frame((writer) => {
        requestHeader.write(writer, { xid: 1, opcode: opcodes.addWatch })
        writer.text(path)
        writer.int(addWatchModes.persistent)
      }),
    )
    // Generate 32 MB of events. The kernel buffers a few megabytes, and the gateway 2 MB.
    for (let round = 0; round < 20; round += 1)
      await Promise.all(Array.from({ length: 100 }, () => gateway.coord.setData(path, undefined)))
    socket.resume()
    await closed(socket)
    await using client = await ZkClient.connect(gateway.port)
    await client.create('/alive')
  })
})

describe('the ZooKeeper gateway', () => {
  test('fails with COORD_ADDRESS_IN_USE if its port is taken', async ({ port, coord }) => {
    await assert.rejects(serveZooKeeper(coord, { port }), { code: 'COORD_ADDRESS_IN_USE' })
  })

  it('shuts down and disconnects its clients when coord.close() is called', async () => {
    const coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { port: 0 })
    const client = await ZkClient.connect(gateway.port)
    await coord.close()
    await client.ended
    await gateway.close()
    await assert.rejects(serveZooKeeper(coord, { port: 0 }), { code: 'COORD_CLOSED' })
  })

  it('fails to start and leaves no listener behind if the coord instance closes during startup', async () => {
    await using coord = await joinEnsemble()
    const { hosting } = coord as unknown as { readonly hosting: Hosting }
    for (const host of ['127.0.0.1', 'localhost']) {
      const [port = 0] = await freePorts(1)
      const closing = Object.assign(new EventEmitter(), { state: 'connected', hosting })
      const serving = assert.rejects(serveZooKeeper(closing, { port, host }), { code: 'COORD_CLOSED' })
      closing.emit('state', 'closed')
      await serving
      assert.equal(closing.listenerCount('state'), 0)
      await (await serveZooKeeper(coord, { port, host })).close()
    }
  })

  it('responds to mntr without enumerating sessions or watches', async () => {
    await using coord = await joinEnsemble()
    const { hosting } = coord as unknown as { readonly hosting: Hosting }
    const lists = { sessions: refuse, watches: refuse }
    const counting = instead(coord, { hosting: instead(hosting, lists) } as Partial<Coord>)
    await using gateway = await serveZooKeeper(counting, { port: 0 })
    await using _client = await ZkClient.connect(gateway.port)
    assert.match(await ask(gateway.port, 'mntr'), /^zk_global_sessions\t2$/m)
  })

  test('lets closed connections be garbage-collected', async ({ port }) => {
    setFlagsFromString('--expose-gc')
    const collectGarbage = runInNewContext('gc') as () => void
    const ended: WeakRef<GatewayConnection>[] = []
    using _ = replaced(
      GatewayConnection.prototype,
      'end',
      (end) =>
        function (this: GatewayConnection) {
          if (!ended.some((known) => known.deref() === this)) ended.push(new WeakRef(this))
          end.call(this)
        },
    )
    for (let left = 20; left > 0; left -= 1) await (await ZkClient.connect(port)).close()
    await until('the gateway has closed all connections', () => ended.length >= 20)
    await until('the connections are collected', () => {
      collectGarbage()
      return ended.filter((connection) => connection.deref() !== undefined).length < 5
    })
  })

  test('rejects invalid limits', async ({ coord }) => {
    await assert.rejects(serveZooKeeper(coord, { port: 0, outstandingMax: 0 }), RangeError)
  })
})

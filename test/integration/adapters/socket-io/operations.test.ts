import assert from 'node:assert/strict'
import { createAdapter } from '../../../../adapters/socket.io/index.ts'
import { uncaughtDuring } from '../../../support/uncaught.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { longMs, SocketIoFleet } from './fixture.ts'

const test = testWith(() => SocketIoFleet.start())
const receivedBy = (fleet: SocketIoFleet): unknown[][] => fleet.clients.map(({ received }) => received)
const membersOf = (fleet: SocketIoFleet, room: string): boolean[] =>
  fleet.clients.map(({ remote }) => remote.rooms.has(room))

describe('a broadcast through the Socket.IO adapter', () => {
  test('reaches the clients of all servers once and in order', async (fleet) => {
    const numbers = Array.from({ length: 500 }, (_, index) => index)
    for (const number of numbers) fleet.servers[0].io.emit('event', number)
    await fleet.flush()
    assert.deepEqual(receivedBy(fleet), [numbers, numbers, numbers])
    assert.deepEqual(fleet.warnings.messages, [])
  })

  test('is coalesced with other broadcasts to reduce the number of socket writes', async (fleet) => {
    const stream = fleet.clients[1].remote.request.socket
    const writev = stream._writev?.bind(stream)
    let writes = 0
    stream._writev = (chunks, done) => {
      writes += 1
      writev?.(chunks, done)
    }
    for (let count = 0; count < 200; count += 1) fleet.servers[0].io.emit('event', count)
    await fleet.until(() => fleet.clients[1].received.length === 200)
    assert.ok(writes > 0 && writes < 100, `${writes} writes`)
  })

  test('delivers the same payload to local and remote clients', async (fleet) => {
    const bytes = Uint8Array.of(0, 1, 2, 3)
    fleet.servers[0].io.emit('event', {
      text: 'a\u2028😀\ud800',
      binary: [Buffer.from([3, 4]), bytes.subarray(1, 3), bytes.buffer, Buffer.alloc(0)],
      custom: { toJSON: () => ({ nested: Buffer.from([9]) }) },
      date: new Date(0),
      absent: undefined,
      list: [null, undefined, Number.NaN],
    })
    await fleet.flush()
    const expected = {
      text: 'a\u2028😀\ud800',
      binary: [Buffer.from([3, 4]), Buffer.from([1, 2]), Buffer.from([0, 1, 2, 3]), Buffer.alloc(0)],
      custom: { nested: Buffer.from([9]) },
      date: '1970-01-01T00:00:00.000Z',
      list: [null, null, null],
    }
    assert.deepEqual(receivedBy(fleet), [[expected], [expected], [expected]])
  })

  test('is delivered even if it exceeds the maximum znode size', async (fleet) => {
    const large = Buffer.alloc(2_500_000, 'abcdefg')
    for (const value of ['before', large, 'after']) fleet.servers[0].io.emit('event', value)
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, ['before', large, 'after'])
  })

  test('reaches only the clients selected by to(), except() or the local flag', async (fleet) => {
    const [a, b, c] = fleet.clients
    const { io } = fleet.servers[0]
    await b.remote.join(['red', 'green', 7 as never])
    await c.remote.join(['red', 'blue'])
    io.to('green').emit('event', 'green')
    io.except('green').emit('event', 'not green')
    io.to('red').to('green').except('blue').emit('event', 'two rooms')
    io.to(7 as never).emit('event', 'numeric room')
    io.to(c.remote.id).emit('event', 'socket id')
    io.local.emit('event', 'local')
    a.remote.broadcast.emit('event', 'others')
    await fleet.flush()
    assert.deepEqual(receivedBy(fleet), [
      ['not green', 'local'],
      ['green', 'two rooms', 'numeric room', 'others'],
      ['not green', 'socket id', 'others'],
    ])
  })

  test('does not reach other namespaces, or servers whose adapter uses a different path', async (fleet) => {
    const [first, second] = fleet.servers
    for (const { io } of [first, second]) io.of('/custom')
    await fleet.connect(second, '/custom')
    await fleet.connect(await fleet.addServer(first.coord, { path: '/socket.io/other' }))
    first.io.of('/custom').emit('event', 'custom')
    first.io.emit('event', 'main')
    await fleet.flush()
    assert.deepEqual(receivedBy(fleet), [['main'], ['main'], ['main'], ['custom'], []])
  })

  test('throws if its payload is not JSON-serializable, without affecting later broadcasts', async (fleet) => {
    const { io } = fleet.servers[0]
    assert.throws(() => io.emit('event', 1n), TypeError)
    io.emit('event', 'next')
    await fleet.flush()
    assert.deepEqual(receivedBy(fleet), [['next'], ['next'], ['next']])
  })

  test('is published immediately if the adapter is idle, and is otherwise batched for up to batchMs', async (fleet) => {
    const { ensemble } = fleet
    const { io, coord } = await fleet.addServer(fleet.servers[0].coord, { batchMs: 1000 })
    let batches = 0
    await ensemble.until(coord.topic('/socket.io').subscribe(() => (batches += 1)))
    const counts: number[] = []
    for (const pauseMs of [200, 200, 200, 600]) {
      io.emit('event', pauseMs)
      await ensemble.advance(pauseMs)
      counts.push(batches)
    }
    assert.deepEqual(counts, [1, 1, 1, 2])
  })
})

describe('a broadcast with acknowledgements through the Socket.IO adapter', () => {
  test('collects the acknowledgements of all clients, including binary values', async (fleet) => {
    const values = [1, 'two', Buffer.from([3])]
    for (const [index, { socket }] of fleet.clients.entries()) socket.on('ask', (answer) => answer(values[index]))
    const answers = await fleet.settle(fleet.servers[0].io.timeout(longMs).emitWithAck('ask'))
    assert.deepEqual(new Set(answers), new Set(values))
  })

  test('resolves when it targets an empty room, a single socket or only local clients', async (fleet) => {
    for (const [index, { socket }] of fleet.clients.entries()) socket.on('ask', (answer) => answer(index))
    const { io } = fleet.servers[0]
    const targets = [io.to('empty'), io.to(fleet.clients[2].remote.id), io.local]
    const answers = Promise.all(targets.map((target) => target.timeout(longMs).emitWithAck('ask')))
    assert.deepEqual(await fleet.settle(answers), [[], [2], [0]])
    assert.equal(await io.sockets.adapter.serverCount(), 3)
  })

  test('times out if a remote client does not acknowledge', async (fleet) => {
    for (const { socket } of fleet.clients.slice(0, 2)) socket.on('ask', (answer) => answer())
    await assert.rejects(fleet.settle(fleet.servers[0].io.timeout(300).emitWithAck('ask')), /timed out/)
  })
})

describe('socket commands through the Socket.IO adapter', () => {
  test('socketsJoin and socketsLeave apply to all sockets, a room or one socket', async (fleet) => {
    const { io } = fleet.servers[0]
    const [a, b, c] = fleet.clients
    for (const { remote } of [a, c]) await remote.join('outer')
    io.socketsJoin(['all', 'x', 'y', 'z'])
    io.in('outer').socketsJoin('copy')
    io.in(b.remote.id).socketsJoin('single')
    io.local.socketsJoin('local')
    io.socketsLeave('x')
    io.in('outer').socketsLeave('y')
    io.in(b.remote.id).socketsLeave('z')
    await fleet.flush()
    assert.deepEqual(
      ['all', 'copy', 'single', 'local', 'x', 'y', 'z'].map((room) => membersOf(fleet, room).map(Number).join('')),
      ['111', '101', '010', '100', '000', '010', '101'],
    )
  })

  test('disconnectSockets disconnects all clients after they receive earlier events', async (fleet) => {
    const reasons: string[] = []
    for (const { socket } of fleet.clients) socket.on('disconnect', (reason) => reasons.push(reason))
    fleet.servers[0].io.emit('event', 'bye')
    fleet.servers[0].io.disconnectSockets(true)
    await fleet.until(() => reasons.length === 3)
    assert.deepEqual(new Set(reasons), new Set(['io server disconnect']))
    assert.deepEqual(receivedBy(fleet), [['bye'], ['bye'], ['bye']])
  })
})

describe('fetchSockets through the Socket.IO adapter', () => {
  test('returns the sockets of all servers by default, and only local sockets with the local flag', async (fleet) => {
    const { io } = fleet.servers[0]
    const ids = fleet.clients.map(({ remote }) => remote.id)
    assert.deepEqual(new Set((await fleet.settle(io.fetchSockets())).map(({ id }) => id)), new Set(ids))
    assert.deepEqual(await io.local.fetchSockets(), [fleet.clients[0].remote])
  })

  test('returns remote sockets that expose their handshake, rooms and data, and support emitWithAck()', async (fleet) => {
    const { remote, socket } = fleet.clients[1]
    remote.data = { since: new Date(5), avatar: Buffer.from([1]), ['__proto__']: { key: Buffer.from([2]) } }
    const sessionStore: Record<string, unknown> = {}
    sessionStore['self'] = sessionStore
    Object.assign(remote.handshake, { sessionStore })
    const [fetched, ...others] = await fleet.settle(fleet.servers[0].io.in(remote.id).fetchSockets())
    assert.ok(fetched !== undefined && others.length === 0)
    assert.deepEqual([fetched.data, fetched.rooms], [remote.data, remote.rooms])
    assert.equal(fetched.handshake.issued, remote.handshake.issued)
    socket.on('ask', (answer) => answer('yes'))
    assert.equal(await fleet.settle(fetched.timeout(longMs).emitWithAck('ask')), 'yes')
  })

  test('completes if the other servers do not have the namespace', async (fleet) => {
    assert.deepEqual(await fleet.settle(fleet.servers[0].io.of('/only-here').fetchSockets()), [])
  })

  test('rejects if another server cannot encode its sockets', async (fleet) => {
    fleet.clients[1].remote.data = { id: 1n }
    await assert.rejects(fleet.settle(fleet.servers[0].io.fetchSockets()), /cannot encode its reply to fetchSockets/)
  })
})

describe('serverSideEmit through the Socket.IO adapter', () => {
  test('reaches the other servers but not the sender', async (fleet) => {
    const calls: unknown[] = []
    for (const [index, { io }] of fleet.servers.entries()) io.on('hello', (...args) => calls.push([index, ...args]))
    fleet.servers[0].io.serverSideEmit('hello', 'world', 1)
    await fleet.flush()
    assert.deepEqual(
      calls.toSorted((a, b) => String(a).localeCompare(String(b))),
      [
        [1, 'world', 1],
        [2, 'world', 1],
      ],
    )
  })

  test('collects one response per server', async (fleet) => {
    for (const [index, { io }] of fleet.servers.entries())
      io.on('hello', (answer) => {
        answer(index)
        answer('again')
      })
    const responses = await fleet.settle(fleet.servers[0].io.serverSideEmitWithAck('hello'))
    assert.deepEqual(
      responses.toSorted((a, b) => a - b),
      [1, 2],
    )
  })

  test('rejects with a timeout error that includes the partial responses if a server does not respond', async (fleet) => {
    const { io } = await fleet.addServer(fleet.servers[0].coord, { requestTimeoutMs: 5000 })
    fleet.servers[1].io.on('hello', (answer) => answer(1))
    await assert.rejects(fleet.ensemble.until(io.serverSideEmitWithAck('hello')), {
      code: 'COORD_TIMEOUT',
      message: 'timeout reached: only 1 responses received out of 3',
      responses: [1],
    })
  })

  test('delivers the rest of a batch after a listener throws', async (fleet) => {
    fleet.servers[1].io.on('hello', () => assert.fail('thrown by the listener'))
    await uncaughtDuring(1, async () => {
      fleet.servers[0].io.serverSideEmit('hello')
      fleet.servers[0].io.emit('event', 'next')
      await fleet.flush()
    })
    assert.deepEqual([fleet.clients[1].received, fleet.servers[1].gaps], [['next'], []])
  })
})

describe('createAdapter', () => {
  test('rejects invalid arguments', ({ servers: [{ coord }] }) => {
    assert.throws(() => createAdapter({} as never), /expects a coord or a client/)
    const invalid = { batchMS: 1, batchMs: -1, path: 'chat', bufferBytes: 0, historyBytes: '1', onGap: true }
    for (const [name, value] of Object.entries(invalid))
      assert.throws(() => createAdapter(coord, { [name]: value }), new RegExp(name))
  })
})

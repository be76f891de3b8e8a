import assert from 'node:assert/strict'
import { Server } from 'socket.io'
import { encodeBatch } from '../../../../adapters/socket.io/batches.ts'
import { createAdapter } from '../../../../adapters/socket.io/index.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { longMs, SocketIoFleet } from './fixture.ts'

const test = testWith(() => SocketIoFleet.start())

describe('the Socket.IO adapter without a quorum', () => {
  test('delivers broadcasts to local clients immediately, and to remote clients after quorum is restored', async (fleet) => {
    const [a, b] = fleet.clients
    const [isolated, other] = fleet.servers
    await fleet.isolate(isolated)
    isolated.io.volatile.to(b.remote.id).emit('event', 'volatile')
    isolated.io.socketsJoin('room')
    for (const number of [1, 2]) isolated.io.to('room').emit('event', number)
    await fleet.untilDelivered(() => a.received.length === 2)
    other.io.to(a.remote.id).emit('event', 'from the majority')
    await fleet.ensemble.advance(30_000)
    await fleet.heal()
    await fleet.flush()
    assert.deepEqual(a.received, [1, 2, 'from the majority'])
    assert.deepEqual(b.received, [1, 2])
    assert.deepEqual([isolated.gaps, other.gaps], [[], []])
  })

  test('drops the oldest messages when its buffer exceeds bufferBytes, which triggers onGap on the other servers', async (fleet) => {
    const sender = await fleet.addServer(fleet.servers[0].coord, { bufferBytes: 10_000 })
    const local = await fleet.connect(sender)
    await fleet.isolate(sender)
    for (let number = 0; number < 100; number += 1) sender.io.emit('event', number, 'x'.repeat(1000))
    await fleet.untilDelivered(() => local.received.length === 100)
    await fleet.heal()
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, [93, 94, 95, 96, 97, 98, 99])
    assert.deepEqual(fleet.servers[1].gaps, ['another server dropped messages because its buffer was full'])
    assert.deepEqual(sender.gaps, [])
    assert.equal(fleet.warnings.messages.filter((text) => text.includes('exceed bufferBytes')).length, 1)
  })

  test('rejects fetchSockets instead of returning only the local sockets', async (fleet) => {
    await fleet.isolate(fleet.servers[0])
    await assert.rejects(fleet.ensemble.until(fleet.servers[0].io.timeout(5000).fetchSockets()), {
      code: 'COORD_TIMEOUT',
      message: /the ensemble is unavailable/,
    })
  })

  test('delivers broadcasts to local clients during startup, and reports possible message loss once it is ready', async (fleet) => {
    await fleet.isolate(fleet.servers[0])
    const late = await fleet.addServer(fleet.servers[0].coord, {}, false)
    const local = await fleet.connect(late)
    late.io.emit('event', 'early')
    await fleet.untilDelivered(() => local.received.length === 1)
    await fleet.ensemble.advance(30_000)
    await fleet.heal()
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, ['early'])
    assert.match(late.gaps.join(), /before the adapter was ready/)
  })

  test('closes immediately, and warns that its buffered messages were not published', async (fleet) => {
    await fleet.isolate(fleet.servers[0])
    fleet.servers[0].io.emit('event', 1)
    await fleet.servers[0].io.close()
    assert.match(fleet.warnings.messages.join(), /closed before it could publish/)
  })
})

describe('the Socket.IO adapter after a failure', () => {
  for (const index of [0, 1, 2] as const)
    test(`resolves fetchSockets() and emitWithAck() with the replies of the surviving servers when server ${index} crashes`, async (fleet) => {
      const survivors = fleet.clients.filter((_, other) => other !== index)
      for (const { socket } of survivors) socket.on('ask', (answer) => answer(socket.id))
      const { io } = fleet.servers[index === 0 ? 1 : 0]
      fleet.crash(fleet.servers[index])
      const acknowledged = io.timeout(longMs).emitWithAck('ask')
      const sockets = await fleet.ensemble.until(io.fetchSockets())
      const ids = new Set(survivors.map(({ remote }) => remote.id))
      assert.deepEqual(new Set(sockets.map(({ id }) => id)), ids)
      assert.deepEqual(new Set(await fleet.settle(acknowledged)), ids)
      assert.equal(await io.sockets.adapter.serverCount(), 2)
    })

  test('delivers a batch only once if the batch is committed twice', async (fleet) => {
    const { coord, io } = fleet.servers[0]
    const topic = coord.topic<Uint8Array>('/socket.io')
    const batches: Uint8Array[] = []
    await fleet.ensemble.until(topic.subscribe((batch) => batches.push(batch)))
    io.emit('event', 'once')
    await fleet.until(() => batches.length === 1)
    await fleet.ensemble.until(topic.publish(batches[0] as Uint8Array))
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, ['once'])
  })

  test('loses no broadcast when connections reset and sessions expire', async (fleet) => {
    const { ensemble } = fleet
    const numbers = Array.from({ length: 200 }, (_, index) => index)
    for (const number of numbers) {
      fleet.servers[0].io.emit('event', number)
      await ensemble.advance(number % 7)
      if (number % 30 === 10) ensemble.reset(ensemble.coords[0], ensemble.coords[number % 60 === 10 ? 1 : 2])
      if (number % 70 === 20) ensemble.expireSession(ensemble.coords[number === 90 ? 1 : 0])
      await ensemble.advance(20)
    }
    await fleet.heal()
    await fleet.flush()
    for (const { received } of fleet.clients) assert.deepEqual(received, numbers)
  })

  test('emits a warning about missed broadcasts if no onGap handler is set', async (fleet) => {
    const { coord } = await fleet.addServer(fleet.servers[0].coord, { onGap: undefined })
    await fleet.ensemble.until(coord.topic('/socket.io').publish(Buffer.from('written by another program')))
    await fleet.flush()
    assert.match(fleet.warnings.messages.join(), /may have missed broadcasts: a message in the topic cannot be decoded/)
  })

  test('calls onGap instead of throwing when it receives a malformed message', async (fleet) => {
    const everyone = { nsp: '/', rooms: [], except: [] }
    const malformed = [
      'text',
      { type: 'serverSideEmit', nsp: '/' },
      { type: 'broadcast', ...everyone, rooms: 1, data: ['event'], flags: {} },
      { type: 'leave', ...everyone },
      { type: 'session', nsp: '/', session: { sid: 'a', pid: 'b' } },
    ]
    const topic = fleet.servers[0].coord.topic('/socket.io')
    for (const [index, message] of malformed.entries()) {
      const text = Buffer.from(JSON.stringify([message, []]))
      const bytes = Buffer.concat([Buffer.of(0, 0, 0, text.length), text])
      const header = { followsLoss: false, sender: '0'.repeat(16), number: index + 1, firstSequence: index + 1 }
      const fragments = [{ messageLength: bytes.length, bytes }]
      await fleet.ensemble.until(topic.publish(encodeBatch({ ...header, continuesAt: 0, fragments })))
    }
    fleet.servers[0].io.emit('event', 'next')
    await fleet.flush()
    assert.deepEqual([fleet.clients[1].received, fleet.servers[1].gaps.length], [['next'], malformed.length])
  })

  test('rejects init() but keeps serving local clients if an ACL prevents it from creating its znodes', async (fleet) => {
    const { coord } = fleet.servers[0]
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'r' }] as const
    await fleet.ensemble.until(coord.create('/read-only', undefined, { acl }))
    const server = await fleet.addServer(coord, { path: '/read-only' }, false)
    await assert.rejects(fleet.ensemble.until(Promise.resolve(server.io.sockets.adapter.init())), {
      code: 'COORD_NO_AUTH',
    })
    const client = await fleet.connect(server)
    server.io.emit('event', 'local')
    await fleet.untilDelivered(() => client.received.length === 1)
    assert.match(fleet.warnings.messages.join(), /failed to start/)
  })
})

describe('closing a server with the Socket.IO adapter', () => {
  test('flushes the buffered broadcasts and removes the server from serverCount()', async (fleet) => {
    const { io } = await fleet.addServer(fleet.servers[0].coord, { batchMs: longMs })
    io.emit('event', 1)
    await fleet.ensemble.advance(100)
    io.emit('event', 2)
    await fleet.settle(io.close())
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, [1, 2])
    assert.equal(await fleet.servers[1].io.sockets.adapter.serverCount(), 3)
    assert.deepEqual(fleet.warnings.messages, [])
  })

  test('flushes a broadcast that was emitted before the adapter was ready', async (fleet) => {
    const io = new Server({ adapter: createAdapter(fleet.servers[0].coord) })
    io.emit('event', 'from a script')
    await fleet.ensemble.until(Promise.resolve(io.sockets.adapter.close()))
    await fleet.flush()
    assert.deepEqual([fleet.clients[1].received, fleet.warnings.messages], [['from a script'], []])
  })

  test('warns that broadcasts reach only local clients if coord.close() is called first', async (fleet) => {
    const { io, coord } = fleet.servers[0]
    await fleet.ensemble.until(coord.close())
    io.emit('event', 'local')
    await fleet.untilDelivered(() => fleet.clients[0].received.length === 1)
    assert.match(fleet.warnings.messages.join(), /reaches only local clients/)
    await assert.rejects(io.fetchSockets(), { code: 'COORD_CLOSED' })
  })
})

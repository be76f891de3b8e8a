/** Shutdown, emitters, volatile broadcasts, overload and unsupported versions. */
import assert from 'node:assert/strict'
import { Server } from 'socket.io'
import { io as connect } from 'socket.io-client'
import { createAdapter } from '../../../../adapters/socket.io/index.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { longMs, SocketIoFleet } from './fixture.ts'

const test = testWith(() => SocketIoFleet.start())

describe('the Socket.IO adapter in everyday use', () => {
  for (const delayMs of [0, 1000])
    test(`serves a disconnect handler that sends a request and a broadcast ${delayMs} ms after io.close()`, async (fleet) => {
      const { io } = fleet.servers[0]
      fleet.clients[0].remote.on('disconnect', async () => {
        if (delayMs > 0) await fleet.ensemble.sleep(delayMs)
        io.emit('event', (await io.fetchSockets()).length)
      })
      await fleet.settle(io.close())
      await fleet.ensemble.advance(2 * delayMs)
      await fleet.until(() => fleet.clients[1].received.length > 0)
      assert.deepEqual([fleet.clients[1].received, fleet.warnings.messages], [[2], []])
    })

  test('disconnects and rejects clients while io.close() waits for an acknowledgement', async (fleet) => {
    const { io, port } = fleet.servers[0]
    io.timeout(longMs)
      .to(fleet.clients[1].remote.id)
      .emit('confirm', () => {})
    const acknowledge = await fleet.settle(
      new Promise<() => void>((resolve) => fleet.clients[1].socket.once('confirm', resolve)),
    )
    const closed = io.close()
    try {
      for (const transport of ['websocket', 'polling']) {
        const late = connect(`http://127.0.0.1:${port}`, {
          transports: [transport],
          forceNew: true,
          reconnection: false,
        })
        const isAccepted = await new Promise((resolve) =>
          late.on('connect', () => resolve(true)).on('connect_error', () => resolve(false)),
        )
        late.disconnect()
        assert.equal(isAccepted, false, transport)
      }
      await fleet.untilDelivered(() => !fleet.clients[0].socket.connected)
    } finally {
      acknowledge()
      await fleet.settle(closed)
    }
  })

  test('publishes a broadcast between io.close() and coord.close()', async (fleet) => {
    const { io, coord } = fleet.servers[0]
    await fleet.settle(io.close())
    io.emit('event', 'last')
    await fleet.settle(coord.close())
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, ['last'])
  })

  test('lets coord.close() end although another server never answers a request', async (fleet) => {
    const { io, coord } = fleet.servers[0]
    fleet.servers[1].io.on('who', () => {})
    await fleet.settle(io.close())
    const requested = io.serverSideEmitWithAck('who').catch(() => {})
    await fleet.settle(Promise.all([coord.close(), requested]))
    assert.equal(coord.state, 'closed')
  })

  test('flushes all namespaces of an emitter, and waits for its replies only once it has a listener', async (fleet) => {
    const { io } = fleet.servers[0]
    for (const server of fleet.servers) server.io.on('who', (answer) => answer('server'))
    const emitter = new Server({ adapter: createAdapter(fleet.servers[2].coord, { batchMs: longMs }) })
    await fleet.settle(Promise.resolve(emitter.sockets.adapter.init()))
    assert.deepEqual(await fleet.settle(io.serverSideEmitWithAck('who')), ['server', 'server'])
    emitter.on('who', (answer) => answer('worker'))
    await fleet.ensemble.advance(100)
    assert.equal((await fleet.settle(io.serverSideEmitWithAck('who'))).length, 3)
    io.of('/orders')
    const client = await fleet.connect(fleet.servers[0], '/orders')
    emitter.of('/orders').emit('event', 42)
    await fleet.settle(Promise.resolve(emitter.sockets.adapter.close()))
    await fleet.flush()
    assert.deepEqual(client.received, [42])
  })

  test('delivers every volatile broadcast of a batch to an idle client', async (fleet) => {
    await fleet.flush()
    fleet.servers[0].io.emit('event', 0)
    for (const number of [1, 2, 3]) fleet.servers[0].io.volatile.emit('event', number)
    await fleet.flush()
    assert.deepEqual(fleet.clients[1].received, [0, 1, 2, 3])
  })

  test('rejects requests instead of dropping broadcasts when replies fill the buffer', async (fleet) => {
    const full = await fleet.addServer(fleet.servers[1].coord, { bufferBytes: 100_000 })
    const { remote } = await fleet.connect(full)
    remote.data = 'x'.repeat(10_000)
    full.io.on('chat', () => full.io.emit('event', 'hello'))
    const { io, gaps } = fleet.servers[0]
    io.serverSideEmit('chat')
    const lists = await fleet.settle(Promise.allSettled(Array.from({ length: 30 }, () => io.fetchSockets())))
    await fleet.flush()
    const outcomes = new Set(lists.map((list) => (list.status === 'rejected' ? list.reason.code : 'listed')))
    assert.deepEqual([[...outcomes], fleet.clients[0].received, gaps], [['listed', 'COORD_THROTTLED'], ['hello'], []])
  })

  test('rejects a namespace of Socket.IO 4.7 or earlier', async (fleet) => {
    const adapterOf = createAdapter(fleet.servers[0].coord)
    assert.throws(() => adapterOf({ server: { close() {} } } as never), /needs Socket\.IO 4\.8/)
  })
})

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { leaderOf } from '../../../support/coords.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { type FleetOptions, longMs, SocketIoFleet, type TestClient, type TestServer } from './fixture.ts'

/** Starts a fleet with connection state recovery, in which every client has received an offset. */
async function start({ adapter = {}, server }: FleetOptions = {}): Promise<SocketIoFleet> {
  const connectionStateRecovery = { maxDisconnectionDuration: longMs }
  const fleet = await SocketIoFleet.start({ adapter, server: { connectionStateRecovery, ...server } })
  fleet.servers[1].io.emit('offset')
  await fleet.flush()
  return fleet
}

const test = testWith(start)

/** Returns the values with which a client requests its recovery. */
function ticketOf({ socket }: TestClient): { pid: string; offset: string } {
  const { _pid, _lastOffset } = socket as unknown as { _pid: string; _lastOffset: string }
  return { pid: _pid, offset: _lastOffset }
}

describe('connection state recovery with the Socket.IO adapter', () => {
  for (const [place, target] of [
    ['the same server', 0],
    ['another server', 2],
  ] as const)
    test(`restores the socket’s id, rooms and data and replays missed events when a client reconnects to ${place}`, async (fleet) => {
      const [client] = fleet.clients
      const { remote } = client
      const { io } = fleet.servers[0]
      await remote.join('red')
      remote.data = { user: 'Ada' }
      io.emit('event', 'received')
      await fleet.untilDelivered(() => client.received.length === 1)
      await fleet.interrupt(client)
      remote.emit('event', 'direct')
      io.emit('event', Buffer.from('all'))
      io.to('red').emit('event', 'red')
      io.to('blue').emit('event', 'blue')
      io.except('red').emit('event', 'not red')
      io.of('/other').emit('event', 'other namespace')
      io.volatile.emit('event', 'volatile')
      await fleet.flush()
      assert.equal(await fleet.reconnect(client, fleet.servers[target]), true)
      await fleet.flush()
      assert.deepEqual(client.received, ['received', 'direct', Buffer.from('all'), 'red'])
      assert.deepEqual([client.socket.id, client.remote.data], [remote.id, { user: 'Ada' }])
      assert.deepEqual(client.remote.rooms, new Set([remote.id, 'red']))
    })

  test('restores a client’s session on another server after the original server has shut down', async (fleet) => {
    const [client] = fleet.clients
    await fleet.settle(fleet.servers[0].io.close())
    await fleet.untilDelivered(() => !client.socket.connected)
    fleet.servers[1].io.emit('event', 'missed')
    await fleet.flush()
    assert.equal(await fleet.reconnect(client, fleet.servers[2]), true)
    assert.deepEqual(client.received, ['missed'])
  })

  test('replays a missed event from another server even if the client has already received a newer local event', async (fleet) => {
    const [client] = fleet.clients
    const [first, second, third] = fleet.servers
    await fleet.isolate(first)
    second.io.emit('event', 'remote')
    await fleet.ensemble.advance(1000)
    first.io.emit('event', 'local')
    await fleet.untilDelivered(() => client.received.length === 1)
    await fleet.interrupt(client)
    await fleet.heal()
    assert.equal(await fleet.reconnect(client, third), true)
    await fleet.flush()
    assert.deepEqual(client.received, ['local', 'remote'])
  })

  it('delivers every event once to a client that keeps changing servers during broadcasts', async () => {
    await using fleet = await start({ adapter: { batchMs: 50 } })
    const [client] = fleet.clients
    const sent: string[][] = [[], [], []]
    const emitOnAll = (): void => {
      for (const [index, events] of sent.entries()) {
        events.push(`${index}:${events.length}`)
        fleet.servers[index]?.io.emit('event', events.at(-1))
      }
    }
    for (const target of [1, 2, 2, 0, 1, 0] as const) {
      emitOnAll()
      await fleet.interrupt(client)
      const reconnected = fleet.reconnect(client, fleet.servers[target])
      await fleet.untilDelivered(() => {
        emitOnAll()
        return client.socket.connected
      })
      assert.equal(await reconnected, true)
    }
    await fleet.flush()
    for (const [index, events] of sent.entries())
      assert.deepEqual(
        client.received.filter((event) => String(event).startsWith(`${index}:`)),
        events,
      )
  })

  test('replays an event that is still being published when the client reconnects', async (fleet) => {
    const [client] = fleet.clients
    const { io } = fleet.servers[1]
    const { adapter } = io.sockets
    const restoreSession = adapter.restoreSession.bind(adapter)
    // The event needs several batches, so the session claim commits first.
    const large = 'x'.repeat(2_000_000)
    adapter.restoreSession = (pid, offset) => {
      const restored = restoreSession(pid, offset)
      io.emit('event', large)
      return restored
    }
    await fleet.interrupt(client)
    await fleet.flush()
    assert.equal(await fleet.reconnect(client, fleet.servers[1]), true)
    await fleet.flush()
    assert.deepEqual(
      client.received.map((event) => event === large),
      [true],
    )
  })

  test('lets a client recover a second time, using the offset of an event that was replayed during the first recovery', async (fleet) => {
    const [client] = fleet.clients
    const offsets: string[] = []
    client.socket.on('event', (_, offset: string) => offsets.push(offset))
    await fleet.interrupt(client)
    for (const number of [1, 2, 3]) fleet.servers[1].io.emit('event', number)
    await fleet.flush()
    assert.equal(await fleet.reconnect(client, fleet.servers[2]), true)
    await fleet.interrupt(client)
    const resumed = await fleet.connect(fleet.servers[0], '/', { ...ticketOf(client), offset: offsets[0] })
    assert.deepEqual(resumed.received, [2, 3])
  })

  for (const hasGap of [false, true])
    it(`${hasGap ? 'fails if the server misses a broadcast' : 'replays events that are emitted'} while a connection middleware is running`, async () => {
      const connectionStateRecovery = { maxDisconnectionDuration: longMs, skipMiddlewares: false }
      await using fleet = await start({ server: { connectionStateRecovery } })
      const [client] = fleet.clients
      const { io, coord } = fleet.servers[1]
      io.use((_, admit) => {
        io.emit('event', 'during the middleware')
        if (hasGap) {
          void coord.topic('/socket.io').publish(Buffer.from('undecodable'))
          void fleet.untilDelivered(() => fleet.servers[1].gaps.length > 0).then(() => admit())
        } else admit()
      })
      await fleet.interrupt(client)
      assert.equal(await fleet.reconnect(client, fleet.servers[1]), !hasGap)
      assert.deepEqual(client.received, hasGap ? [] : ['during the middleware'])
    })

  test('does not replay the events that a room received before the client joined it', async (fleet) => {
    const [client] = fleet.clients
    for (const { io } of fleet.servers) io.to('staff').emit('event', 'before joining')
    await fleet.flush()
    fleet.servers[0].io.to('staff').emit('event', 'unpublished when joining')
    await client.remote.join('staff')
    await fleet.interrupt(client)
    assert.equal(await fleet.reconnect(client, fleet.servers[1]), true)
    await fleet.interrupt(client)
    fleet.servers[0].io.to('staff').emit('event', 'after joining')
    await fleet.flush()
    assert.equal(await fleet.reconnect(client, fleet.servers[2]), true)
    assert.deepEqual(client.received, ['after joining'])
  })

  test('does not replay the events that were broadcast before the session began', async (fleet) => {
    const { offset } = ticketOf(fleet.clients[0])
    fleet.servers[1].io.emit('event', 'before connecting')
    await fleet.flush()
    const client = await fleet.connect(fleet.servers[0])
    await fleet.interrupt(client)
    const resumed = await fleet.connect(fleet.servers[2], '/', { ...ticketOf(client), offset })
    assert.deepEqual([resumed.remote.recovered, resumed.received], [true, []])
  })

  it('falls back to a new session if the client is removed from a room while a connection middleware is running', async () => {
    const connectionStateRecovery = { maxDisconnectionDuration: longMs, skipMiddlewares: false }
    await using fleet = await start({ server: { connectionStateRecovery } })
    const [client] = fleet.clients
    const { io } = fleet.servers[1]
    await client.remote.join(['staff', 'joined by the middleware'])
    io.use((socket, admit) => {
      void socket.join('joined by the middleware')
      io.in(socket.id).socketsLeave('staff')
      admit()
    })
    await fleet.interrupt(client)
    assert.equal(await fleet.reconnect(client, fleet.servers[1]), false)
    assert.deepEqual(client.remote.rooms, new Set([client.remote.id, 'joined by the middleware']))
  })

  test('succeeds only for the first connection if two connections try to recover the same session', async (fleet) => {
    const [client] = fleet.clients
    await fleet.interrupt(client)
    await fleet.flush()
    const first = await fleet.connect(fleet.servers[1], '/', ticketOf(client))
    const second = await fleet.connect(fleet.servers[2], '/', ticketOf(client))
    assert.deepEqual([first.remote.recovered, second.remote.recovered], [true, false])
  })

  test('fails for an unknown session, an invalid offset or another namespace', async (fleet) => {
    const [client] = fleet.clients
    const server = fleet.servers[1]
    server.io.of('/other')
    await fleet.interrupt(client)
    const ticket = ticketOf(client)
    for (const [nsp, auth] of [
      ['/', { ...ticket, pid: 'unknown' }],
      ['/', { ...ticket, offset: 'invalid' }],
      ['/other', ticket],
      ['/', { ...ticket, offset: `${2n ** 62n}-1-a-1` }],
    ] as const)
      assert.equal((await fleet.connect(server, nsp, auth)).remote.recovered, false)
  })

  it('fails after maxDisconnectionDuration', async () => {
    await using fleet = await start({ server: { connectionStateRecovery: { maxDisconnectionDuration: 5000 } } })
    await fleet.interrupt(fleet.clients[0])
    await fleet.ensemble.advance(6000)
    assert.equal(await fleet.reconnect(fleet.clients[0], fleet.servers[1]), false)
  })

  it('fails if the missed events exceed historyBytes', async () => {
    await using fleet = await start({ adapter: { historyBytes: 5000 } })
    await fleet.interrupt(fleet.clients[0])
    for (let count = 0; count < 10; count += 1) fleet.servers[2].io.emit('event', 'x'.repeat(1000))
    await fleet.flush()
    assert.equal(await fleet.reconnect(fleet.clients[0], fleet.servers[1]), false)
  })

  test('fails if the client reconnects to a server that started after the missed event was broadcast', async (fleet) => {
    const [client] = fleet.clients
    await fleet.isolate(fleet.servers[0])
    await fleet.interrupt(client)
    fleet.servers[1].io.emit('event', 'missed')
    await fleet.ensemble.advance(1000)
    const late = await fleet.addServer(fleet.servers[2].coord)
    await fleet.heal()
    assert.equal(await fleet.reconnect(client, late), false)
  })

  test('fails if the client was removed from a room while it was disconnected', async (fleet) => {
    const [client] = fleet.clients
    await client.remote.join('staff')
    await fleet.interrupt(client)
    fleet.servers[1].io.in(client.remote.id).socketsLeave('staff')
    fleet.servers[1].io.to('staff').emit('event', 'confidential')
    await fleet.flush()
    assert.equal(await fleet.reconnect(client, fleet.servers[2]), false)
    assert.deepEqual(client.received, [])
  })

  test('waits for a failover', async (fleet) => {
    const [client] = fleet.clients
    await fleet.interrupt(client)
    await fleet.flush()
    const leader = leaderOf(fleet.ensemble.coords)
    const { coord, io } = fleet.servers.find((server) => server.coord !== leader) as TestServer
    fleet.crash(fleet.servers.find((server) => server.coord === leader) as TestServer)
    const { pid, offset } = ticketOf(client)
    const restored = once(coord, 'state').then(() => {
      assert.notEqual(coord.state, 'connected')
      return io.sockets.adapter.restoreSession(pid, offset)
    })
    assert.equal((await fleet.ensemble.until(restored))?.pid, pid)
  })

  test('keeps what a disconnect listener adds to socket.data', async (fleet) => {
    const [client] = fleet.clients
    client.remote.on('disconnect', (reason) => Object.assign(client.remote.data, { reason }))
    await fleet.interrupt(client)
    assert.equal(await fleet.reconnect(client, fleet.servers[1]), true)
    assert.deepEqual(client.remote.data, { reason: 'transport close' })
  })

  test('falls back to a new session if the server has no quorum', async (fleet) => {
    await fleet.interrupt(fleet.clients[0])
    await fleet.flush()
    await fleet.isolate(fleet.servers[1])
    assert.equal(await fleet.reconnect(fleet.clients[0], fleet.servers[1]), false)
  })

  test('disconnects the clients of a server that has missed broadcasts, and does not restore their sessions', async (fleet) => {
    const [connected, away] = fleet.clients
    const [lagging, other] = fleet.servers
    await fleet.interrupt(away)
    await fleet.flush()
    await fleet.isolate(lagging)
    other.io.emit('event', 'missed')
    await fleet.ensemble.advance(1000)
    // Push the broadcast out of the resume window of 8 MiB.
    const filler = other.coord.topic('/filler')
    for (let count = 0; count < 12; count += 1) await fleet.ensemble.until(filler.publish(new Uint8Array(1_000_000)))
    other.io.emit('event', 'latest')
    await fleet.heal()
    await fleet.untilDelivered(() => !connected.socket.connected)
    assert.match(lagging.gaps.join(), /was disconnected for too long, fell behind or lacked permission/)
    assert.equal(await fleet.reconnect(connected, other), false)
    assert.equal(await fleet.reconnect(away, lagging), false)
  })

  for (const [place, onSender] of [
    ['the sender', true],
    ['another server', false],
  ] as const)
    test(`fails when a client reconnects to ${place} and the events to replay were lost in a send buffer overflow`, async (fleet) => {
      const sender = await fleet.addServer(fleet.servers[0].coord, { bufferBytes: 5000 })
      const client = await fleet.connect(sender)
      client.remote.emit('offset')
      await fleet.flush()
      await fleet.isolate(sender)
      // Recover from before the events, as a client does whose connection failed before they arrived.
      const ticket = ticketOf(client)
      for (let count = 0; count < 10; count += 1) sender.io.emit('event', 'x'.repeat(1000))
      await fleet.interrupt(client)
      await fleet.heal()
      const { remote } = await fleet.connect(onSender ? sender : fleet.servers[1], '/', ticket)
      assert.equal(remote.recovered, false)
    })

  test('appends the recovery offset argument only once to an event that is broadcast through a parent namespace', async (fleet) => {
    const [server] = fleet.servers
    const parent = server.io.of(/^\/team-\d$/)
    const counts: number[] = []
    for (const nsp of ['/team-1', '/team-2'])
      (await fleet.connect(server, nsp)).socket.on('event', (...args) => counts.push(args.length))
    parent.except('nobody').emit('event', 1)
    await fleet.flush()
    assert.deepEqual(counts, [2, 2])
  })
})

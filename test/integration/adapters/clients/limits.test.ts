/** Tests the limits of `serveClients` (docs/reference/limits.md), using lowered values. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { WebSocket, WebSocketServer } from 'ws'
import { clientLimits } from '../../../../adapters/clients/limits.ts'
import { subprotocol } from '../../../../adapters/clients/web-socket.ts'
import { valueToBytes } from '../../../../lib/remote/protocol/value-bytes.ts'
import { memoryOf } from '../../../../lib/remote/server/member-memory.ts'
import { rejectsWithCause } from '../../../support/stalls.ts'
import { until } from '../../../support/until.ts'

const real = { ...clientLimits }

describe('serveClients with resource limits', () => {
  afterEach(() => {
    Object.assign(clientLimits, real)
  })

  it('rejects a connection over the limit with a reason, and accepts new connections once a slot is free', async () => {
    Object.assign(clientLimits, { connectionsMax: 2 })
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0 })
    const first = await connect(server.address)
    await using second = await connect(server.address)
    const refused = { code: 'COORD_TIMEOUT', message: /it has too many connections/ }
    await rejectsWithCause(refused, (connectTimeoutMs) => connect(server.address, { connectTimeoutMs }))
    await first.create('/served')
    await first.close()
    await using third = await connect(server.address)
    assert.notEqual(await third.exists('/served'), undefined)
    assert.equal(second.state, 'connected')
  })

  it('carries a large value through a proxy that splits messages into small fragments', async () => {
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0, authenticate: () => ({ access: 'write' }) })
    const proxy = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', (near) => {
      near.pause()
      const far = new WebSocket(server.address, subprotocol).on('open', () => near.resume())
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        from.on('error', () => {}).on('close', () => to.terminate())
        from.on('message', (data: Buffer) => {
          for (let at = 0; at < data.length; at += 256)
            to.send(data.subarray(at, at + 256), { fin: at + 256 >= data.length })
        })
      }
    })
    try {
      await once(proxy, 'listening')
      await using client = await connect(`ws://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
      const value = new Uint8Array(500_000).fill(7)
      await client.create('/large', value)
      assert.deepEqual((await client.getData('/large')).data, value)
    } finally {
      proxy.close()
    }
  })

  it('closes an unauthenticated connection that stays idle', async () => {
    Object.assign(clientLimits, { greetingTimeoutMs: 200 })
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0 })
    const silent = new WebSocket(server.address, subprotocol).on('error', () => {})
    await until('the connection closes', () => silent.readyState === WebSocket.CLOSED)
  })

  it('closes an unauthenticated connection if a newer connection needs its slot, or if it sends a bad message', async () => {
    // No timeout can close a connection during this test.
    Object.assign(clientLimits, { unauthenticatedMax: 1, greetingTimeoutMs: 3_600_000 })
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0 })
    const silent = new WebSocket(server.address, subprotocol)
    await once(silent, 'open')
    // The new connection evicts the silent connection, so unauthenticated peers cannot lock clients out.
    const next = new WebSocket(server.address, subprotocol)
    await until(
      'only the new one is open',
      () => silent.readyState === WebSocket.CLOSED && next.readyState === WebSocket.OPEN,
    )
    for (const data of [
      'text',
      Uint8Array.of(1),
      Uint8Array.of(0xff),
      new Uint8Array(clientLimits.unauthenticatedBytesMax + 1),
      new Uint8Array(100_000),
    ]) {
      const talker = new WebSocket(server.address, subprotocol).on('error', () => {})
      await once(talker, 'open')
      talker.send(data)
      await until('the connection closes', () => talker.readyState === WebSocket.CLOSED)
    }
    await using client = await connect(server.address)
    assert.equal(client.state, 'connected')
  })

  it('bounds the memory for incomplete messages across all clients', async () => {
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0, authenticate: () => ({ access: 'read' }) })
    const memory = memoryOf(coord.hosting.door)
    const hello = {
      kind: 'hello',
      version: 1,
      level: 12,
      link: '0'.repeat(32),
      nextLink: '1'.repeat(32),
      received: 0,
      sentAt: 1,
    }
    const opening = { timeoutMs: 60_000, requestTimeoutMs: 10_000, answeredThrough: 0 }
    const part = Buffer.alloc(5_000_000)
    let ended = 0
    for (let count = 0; count < 40; count += 1) {
      const client = new WebSocket(server.address, subprotocol)
      client.on('error', () => {})
      client.on('close', () => {
        ended += 1
      })
      await once(client, 'open')
      client.send(valueToBytes({ ...hello, opening }))
      // Wait for the welcome and the session state.
      await once(client, 'message')
      await new Promise((resolve) => client.send(part, { fin: false }, resolve))
    }
    assert.ok(memory.count <= 3 * memory.max && ended > 5, `${memory.count} bytes, ${ended} have ended`)
    // Other clients are still served.
    await using reader = await connect(server.address)
    assert.equal(await reader.exists('/x'), undefined)
  })

  it('releases the memory of a message after reading it', async () => {
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0, authenticate: () => ({ access: 'write' }) })
    await using client = await connect(server.address)
    await client.create('/a', new Uint8Array(200_000))
    const { count } = memoryOf(coord.hosting.door)
    assert.ok(count < 2000, `${count} bytes`)
  })

  it('accepts a client even if authenticate takes longer than the handshake timeout', async () => {
    Object.assign(clientLimits, { greetingTimeoutMs: 300, loginsMax: 1 })
    await using coord = await joinEnsemble()
    let checks = 0
    const authenticate = async () => {
      checks += 1
      await setTimeout(500)
      return { access: 'read' } as const
    }
    await using server = await serveClients(coord, { port: 0, authenticate })
    const all = [1, 2, 3].map(() => connect(server.address, { sessionTimeoutMs: 60_000 }))
    for (const client of await Promise.all(all)) await client.close()
    assert.equal(checks, 3)
  })
})

/** Members on their application's web server, which may start listening after the join and close before the coord. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Coord, CoordError, joinEnsemble } from 'embedded-coord'
import { webSocketTransport } from 'embedded-coord/adapters/transport-websocket'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn } from '../../support/loopback.ts'

const secret = 'a secret that is only for this test'
const limits = { frameBytesMax: 1024, dialTimeoutMs: 30_000 }

describe('a member on the application’s HTTP server', () => {
  it("starts suspended with waitFor: 'start', and becomes ready once the server is listening", async () => {
    const server = createServer()
    const coord = await joinEnsemble({
      name: 'late',
      listen: { server },
      storage: 'memory',
      secret,
      waitFor: 'start',
      requestTimeoutMs: 60_000,
    })
    assert.equal(coord.state, 'suspended')
    assert.equal(coord.member.name, 'late')
    assert.equal(coord.member.address, '')
    assert.equal(coord.member.lastZxid, 0n)
    assert.equal(coord.explain().noLeader, 'starting')
    const created = coord.create('/early')

    server.listen(0, '127.0.0.1')
    await coord.ready()
    assert.equal(await created, '/early')
    const { port } = server.address() as AddressInfo
    assert.equal(coord.member.address, `ws://127.0.0.1:${port}/embedded-coord`)
    await coord.close()
    server.close()
  })

  it('can be closed before the server is listening', async () => {
    const server = createServer()
    const coord = await joinEnsemble({ listen: { server }, storage: 'memory', secret, waitFor: 'start' })
    const ready = assert.rejects(coord.ready(), { code: 'COORD_CLOSED' })
    await coord.close()
    await ready
    assert.equal(server.listenerCount('upgrade'), 0)
  })

  it('stays in the ensemble over outgoing connections after the HTTP server closes', async () => {
    const ports = await freePorts(3)
    const servers = ports.map((port) => createServer().listen(port, '127.0.0.1'))
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const coords = await Promise.all(
      servers.map((server, index) =>
        joinEnsemble({ name: `app-${index}`, listen: { server }, storage: 'memory', peers, secret }),
      ),
    )
    const [first, second, third] = servers as [Server, Server, Server]
    await closed(first)
    await closed(second)
    await (coords[2] as Coord).create('/after')
    for (const coord of coords) await coord.close()
    await closed(third)
  })
})

function closed(server: Server): Promise<unknown> {
  const ends = once(server, 'close')
  server.close()
  return ends
}

describe('listening on a port that another process is using', () => {
  it('binds the port once it becomes free', async () => {
    const before = createServer()
    const port = await listenOn(before)
    const transport = webSocketTransport({ listen: { port } })
    const listening = transport.listen(() => {}, limits)
    assert.equal(transport.waitingFor, `the port ${port} is not free yet`)
    await closed(before)
    assert.equal((await listening)?.address, `ws://127.0.0.1:${port}/embedded-coord`)
    await transport.close()
  })

  it('fails if the port is still in use after the takenWaitMs timeout, or if the transport is closed first', async () => {
    const other = createServer()
    const port = await listenOn(other)
    const impatient = webSocketTransport({ listen: { port }, takenWaitMs: 0 })
    await assert.rejects(
      impatient.listen(() => {}, limits),
      (error) => error instanceof CoordError && error.message === `another process listens on 127.0.0.1:${port}`,
    )
    const transport = webSocketTransport({ listen: { port } })
    const listening = assert.rejects(
      transport.listen(() => {}, limits),
      { code: 'COORD_CLOSED' },
    )
    await transport.close()
    await listening
    await closed(other)
  })
})

describe('an advertised address that is load-balanced across several processes', () => {
  it('is rejected with an error that explains the fix', async () => {
    const [one, other] = [createServer(), createServer()]
    const [port] = await Promise.all([listenOn(one), listenOn(other)])
    const address = `ws://127.0.0.1:${port}/embedded-coord`
    const options = { advertise: address, takenWaitMs: 0 }
    const first = webSocketTransport({ listen: { server: one }, ...options })
    const second = webSocketTransport({ listen: { server: other }, ...options })
    assert.equal((await first.listen(() => {}, limits))?.address, address)
    await assert.rejects(
      second.listen(() => {}, limits),
      (error) => error instanceof CoordError && /also routes to another process.*set advertise/.test(error.message),
    )
    await Promise.all([first.close(), second.close(), closed(one), closed(other)])
  })
})

describe('the WebSocket transport', () => {
  it('refuses to dial a non-TLS address if members authenticate only by certificate', async () => {
    const transport = webSocketTransport({ tlsOnly: true })
    const dialing = transport.dial('ws://127.0.0.1:1', limits, new AbortController().signal)
    await assert.rejects(dialing, /ws:\/\/127\.0\.0\.1:1\/embedded-coord has no TLS.*use wss:/)
    await transport.close()
  })

  it('normalizes an address with a very long run of slashes in linear time', () => {
    const path = `${'/'.repeat(400_000)}x`
    assert.ok(webSocketTransport().normalize(`ws://127.0.0.1:1${path}`).endsWith('/x'))
  })
})

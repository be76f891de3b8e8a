/** Tests TLS between `connectZooKeeper` and the gateway, including incomplete handshakes. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { rawSocket } from '../../../support/loopback.ts'
import { memberTls, strangerTls } from '../certificates.ts'
import { closed, served, withoutTimeouts } from './served.ts'

const server = { key: memberTls.key, cert: memberTls.cert }
const { ca } = memberTls

describe('a gateway with TLS', () => {
  it('serves only TLS clients that trust its certificate', async () => {
    await using gateway = await served({ ...withoutTimeouts, tls: server })
    const address = `127.0.0.1:${gateway.port}`
    await using client = await connectZooKeeper(address, { tls: { ca } })
    await client.create('/over-tls', new Uint8Array([1]))
    assert.deepEqual((await gateway.coord.getData('/over-tls')).data, new Uint8Array([1]))
    for (const tls of [{ ca: strangerTls.cert }, {}, undefined]) {
      await assert.rejects(connectZooKeeper(address, { tls, connectTimeoutMs: 400 }), { code: 'COORD_TIMEOUT' })
    }
    // Plain text fails the handshake.
    const plain = await rawSocket(gateway.port)
    plain.write('ruok, in the clear')
    await closed(plain)
    assert.ok(await client.exists('/over-tls'))
  })

  it('rejects clients without a certificate when client certificates are required', async () => {
    await using gateway = await served({ tls: { ...server, ca, requestCert: true, rejectUnauthorized: true } })
    const address = `127.0.0.1:${gateway.port}`
    await using client = await connectZooKeeper(address, { tls: memberTls })
    await client.create('/known')
    for (const tls of [{ ca }, { ...strangerTls, ca }]) {
      await assert.rejects(connectZooKeeper(address, { tls, connectTimeoutMs: 400 }), { code: 'COORD_TIMEOUT' })
    }
    assert.ok(await client.exists('/known'))
  })

  it('accepts a session that fails over from another gateway', async () => {
    await using coord = await joinEnsemble()
    const gateways = [
      await serveZooKeeper(coord, { port: 0, tls: server }),
      await serveZooKeeper(coord, { port: 0, tls: server }),
    ]
    const servers = gateways.map(({ port }) => `127.0.0.1:${port}`).join(',')
    await using client = await connectZooKeeper(servers, { tls: { ca } })
    await client.create('/mine', undefined, { mode: 'ephemeral' })
    const { id } = client.session
    await gateways[0]?.close()
    await client.sync().catch(() => {})
    assert.equal((await client.exists('/mine'))?.ephemeralOwner, id)
  })

  it('counts incomplete handshakes towards the connection limit', async () => {
    await using gateway = await served({ ...withoutTimeouts, tls: server, connectionsPerAddressMax: 3 })
    const { port } = gateway
    const halves = [await rawSocket(port), await rawSocket(port), await rawSocket(port)]
    await closed(await rawSocket(port))
    assert.ok(halves.every(({ destroyed }) => !destroyed))
  })

  it('times incomplete handshakes out, which frees their places', async () => {
    await using gateway = await served({ tls: server, connectionsPerAddressMax: 3, handshakeTimeoutMs: 500 })
    const { port } = gateway
    const halves = [await rawSocket(port), await rawSocket(port), await rawSocket(port)]
    await Promise.all(halves.map(closed))
    await using client = await connectZooKeeper(`127.0.0.1:${port}`, { tls: { ca } })
    await client.create('/alive')
  })

  it('closes even if a handshake is pending', async () => {
    await using coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { ...withoutTimeouts, port: 0, tls: server })
    const half = await rawSocket(gateway.port)
    half.write(Buffer.from([22, 3, 1]))
    await sleep(20)
    await gateway.close()
    await closed(half)
  })
})

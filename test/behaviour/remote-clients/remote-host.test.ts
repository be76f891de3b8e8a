/** Tests a member and its remote clients in one process, connected by message ports. */
import assert from 'node:assert/strict'
import { MessageChannel } from 'node:worker_threads'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { codecOf, type ValueCodec } from '../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../lib/coord/client.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import { portChannel } from '../../../lib/remote/protocol/port-channel.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import { defaultServedLimits } from '../../../lib/remote/server/serving.ts'
import { SystemEntropy } from '../../../lib/runtime/system-entropy.ts'

function connectorOf(host: RemoteHost, { clock }: Coord['hosting']) {
  const entropy = new SystemEntropy()
  const dial = async () => {
    const { port1, port2 } = new MessageChannel()
    host.serve(portChannel(port1), () => fullGrant)
    return portChannel(port2)
  }
  return (requestTimeoutMs: number) => {
    const sessionFactory = new RemoteConnector({ clock, entropy, dial })
    const renewing = new RenewingSession({ sessionFactory, clock, entropy, timeoutMs: 10_000, requestTimeoutMs })
    return new Client(renewing, '', codecOf('view') as ValueCodec<Uint8Array>)
  }
}

describe('RemoteHost @slow', () => {
  it('enforces the session limit, and accepts the next client after a session has ended', async () => {
    await using coord = await joinEnsemble()
    const host = new RemoteHost(coord.hosting, { ...defaultServedLimits, sessionsMax: 1 })
    const connect = connectorOf(host, coord.hosting)
    const first = connect(10_000)
    await first.create('/a', Uint8Array.of(1, 2))
    assert.deepEqual((await first.getData('/a')).data, Uint8Array.of(1, 2))
    const second = connect(100)
    await assert.rejects(second.exists('/a'), {
      code: 'COORD_NO_QUORUM',
      message: /limit of client sessions|other thread/,
    })
    // Close the second client, which would otherwise retry and take the free slot.
    await second.close({ timeoutMs: 1 })
    await first.close()
    const third = connect(10_000)
    assert.equal((await third.exists('/a'))?.dataLength, 2)
    await third.close()
    host.close()
  })

  it('rejects a call or reply that is too large for one message, and keeps the session usable', async () => {
    await using coord = await joinEnsemble()
    const host = new RemoteHost(coord.hosting, { ...defaultServedLimits, unreadBytesMax: 100_000 })
    const client = connectorOf(host, coord.hosting)(2_000)
    await client.create('/a', new Uint8Array(60_000))
    const read = { type: 'getData', path: '/a' } as const
    await assert.rejects(client.multiRead([read, read]), { code: 'COORD_TOO_LARGE', message: /read less/ })
    const long = { type: 'exists', path: `/${'a'.repeat(600)}` } as const
    await assert.rejects(client.multiRead(Array(10_000).fill(long)), { code: 'COORD_TOO_LARGE', message: /split it/ })
    assert.equal((await client.getData('/a')).data?.length, 60_000)
    await client.close()
    host.close()
  })

  it("counts the check of a denied rollout's keys against the limit of a multiRead", async () => {
    await using coord = await joinEnsemble()
    const host = new RemoteHost(coord.hosting, { ...defaultServedLimits, unreadBytesMax: 100_000 })
    const client = connectorOf(host, coord.hosting)(60_000)
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'w' }]
    for (const path of ['/plain', '/.rollout']) await coord.create(path, undefined, { acl })
    const read = (path: string, count: number) => client.multiRead(Array(count).fill({ type: 'exists', path }))
    assert.deepEqual([(await read('/plain', 2)).length, (await read('/.rollout', 1)).length], [2, 1])
    await assert.rejects(read('/.rollout', 2), { code: 'COORD_TOO_LARGE' })
    await client.close()
    host.close()
  })

  it('sends a backlog of replies with flow control, without dropping the connection', async () => {
    await using coord = await joinEnsemble()
    const limits = { windowBytes: 300_000, unreadBytesMax: 400_000, heldBytesMax: 1_000_000 }
    const host = new RemoteHost(coord.hosting, { ...defaultServedLimits, ...limits })
    const client = connectorOf(host, coord.hosting)(2_000)
    await client.create('/a', new Uint8Array(60_000))
    const states: string[] = []
    client.on('state', (next) => states.push(next))
    // The reads queue behind the write, so all their replies are produced at once.
    const written = client.create('/b')
    const reads = Array.from({ length: 20 }, () => client.getData('/a'))
    const answers = await Promise.allSettled(reads)
    await written
    const codes = answers.map((one) => (one.status === 'fulfilled' ? one.value.data?.length : one.reason.code))
    assert.deepEqual(codes, [...Array(16).fill(60_000), ...Array(4).fill('COORD_THROTTLED')])
    assert.deepEqual(states, [])
    await client.close()
    host.close()
  })
})

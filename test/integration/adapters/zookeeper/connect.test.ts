/** Tests `connectZooKeeper` against the gateway. test/interop/zookeeper tests it against Apache ZooKeeper. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { coordStore } from '../../../../adapters/express-rate-limit/index.ts'
import { performWrite } from '../../../../adapters/zookeeper/ensemble-operations.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { zooKeeperConnector } from '../../../../adapters/zookeeper/server-channel.ts'
import type { SendRequest } from '../../../../adapters/zookeeper/wire-connection.ts'
import { Session } from '../../../../lib/api/session.ts'
import { codecOf } from '../../../../lib/api/values/values.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { SystemEntropy } from '../../../../lib/runtime/system-entropy.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { ManualClock } from '../../../unit/runtime/manual-clock.ts'
import { until } from '../../sockets/fixture.ts'
import { runCli } from '../run-cli.ts'
import { openWire, served } from './served.ts'

/** A clock that simulates a stall: time advances, but no timers fire. */
class SleepyClock extends SystemClock {
  #overslept = 0

  override now(): number {
    return super.now() + this.#overslept
  }

  oversleep(ms: number): void {
    this.#overslept += ms
  }
}

/** Advances the clock to the next timer. Returns whether a timer fired. */
async function fireNext(clock: ManualClock, through = Number.MAX_VALUE): Promise<boolean> {
  if (clock.nextAt > through) return false
  clock.fireAt(clock.nextAt)
  await new Promise((resolve) => setImmediate(resolve))
  return true
}

const entropy = new SystemEntropy()

describe('connectZooKeeper against the gateway', () => {
  it('rejects a chroot that is repeated on each host or ends with a space, as the CLI does', async () => {
    await using gateway = await served()
    const host = `127.0.0.1:${gateway.port}`
    const message = /write it once, after the last host.+client\.namespace/
    for (const servers of [...[',', ', ', ';', ' '].map((mark) => `${host}/app${mark}${host}/app`), `${host}/app `]) {
      await assert.rejects(connectZooKeeper(servers), { name: 'TypeError', message })
      const { code, error } = await runCli(['export', `zk://${servers}`], { COORD_PEERS: `ws://${host}` })
      assert.equal(code, 64)
      assert.match(error, message)
    }
    await gateway.coord.create('/my app/db:5432/a', undefined, { parents: true })
    await using client = await connectZooKeeper(`${host}, ${host}/my app/db:5432`)
    assert.deepEqual((await client.getChildren('/')).children, ['a'])
  })

  it('counts the requests of a fixed window exactly, and starts the next from zero', async () => {
    await using gateway = await served()
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    const [hourly, brief] = [coordStore(client, 'hourly'), coordStore(client, 'brief')]
    hourly.init({ windowMs: 3_600_000 })
    const burst = await Promise.all(Array.from({ length: 8 }, () => hourly.increment('ann')))
    assert.deepEqual(
      burst.map(({ totalHits }) => totalHits).sort((a, b) => a - b),
      [1, 2, 3, 4, 5, 6, 7, 8],
    )
    brief.init({ windowMs: 300 })
    await brief.increment('ann')
    await until('a window starts', async () => (await brief.increment('ann')).totalHits === 1)
  })

  it('cannot create a sequential node whose number would exceed the limit of a path', async () => {
    await using gateway = await served()
    const wire = await openWire(gateway.port)
    const create = { type: 'create', path: '/'.padEnd(0x4000 - 9, 'x'), data: undefined } as const
    const send: SendRequest = (name, request) => new Promise((resolve) => wire.send(name, request, resolve))
    const { type } = await performWrite(send, { ...create, mode: 'persistent-sequential' })
    wire.close('done')
    assert.deepEqual([type, (await gateway.coord.getChildren('/')).children], ['error', ['zookeeper']])
  })

  it('reports a failed recursive delete as not applied only if it has deleted nothing', async () => {
    await using coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { port: 0 })
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    await coord.create('/app', undefined, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'cr' }] })
    await coord.create('/app/a')
    await coord.multi(Array.from({ length: 600 }, (_, index) => ({ type: 'create', path: `/app/a/${index}` }) as const))
    for (const notApplied of [false, true]) {
      await assert.rejects(client.delete('/app/a', { recursive: true }), { code: 'COORD_NO_AUTH', notApplied })
      assert.equal(await coord.getAllChildrenNumber('/app/a'), 100)
    }
  })

  it('keeps its session and watches when it fails over to another gateway', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    const gateways = [await serveZooKeeper(coord, { port: 0 }), await serveZooKeeper(coord, { port: 0 })]
    const servers = gateways.map(({ port }) => `127.0.0.1:${port}`).join(',')
    await using client = await connectZooKeeper(`${servers}/app`, { valueEncoding: 'utf8' })
    await coord.create('/app')
    await client.create('/a/b', 'one', { parents: true })
    assert.equal((await coord.getData('/app/a/b')).data, 'one')
    const { stat } = await client.createWithStat('/a/e', '', { mode: 'ephemeral' })
    assert.equal(stat.ephemeralOwner, client.session.id)
    const heard: string[] = []
    await client.getData('/a/b', { watch: ({ type, path }) => heard.push(`${type} ${path}`) })
    await client.addWatch('/a', 'persistent-recursive', ({ type, path }) => heard.push(`always ${type} ${path}`))

    const states: string[] = []
    client.on('state', (next) => states.push(next))
    // Closing a gateway drops the client if it is connected there.
    await gateways[0]?.close()
    await coord.setData('/app/a/b', 'two')
    await until('a gateway serves the client', () => client.exists('/a').then(Boolean, () => false))
    assert.equal((await client.getData('/a/b')).data, 'two')
    assert.equal(stat.ephemeralOwner, client.session.id)
    await client.sync()
    // A persistent watch misses changes between connections, but a one-shot watch does not.
    assert.ok(heard.includes('changed /a/b'))
    assert.ok(states.includes('suspended') || heard.includes('always changed /a/b'))
    await client.delete('/a', { recursive: true })
    await client.sync()
    assert.deepEqual(heard.slice(-3).sort(), ['always deleted /a', 'always deleted /a/b', 'always deleted /a/e'])
    assert.equal(heard.at(-1), 'always deleted /a')
    await client.close()
    assert.deepEqual(await coord.exists('/app/a'), undefined)
  })

  it('rejects a write that is conditional on a lock (ifHeld) if the lock node was deleted and recreated', async () => {
    await using gateway = await served()
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    const { stat } = await client.createWithStat('/lock')
    await client.delete('/lock')
    await client.create('/lock')
    const ifHeld = { path: '/lock', token: stat.czxid }
    await assert.rejects(client.multi([{ type: 'create', path: '/late' }], { ifHeld }), { code: 'COORD_LOCK_LOST' })
  })

  it('treats its session lease as expired as soon as the process resumes from a stall longer than the session timeout', async () => {
    await using gateway = await served()
    const clock = new SleepyClock()
    const sessionFactory = zooKeeperConnector({
      servers: [{ host: '127.0.0.1', port: gateway.port }],
      clock,
      entropy,
      tls: undefined,
    })
    const options = { sessionFactory, clock, entropy, timeoutMs: 4_000, requestTimeoutMs: 4_000 }
    const session = new Session(options, codecOf('view'))
    await until('the session is open', () => session.state === 'connected')
    await session.exists('/')
    let isHeld = true
    session.hold(() => {
      isHeld = false
    })
    assert.ok(session.hasLease)
    clock.oversleep(3_900)
    assert.ok(isHeld)
    clock.oversleep(200)
    assert.equal(session.hasLease, false)
    // The session loss is delivered before the reply to any later call.
    await session.exists('/').catch(() => {})
    assert.equal(isHeld, false)
    await session.close({ timeoutMs: 10 })
  })

  it('reports the session as lost at the moment its lease expires', async () => {
    const coord = await joinEnsemble()
    // The server grants a shorter timeout than the client requests.
    const allowedMs = 2_000
    const gateway = await serveZooKeeper(coord, { port: 0, sessionTimeoutMinMs: 500, sessionTimeoutMaxMs: allowedMs })
    const clock = Object.assign(new ManualClock(), { time: 1000, defer: queueMicrotask })
    const states: string[] = []
    const servers = [{ host: '127.0.0.1', port: gateway.port }]
    const link = zooKeeperConnector({ servers, clock, entropy, tls: undefined }).open(
      { timeoutMs: 3_000, requestTimeoutMs: 3_000 },
      (item) => {
        if (item.kind === 'state') states.push(item.state)
      },
    )
    while (await fireNext(clock, clock.now())) {
      // Run timers until the client dials.
    }
    await until('the session is open', () => states.includes('connected'))
    await gateway.close()
    const end = link.confirmedUntil ?? 0
    const leftMs = end - clock.now()
    while (!states.includes('lost') && (await fireNext(clock)));
    await coord.close()
    assert.ok(leftMs > 0 && leftMs < allowedMs, `${leftMs} ms`)
    assert.equal(clock.now(), end)
  })

  it('rejects calls with COORD_NO_QUORUM error when no server is reachable', async () => {
    const coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { port: 0 })
    const client = await connectZooKeeper(`127.0.0.1:${gateway.port}`, { requestTimeoutMs: 200 })
    await gateway.close()
    await coord.close()
    await assert.rejects(client.create('/x'), (error: Error & { code?: string }) =>
      ['COORD_NO_QUORUM', 'COORD_CONNECTION_LOSS'].includes(error.code ?? ''),
    )
    await assert.rejects(client.create('/x'), { code: 'COORD_NO_QUORUM', notApplied: true })
    await client.close({ timeoutMs: 10 })
  })

  it('reports the size of a request that was too large for the server', async () => {
    await using gateway = await served()
    await using client = await connectZooKeeper(`127.0.0.1:${gateway.port}`)
    await assert.rejects(client.setData('/', new Uint8Array(1_048_575)), {
      code: 'COORD_CONNECTION_LOSS',
      message: /a 1048596-byte request .* jute\.maxbuffer limit \(default: 1048575 bytes\)/,
    })
    await client.setData('/', new Uint8Array(1_000_000))
  })

  it('restores watches and credentials in a new session, even if opening that session takes longer than the request timeout', async () => {
    const coord = await joinEnsemble()
    const [port = 0] = await freePorts(1)
    const options = { port, sessionTimeoutMinMs: 500 }
    const first = await serveZooKeeper(coord, options)
    const client = await connectZooKeeper(`127.0.0.1:${port}`, { requestTimeoutMs: 100, sessionTimeoutMs: 500 })
    const heard: string[] = []
    // A stall can exceed the short request timeout, so these calls are retried.
    const succeeds = (call: Promise<unknown>): Promise<boolean> =>
      call.then(
        () => true,
        () => false,
      )
    const watch = ({ type }: { readonly type: string }): number => heard.push(type)
    await until('the credentials are added', () => succeeds(client.addAuth('digest', 'ann:secret')))
    await until('the watch is set', () => succeeds(client.exists('/awaited', { watch })))
    const { id } = client.session
    await first.close()
    await until('its session is lost', () => client.session.id !== id)
    // Wait for longer than the request timeout.
    await sleep(200)
    const second = await serveZooKeeper(coord, options)
    await until('it is connected', () => client.state === 'connected')
    await coord.create('/awaited')
    await until('it has heard', () => heard.length > 0)
    assert.deepEqual(heard, ['created'])
    const identities = await until('it is asked', () => client.whoAmI().catch(() => undefined))
    assert.ok(
      identities.some(({ id: user }) => user === 'ann'),
      JSON.stringify(identities),
    )
    await client.close({ timeoutMs: 100 })
    await second.close()
    await coord.close()
  })
})

/** Addresses that do not lead to exactly one other process: a load balancer's, and a host name of loopback. */
import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { mock } from 'node:test'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { addressAt } from './fixture.ts'

/** Forwards each connection to the port that `route` chooses for its number, or closes it. */
async function balancer(route: (connection: number) => number | undefined) {
  let count = 0
  const server = createServer((socket) => {
    const port = route(count++)
    if (port === undefined) return void socket.destroy()
    const target = connect(port, '127.0.0.1')
    socket.on('error', () => target.destroy()).pipe(target)
    target.on('error', () => socket.destroy()).pipe(socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { address: addressAt((server.address() as AddressInfo).port), [Symbol.dispose]: () => void server.close() }
}

describe('a process behind a load balancer', () => {
  it('dials an address again that has led to itself, and then counts it as a peer', async () => {
    const [own, other] = (await freePorts(2)) as [number, number]
    await using founder = await joinEnsemble({ listen: { port: other }, storage: 'memory' })
    using front = await balancer((connection) => (connection < 2 ? own : other))
    await using joined = await joinEnsemble({
      listen: { port: own },
      storage: 'memory',
      peers: async () => [front.address],
    })
    assert.equal(joined.member.clusterId, founder.member.clusterId)
    assert.ok(joined.explain().peers.some((line) => line.includes(front.address)))
  })

  it('does so after a restart on its store, if its ensemble has moved', async () => {
    using folder = new TempFolder()
    const [own, before, after] = (await freePorts(3)) as [number, number, number]
    const start = (name: string, port: number, options = {}) =>
      joinEnsemble({ name, listen: { port }, storage: new FileStorage(folder.at(name)), ...options })
    const observing = (address: string) => ({ role: 'observer', peers: async () => [address] })
    const first = await start('founder', before)
    await (await start('observer', own, observing(addressAt(before)))).close()
    await first.close()
    await using founder = await start('founder', after)
    const [moved] = (await freePorts(1)) as [number]
    using front = await balancer((connection) => (connection < 2 ? moved : after))
    await using observer = await start('observer', moved, observing(front.address))
    assert.equal(observer.member.clusterId, founder.member.clusterId)
  })

  it('is told what to list instead, if the only entry in peers leads to itself only sometimes', async () => {
    const [port] = (await freePorts(1)) as [number]
    using front = await balancer((connection) => (connection === 0 ? undefined : port))
    await assert.rejects(joinEnsemble({ listen: { port }, storage: 'memory', peers: [front.address] }), {
      code: 'COORD_FOUNDERS_DIFFER',
      message: /^(?!.*two addresses).*only sometimes.*memberFromEnvironment.*bootstrap/,
    })
  })
})

describe('a join error', () => {
  afterEach(() => mock.restoreAll())

  /** Returns the error of a founder that is alone. Its timeout grows until the member has had time to listen. */
  async function errorOf(host: string): Promise<string> {
    const [port, other] = (await freePorts(2)) as [number, number]
    const own = `ws://127.0.0.1:${port}`
    const options = { listen: { host, port }, advertise: own, peers: [own, addressAt(other)], secret: 'x'.repeat(32) }
    for (let joinTimeoutMs = 200; ; joinTimeoutMs *= 2) {
      const { message } = await joinEnsemble({ ...options, storage: 'memory', joinTimeoutMs }).then(
        () => assert.fail('it has joined'),
        (error: Error) => error,
      )
      if (message.includes(`:${other}`)) return message
    }
  }

  it('says that a host name has bound the member to loopback', async () => {
    const { lookup } = dns
    mock.method(dns, 'lookup', (name: string, ...rest: unknown[]) =>
      Reflect.apply(lookup, dns, [name === 'orders-1' ? '127.0.0.1' : name, ...rest]),
    )
    assert.match(await errorOf('orders-1'), /listen\.host, orders-1, resolves to the loopback address 127\.0\.0\.1/)
  })

  it('does not mention loopback if the application has asked for it', async () => {
    for (const host of ['localhost', '127.0.0.1']) assert.doesNotMatch(await errorOf(host), /loopback/)
  })
})

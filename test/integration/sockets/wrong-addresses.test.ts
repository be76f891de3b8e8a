/** Addresses that do not lead to exactly one other process: a load balancer's, and a host name of loopback. */
import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { mock } from 'node:test'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { addressAt } from './fixture.ts'

/** Forwards each connection to the port that `route` chooses for its number, or closes it. */
async function balancer(route: (connection: number) => number | undefined, host = '127.0.0.1', ownPort = 0) {
  let count = 0
  const server = createServer((socket) => {
    const port = route(count++)
    if (port === undefined) return void socket.destroy()
    const target = connect(port, '127.0.0.1')
    socket.on('error', () => target.destroy()).pipe(target)
    target.on('error', () => socket.destroy()).pipe(socket)
  })
  await once(server.listen(ownPort, host), 'listening')
  return {
    address: `ws://${host}:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close(),
  }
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

  const listeners: Record<string, (port: number) => JoinOptions> = {
    listen: (port) => ({ listen: { port } }),
    transport: (port) => ({ transport: webSocketTransport({ listen: { port } }) }),
  }
  for (const [option, listeningOn] of Object.entries(listeners))
    for (const sharesPort of [false, true])
      it(`joins through a balancer on ${sharesPort ? 'its own' : 'another'} port that first leads to itself, with ${option}`, async () => {
        const [own, other] = (await freePorts(2)) as [number, number]
        await using founder = await joinEnsemble({ listen: { port: other }, storage: 'memory' })
        using front = await balancer((connection) => (connection < 2 ? own : other), '127.0.0.2', sharesPort ? own : 0)
        const peers = [front.address]
        await using joined = await joinEnsemble({ ...listeningOn(own), storage: 'memory', peers })
        assert.equal(joined.member.clusterId, founder.member.clusterId)
      })

  for (const isAdvertised of [false, true])
    it(`starts no ensemble under the balancer's address${isAdvertised ? ' that it advertises' : ''}, and says what to do`, async () => {
      const [port] = (await freePorts(1)) as [number]
      using front = await balancer(() => port)
      const advertise = isAdvertised ? front.address : undefined
      await assert.rejects(joinEnsemble({ listen: { port }, advertise, storage: 'memory', peers: [front.address] }), {
        code: 'COORD_FOUNDERS_DIFFER',
        message: /^(?!.*two addresses).*may lead to other processes.*memberFromEnvironment.*bootstrap.*omit peers/,
      })
    })
})

describe('a sole founder', () => {
  it('starts an ensemble under its own host name', async () => {
    const [port] = (await freePorts(1)) as [number]
    const peers = [`ws://localhost:${port}`]
    await using coord = await joinEnsemble({ listen: { port }, storage: 'memory', peers })
    assert.match(coord.member.address, /localhost/)
  })

  it('starts behind a forwarded port without peers, and keeps its store and backup with them', async () => {
    using folder = new TempFolder()
    const [port] = (await freePorts(1)) as [number]
    using front = await balancer(() => port)
    const options = { name: 'one', listen: { port }, advertise: front.address }
    const restoreFrom = folder.at('backup')
    const starts: JoinOptions[] = [
      { storage: folder.at('old') },
      { storage: folder.at('old'), peers: [front.address] },
      { storage: folder.at('new'), peers: [front.address], restoreFrom },
    ]
    for (const [index, start] of starts.entries()) {
      await using coord = await joinEnsemble({ ...options, ...start })
      assert.equal(await coord.counter('/starts').add(), index + 1)
      if (index === 1) await coord.exportSnapshot(restoreFrom)
    }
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

/** A shared member in a larger ensemble. To its peers, a change of host process looks like a restart. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { kill } from '../../support/children.ts'
import { warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../sockets/fixture.ts'
import { killStarted, sessionTimeoutMs, started } from './sharer.ts'

describe('a shared member in a larger ensemble', () => {
  let share = ''
  let listen = { port: 0 }
  const coords: Coord[] = []

  async function joined(options: JoinOptions & { valueEncoding?: undefined }): Promise<Coord> {
    const coord = await joinEnsemble({ sessionTimeoutMs, crashDelayMs: 0, ...options })
    coords.push(coord)
    return coord
  }

  before(function () {
    if (process.platform !== 'linux') this.skip()
  })
  afterEach(killStarted)
  afterEach(() => Promise.all(coords.splice(0).map((coord) => coord.close())))
  const folder = folderFor('each')

  beforeEach(async () => {
    share = folder.at('coord')
    const [port = 0] = await freePorts(1)
    listen = { port }
  })

  it('restarts with the same name and address when its host process is killed, and surviving processes keep their locks', async () => {
    const [first = 0, second = 0] = await freePorts(2)
    const peers = [first, second, listen.port].map((port) => `ws://127.0.0.1:${port}`)
    const others = [first, second].map((port) => joined({ listen: { port }, peers, storage: 'memory' }))
    const host = await started(share, "await coord.lock('/locks/host')", { listen, peers })
    const [one] = await Promise.all(others)
    const coord = await joined({ share, listen, peers })
    const lock = await coord.lock('/locks/own')
    const { id, name, address } = coord.member
    await kill(host)
    const next = await coord.lock('/locks/host')
    assert.deepEqual([lock.held, next.held, coord.member.pid], [true, true, process.pid])
    assert.deepEqual([coord.member.id, coord.member.name, coord.member.address], [id, name, address])
    assert.equal(one?.member.members.length, 3)
    await until('the other voters have caught up', () => coord.canStop())
    // The store belongs to a networked ensemble, so a process without network options must not host it.
    await coord.close()
    await assert.rejects(joined({ share }), { code: 'COORD_STORE_FOREIGN', message: /same listen and peers/ })
  })

  it('remains a voter and emits a warning if one of the processes that share it calls leave() while holding a lock', async () => {
    const ports = await freePorts(2)
    const peers = [...ports, listen.port].map((port) => `ws://127.0.0.1:${port}`)
    const others = ports.map((port) => joined({ listen: { port }, peers, storage: 'memory' }))
    const host = await joined({ share, listen, peers })
    await Promise.all(others)
    const leaver = await joined({ share, listen, peers })
    const warnings = warningsOf(leaver)
    await new Promise<void>((started) => void leaver.withLock('/work', () => new Promise(() => started())))
    await leaver.leave({ timeoutMs: 500 })
    assert.match(warnings.join('\n'), /could not be removed from the voters: .*reconfigure/)
    await host.sync()
    assert.equal(host.member.members.filter(({ voter }) => voter).length, 3)
  })

  it('serves remote clients from whichever process is the host', async () => {
    const serve: JoinOptions['serve'] = (coord) => serveClients(coord, listen)
    // The previous host may still be closing its server.
    const blocker = createServer().listen(listen.port, '127.0.0.1')
    await once(blocker, 'listening')
    const host = await joined({ share, serve })
    blocker.close()
    const next = await joined({ share, serve })
    await using client = await connect([`ws://127.0.0.1:${listen.port}/coord`], { sessionTimeoutMs })
    const lock = await client.lock('/lock')
    await host.close()
    await client.create('/a')
    assert.equal(lock.held, true)
    assert.deepEqual((await next.getChildren('/')).children, ['a', 'lock', 'zookeeper'])
  })

  it('does not grant a lock until the `serve` callback has finished', async () => {
    let isServing = false
    const serve = async (): Promise<void> => {
      await new Promise((resolve) => setTimeout(resolve, 200))
      isServing = true
    }
    const coord = await joined({ share, serve })
    await coord.lock('/lock')
    assert.equal(isServing, true)
  })

  it('retries the `serve` callback while a port that it needs is still in use', async () => {
    const ports = await freePorts(3)
    const blocker = createServer((socket) => socket.destroy()).listen(ports[1], '127.0.0.1')
    await once(blocker, 'listening')
    let attempts = 0
    const serve: JoinOptions['serve'] = async (coord) => {
      attempts += 1
      if (attempts === 2) blocker.close()
      const [page, clients, gateway] = ports as [number, number, number]
      await serveOperatorPage(coord as Coord, { port: page })
      await serveZooKeeper(coord, { port: gateway })
      await serveClients(coord, { port: clients })
    }
    await joined({ share, serve })
    await using client = await connect([`ws://127.0.0.1:${ports[1]}/coord`], { sessionTimeoutMs })
    await client.create('/a')
    assert.ok(attempts > 1)
  })

  it('requires a fixed listen.port, and rejects port 0 or an existing HTTP server', async () => {
    const server = createServer()
    await assert.rejects(joined({ share, listen: { server } }), { name: 'TypeError', message: /dedicated port/ })
    await assert.rejects(joined({ share, listen: { port: 0 } }), { name: 'TypeError', message: /same listen.port/ })
    server.listen(listen.port, '127.0.0.1')
    await once(server, 'listening')
    setTimeout(() => server.close(), 300)
    const coord = await joined({ share, listen })
    assert.equal(coord.member.name, `ws://127.0.0.1:${listen.port}/embedded-coord`)
  })
})

/** A server that other machines can reach makes a new ensemble wait for the lock holders of its predecessor. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { connect } from '../../../../adapters/clients/client.ts'
import { serveClients } from '../../../../adapters/clients/index.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import type { Coord, JoinOptions } from '../../../../lib/index.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { addressAt, rejectsWith, test, type World } from '../../sockets/fixture.ts'

const sessionTimeoutMs = 3000
const authenticate = () => ({ access: 'write' }) as const
/** Timers may fire a millisecond early. */
const waitMs = sessionTimeoutMs - 10

/** Checks that `start` resolves only after the wait, so that the first lock suspends no other call. */
async function assertWaitsAtItsStart(start: (port: number) => Promise<Coord>): Promise<void> {
  const [port] = (await freePorts(1)) as [number]
  const began = performance.now()
  const coord = await start(port)
  assert.ok(performance.now() - began >= waitMs, 'it has not waited')
  await coord.ready()
  const reasons: string[] = []
  coord.on('state', () => reasons.push(coord.explain().reason))
  await coord.lock('/x')
  assert.doesNotMatch(reasons.join(), /other machines/)
}

describe('a new ensemble with a server for other machines', () => {
  const serving = (port: number): JoinOptions => ({
    sessionTimeoutMs,
    serve: (coord) => serveClients(coord, { port, authenticate }),
  })
  const starts: Record<string, (world: World, port: number) => Promise<Coord>> = {
    'the serve option': (world, port) => world.join(serving(port)),
    share: (world, port) => world.join({ ...serving(port), share: world.folder() }),
    'a thread': (world, port) => {
      const module = join(world.folder(), 'options.mjs')
      writeFileSync(
        module,
        `import { serveClients } from '${pathToFileURL('adapters/clients/index.ts').href}'
        export default { serve: (coord) => serveClients(coord, { port: ${port}, authenticate: () => undefined }) }`,
      )
      return world.join({ sessionTimeoutMs, thread: pathToFileURL(module) })
    },
    serveClients: async (world, port) => {
      const coord = await world.join({ sessionTimeoutMs })
      await serveClients(coord, { port, authenticate })
      return coord
    },
    serveZooKeeper: async (world, port) => {
      const coord = await world.join({ sessionTimeoutMs })
      await serveZooKeeper(coord, { port, allowAnyone: true })
      return coord
    },
    "the application's server": async (world, port) => {
      const server = createServer()
      world.defer(() => server.close())
      await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
      const coord = await world.join({ sessionTimeoutMs })
      await serveClients(coord, { server, authenticate })
      return coord
    },
  }
  for (const [way, start] of Object.entries(starts))
    test(`waits before its start resolves, with ${way}`, (world) => assertWaitsAtItsStart((port) => start(world, port)))

  test('does not count its wait towards joinTimeoutMs, with share', async (world) => {
    const [port] = (await freePorts(1)) as [number]
    const options = { ...serving(port), share: world.folder(), sessionTimeoutMs: 10_000, joinTimeoutMs: 8000 }
    await (await world.join(options)).lock('/x')
  })

  test("waits only in ready() with waitFor: 'start'", async (world) => {
    const [port] = (await freePorts(1)) as [number]
    const coord = await world.join({ ...serving(port), sessionTimeoutMs: 10_000, waitFor: 'start' })
    assert.match(coord.explain().reason, /lock holders on other machines/)
  })

  test('rejects a client with a longer timeout than its own, unless it has a store', async (world) => {
    for (const storage of ['memory', world.folder()]) {
      const [port] = (await freePorts(1)) as [number]
      await world.join({ ...serving(port), storage })
      await (await connect([addressAt(port)], { sessionTimeoutMs })).close()
      const connecting = connect([addressAt(port)], { sessionTimeoutMs: 60_000 })
      if (storage === 'memory')
        await rejectsWith('COORD_BAD_ARGUMENTS', connecting, /sessionTimeoutMs \(60000\).*\(3000\).*storage/)
      else await (await connecting).close()
    }
  })

  test("lowers a ZooKeeper client's timeout to its own, unless it has a store", async (world) => {
    for (const storage of ['memory', world.folder()]) {
      const [port] = (await freePorts(1)) as [number]
      await serveZooKeeper(await world.join({ sessionTimeoutMs, storage }), { port, allowAnyone: true })
      await using client = await connectZooKeeper(`127.0.0.1:${port}`, { sessionTimeoutMs: 30_000 })
      await client.lock('/x')
      const { leaseRemainingMs } = client.session
      assert.equal(leaseRemainingMs > sessionTimeoutMs, storage !== 'memory', `held for ${leaseRemainingMs} ms`)
    }
  })

  test('keeps the longer timeout of a running session that moves to it', async (world) => {
    const ports = (await freePorts(2)) as [number, number]
    const coord = await world.join({ sessionTimeoutMs })
    const local = await serveClients(coord, { port: ports[0] })
    await using client = await connect(ports.map(addressAt), { sessionTimeoutMs: 60_000 })
    const lock = await client.lock('/x')
    await serveClients(coord, { port: ports[1], authenticate })
    await local.close()
    await client.create('/moved')
    assert.deepEqual([lock.held, client.session.timeoutMs], [true, 60_000])
  })
})

describe("a new ensemble whose members use the application's server", () => {
  test('does not count its wait towards joinTimeoutMs in a thread', async (world) => {
    const module = join(world.folder(), 'options.mjs')
    writeFileSync(
      module,
      `import { createServer } from 'node:http'
      export default { listen: { server: createServer().listen(0, '127.0.0.1').unref() }, storage: 'memory' }`,
    )
    const coord = await world.join({
      thread: pathToFileURL(module),
      secret: 'a secret that is only for this test',
      joinTimeoutMs: 8000,
    })
    await coord.lock('/x')
  })
})

describe('a new ensemble whose servers cannot have had clients on other machines', () => {
  test('does not wait, and accepts any timeout', async (world) => {
    const [port] = (await freePorts(1)) as [number]
    for (const options of [{ port }, { port: 0, authenticate }]) {
      const coord = await world.join()
      const { address } = await serveClients(coord, options)
      await using client = await connect([address], { sessionTimeoutMs: 60_000 })
      await client.lock('/x')
      assert.equal(coord.hosting.clientTimeoutMaxMs, undefined)
    }
  })
})

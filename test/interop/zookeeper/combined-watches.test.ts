/** Compares combinations of watches on one path with the events that an embedded member delivers. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import type { Client } from '../../../lib/coord/client.ts'
import { joinEnsemble, type WatchListener } from '../../../lib/index.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { longSessionMs, startZooKeeper } from './server.ts'

type Watch = (client: Client<Uint8Array>, path: string, watch: WatchListener) => Promise<unknown>

const watches = Object.entries<Watch>({
  exists: (client, path, watch) => client.exists(path, { watch }),
  data: (client, path, watch) => client.getData(path, { watch }),
  children: (client, path, watch) => client.getChildren(path, { watch }),
  persistent: (client, path, watch) => client.addWatch(path, 'persistent', watch),
  recursive: (client, path, watch) => client.addWatch(path, 'persistent-recursive', watch),
})
const triples = watches.flatMap((a) => watches.flatMap((b) => watches.map((c) => [a, b, c])))
const variants = ['in turn', 'at once', 'without the first', 'without the second', 'after a reconnect'] as const
const pathOf = (triple: typeof watches, variant: string): string => `/${triple.map(([name]) => name).join()} ${variant}`

/** Sets every sequence of three watches on a path of its own, changes the nodes, and returns each listener's events. */
async function eventsOf(
  client: Client<Uint8Array>,
  variant: (typeof variants)[number],
  reconnect?: () => Promise<unknown>,
): Promise<Record<string, string[][]>> {
  const events: Record<string, string[][]> = {}
  for (const triple of triples) {
    const path = await client.create(pathOf(triple, variant))
    const lists = triple.map((): string[] => [])
    events[path] = lists
    const listeners = lists.map(
      (list): WatchListener =>
        (event) =>
          void list.push(`${event.type} ${event.path}`),
    )
    const calls = triple.map(
      ([, watch], at) =>
        () =>
          watch(client, path, listeners[at] as WatchListener),
    )
    if (variant === 'at once') await Promise.all(calls.map((call) => call()))
    else for (const call of calls) await call()
    if (variant.startsWith('without'))
      await client.removeWatches(path, 'any', listeners[variant.endsWith('first') ? 0 : 1])
  }
  if (variant === 'after a reconnect') await reconnect?.()
  const change = async (path: string): Promise<void> => {
    for (let round = 0; round < 2; round += 1) {
      await client.create(`${path}/child`)
      await client.setData(`${path}/child`, Uint8Array.of(round))
      await client.setData(path, Uint8Array.of(round))
      await client.delete(`${path}/child`)
    }
    await client.multi(['a', 'b'].map((name) => ({ type: 'create', path: `${path}/${name}` })))
    for (const below of ['/a', '/b', '']) await client.delete(path + below)
    await client.create(path)
  }
  await Promise.all(Object.keys(events).map(change))
  await client.sync('/')
  return events
}

const servers: Record<string, () => Promise<{ readonly port: number; stop(): Promise<void> }>> = {
  'Apache ZooKeeper': () => startZooKeeper({ properties: [], sessionTimeoutMaxMs: longSessionMs }),
  'a gateway': async () => {
    const coord = await joinEnsemble()
    return { port: (await serveZooKeeper(coord, { port: 0 })).port, stop: () => coord.close() }
  },
}

for (const [name, start] of Object.entries(servers))
  describe(`several watches on one path of ${name}`, () => {
    let server: Awaited<ReturnType<typeof start>>
    before(async () => {
      server = await start()
    })
    after(() => server.stop())

    for (const variant of variants)
      it(`are independent: ${variant}`, async () => {
        await using coord = await joinEnsemble()
        await using proxy = await FaultyProxy.to(server.port)
        await using client = await connectZooKeeper(`127.0.0.1:${proxy.port}`, {
          sessionTimeoutMs: longSessionMs,
          requestTimeoutMs: 60_000,
        })
        const reconnect = (): Promise<unknown> => {
          proxy.reset()
          return client.exists('/')
        }
        const expected = await eventsOf(coord, variant)
        // ZooKeeper's protocol cannot replay what a persistent watch has missed.
        if (variant === 'after a reconnect')
          for (const triple of triples)
            for (const [at, [name]] of triple.entries()) {
              const path = pathOf(triple, variant)
              if (name === 'persistent' || name === 'recursive') expected[path]?.[at]?.unshift(`gap ${path}`)
            }
        assert.deepEqual(await eventsOf(client, variant, reconnect), expected)
      })
  })

describe('a persistent watch beside a recursive watch on a gateway', () => {
  it('reports a new child that the recursive watch may not read', async () => {
    await using coord = await joinEnsemble()
    await using client = await connectZooKeeper(`127.0.0.1:${(await serveZooKeeper(coord, { port: 0 })).port}`)
    const events: string[] = []
    await client.create('/app')
    for (const mode of ['persistent-recursive', 'persistent'] as const)
      await client.addWatch('/app', mode, ({ type }) => void events.push(type))
    await client.create('/app/secret', undefined, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'w' }] })
    await client.sync('/')
    assert.deepEqual(events, ['children'])
  })
})

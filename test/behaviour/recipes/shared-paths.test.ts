/** What the application stores at, above or below the path of a recipe outlives that recipe. */
import assert from 'node:assert/strict'
import { type Client, CREATOR_ALL_ACL, OPEN_ACL } from 'embedded-coord'
import { ignoring } from '../../../lib/base/errors.ts'
import { createTestEnsemble } from '../modes/mode.ts'

/** Starts to use a path. Resolves with a function that ends a recipe, or checks what was stored. */
type Use = (client: Client, path: string) => Promise<() => unknown>

const idleMs = 800_000
const acl = [...OPEN_ACL, { scheme: 'ip', id: '127.0.0.1', permissions: 'r' }]
const start = () => createTestEnsemble({ size: 1, valueEncoding: 'json' })
const ensure = (client: Client, path: string): Promise<unknown> =>
  client.create(path, undefined, { parents: true }).catch(ignoring('COORD_NODE_EXISTS'))
const disposing = (handle: AsyncDisposable) => () => handle[Symbol.asyncDispose]()

const recipes: Record<string, Use> = {
  lock: (client, path) => client.lock(path).then(disposing),
  semaphore: (client, path) => client.semaphore(path, 1).acquire().then(disposing),
  election: (client, path) =>
    new Promise((resolve) => {
      const election: AsyncDisposable = client.elect(path, () => resolve(disposing(election)))
    }),
  group: (client, path) => client.group(path).join(1).then(disposing),
  queue: async (client, path) => {
    await client.queue(path).put(1, { delayMs: 1 })
    return async () => (await client.queue(path).take()).done()
  },
  'double barrier': async (client, path) => {
    const barrier = client.doubleBarrier(path, 1)
    await barrier.enter()
    return () => barrier.leave()
  },
  topic: async (client, path) => {
    await client.topic(path).publish(1)
    return () => {}
  },
  worker: (client, path) =>
    client
      .workers(path)
      .work(() => {})
      .then(disposing),
}

const stores: Record<string, Use> = {
  value: async (client, path) => {
    await ensure(client, path)
    await client.setData(path, 7)
    return async () => assert.equal((await client.getData(path)).data, 7, path)
  },
  ACL: async (client, path) => {
    await ensure(client, path)
    await client.setAcl(path, acl)
    return async () => assert.deepEqual((await client.getAcl(path)).acl, acl, path)
  },
  counter: async (client, path) => {
    await client.counter(path).add(5)
    return async () => assert.equal(await client.counter(path).get(), 5, path)
  },
  setting: async (client, path) => {
    await using cache = await client.cache(path)
    await cache.set('on')
    return async () => assert.equal((await client.getData(path)).data, 'on', path)
  },
  'tree setting': async (client, path) => {
    await using cache = await client.treeCache(path)
    await cache.publish({ b: 'on' })
    return async () => assert.equal((await client.getData(`${path}/b`)).data, 'on', path)
  },
  name: async (client, path) => {
    await client.names(path).bind('name', 'target')
    return async () => assert.equal(await client.names(path).resolve('name'), 'target', path)
  },
  barrier: async (client, path) => {
    await client.barrier(path).set()
    return async () => assert.ok(await client.exists(path), path)
  },
}

describe('a path that a recipe shares with the application @slow', () => {
  const places = { at: ['', ''], below: ['', '/b'], above: ['/b', ''] }

  for (const [name, store] of Object.entries(stores))
    it(`keeps its ${name}, whichever came first`, async () => {
      await using ensemble = await start()
      const [coord] = ensemble.coords
      const checks: (() => unknown)[] = []
      for (const [recipe, use] of Object.entries(recipes))
        for (const [place, [ofRecipe, ofStore]] of Object.entries(places))
          for (const order of ['before', 'after']) {
            const root = `/${order} and ${place} a ${recipe}`
            if (order === 'before') checks.push(await ensemble.until(store(coord, root + ofStore)))
            const end = await ensemble.until(use(coord, root + ofRecipe))
            if (order === 'after') checks.push(await ensemble.until(store(coord, root + ofStore)))
            await ensemble.until(Promise.resolve(end()))
          }
      await ensemble.advance(idleMs)
      await ensemble.until(Promise.all(checks.map((check) => check())))
    })

  it("keeps the ACLs of a job queue's nodes, and reports them as persistent", async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const paths = { pay: '/jobs/pay', mails: '/jobs/mails/items' }
    for (const [name, path] of Object.entries(paths)) {
      const job = await ensemble.until(coord.jobs(name).submit(1))
      await ensemble.until(coord.setAcl(path, acl).then(() => job.cancel()))
    }
    await ensemble.advance(idleMs)
    for (const path of Object.values(paths))
      assert.equal((await ensemble.until(coord.getMode(path))).mode, 'persistent')
  })

  it('is deleted if only recipes have changed it, or if its value was removed', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const run = async (): Promise<void> => {
      await coord.addAuth('digest', 'payroll:1')
      for (const [name, use] of Object.entries(recipes)) await (await use(coord, `/${name}`))()
      for (const path of ['/outer/inner', '/outer']) await coord.withLock(path, () => {}, { acl: CREATOR_ALL_ACL })
      for (const value of [1, undefined]) await coord.withLock('/cleared', () => coord.setData('/cleared', value))
    }
    await ensemble.until(run())
    await ensemble.advance(idleMs)
    assert.deepEqual((await ensemble.until(coord.getChildren('/'))).children, ['zookeeper'])
  })

  it('is deleted with its value and ACL if the application has created it as a container', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const run = async (): Promise<void> => {
      await coord.create('/single', undefined, { mode: 'container' })
      await coord.session.create('/session', undefined, { mode: 'container' })
      await coord.multi([{ type: 'create', path: '/multi', mode: 'container' }])
      for (const path of ['/single', '/session', '/multi'])
        await coord.withLock(path, () => Promise.all([coord.setData(path, 1), coord.setAcl(path, acl)]))
    }
    await ensemble.until(run())
    await ensemble.advance(idleMs)
    assert.deepEqual((await ensemble.until(coord.getChildren('/'))).children, ['zookeeper'])
  })
})

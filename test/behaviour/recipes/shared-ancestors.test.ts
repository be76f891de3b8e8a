/** The ACL of one recipe protects its own nodes, and does not lock other identities out of the nodes above them. */

import assert from 'node:assert/strict'
import { type Client, CREATOR_ALL_ACL, digestId, joinEnsemble, READ_ACL, type RecipeAcl } from 'embedded-coord'
import { claim } from 'embedded-coord/recipes'
import { codeOf } from '../../support/outcomes.ts'
import { entityOptions } from '../../support/public-calls.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const acl = CREATOR_ALL_ACL

const recipes: Record<string, (client: Client, name: string, options?: RecipeAcl) => Promise<unknown>> = {
  lock: (client, name, options) => client.withLock(`/a/b/${name}`, () => {}, options),
  tryLock: (client, name, options) => client.tryLock(`/a/${name}`, options),
  semaphore: (client, name, options) => client.semaphore(`/a/${name}`, 2, options).acquire(),
  elect: (client, name, options) => new Promise((onElected) => client.elect(`/a/${name}`, { onElected, ...options })),
  singleton: (client, name, options) => new Promise((resolve) => client.singleton(name, resolve, options)),
  schedule: (client, name, options) => new Promise((resolve) => client.schedule(name, '* * * * * *', resolve, options)),
  claim: (client, name, options) => client.claim(name, options),
  runOnce: (client, name, options) => client.runOnce(name, () => {}, options),
  rateLimit: (client, name, options) => client.rateLimit(name, { limit: 5, perMs: 1000, ...options }).take('key'),
  keyValue: async (client, name, options) => {
    await client.keyValue(name, options).set('key', 1)
    await client.keyValue(name, options).delete('key')
  },
  topic: (client, name, options) => client.topic(`/a/b/${name}`, options).publish(1),
  queue: async (client, name, options) => {
    await client.queue(`/a/${name}`, options).put(1)
    await (await client.queue(`/a/${name}`, options).take()).done()
  },
  priorityQueue: (client, name, options) => client.priorityQueue(`/a/${name}`, options).put(1, { priority: 1 }),
  synchronousQueue: (client, name, options) => {
    const queue = client.synchronousQueue(`/a/${name}`, options)
    return Promise.all([queue.put(1), queue.take()])
  },
  barrier: (client, name, options) => client.barrier(`/a/${name}`, options).set(),
  doubleBarrier: (client, name, options) => client.doubleBarrier(`/a/${name}`, 1, options).enter(),
  counter: (client, name, options) => client.counter(`/a/${name}`, options).add(),
  cache: async (client, name, options) => (await client.cache(`/a/${name}`, options)).set(1),
  treeCache: async (client, name, options) => (await client.treeCache(`/a/${name}`, options)).publish({ key: 1 }),
  names: async (client, name, options) => {
    await client.names(`/a/${name}`, options).bind('one', 'other')
    await client.names(`/a/${name}`, options).ids().next()
  },
  group: (client, name, options) => client.group(`/a/${name}`, options).join('ann'),
  workers: (client, name, options) => client.workers(`/a/${name}`, options).submit(1),
  entities: (client, name, options) => client.entities(`/a/${name}`, { ...entityOptions, ...options }),
  jobs: async (client, name, options) => {
    await client.jobs(name, options).work(() => 1)
    await (await client.jobs(name, options).submit(1)).result()
  },
  services: (client, name) => client.services.register(name, { address: 'localhost', port: 1 }),
}

async function pathsBelow(client: Client, path: string): Promise<string[]> {
  const children = (await client.getChildren(path || '/')).children.filter((name) => name !== 'zookeeper')
  const below = await Promise.all(children.map((name) => pathsBelow(client, `${path}/${name}`)))
  return [...children.map((name) => `${path}/${name}`), ...below.flat()]
}

/** Lists the nodes whose ACL has an entry for everyone, and checks that this entry only permits creating children. */
async function sharedPaths(owner: Client, path = ''): Promise<string[]> {
  const shared: string[] = []
  for (const at of await pathsBelow(owner, path)) {
    const entries = (await owner.getAcl(at)).acl.filter(
      ({ scheme, permissions }) => scheme === 'world' && permissions !== '',
    )
    if (entries.length === 0) continue
    assert.deepEqual(entries, [{ scheme: 'world', id: 'anyone', permissions: 'c' }], at)
    shared.push(at)
  }
  return shared
}

function test(title: string, run: (payroll: Client, shop: Client) => Promise<void>): void {
  it(title, async () => {
    await using ensemble = await createTestEnsemble({ size: 2, durable: true, valueEncoding: 'json' })
    const [payroll, shop] = ensemble.coords
    await ensemble.until(Promise.all([payroll.addAuth('digest', 'payroll:1'), shop.addAuth('digest', 'shop:2')]))
    await ensemble.until(run(payroll, shop))
  })
}

describe('the ancestors of a recipe with an ACL', () => {
  // Service discovery has no `acl` option.
  for (const [recipe, use] of Object.entries(recipes).filter(([name]) => name !== 'services'))
    test(`admit another identity's ${recipe}, and grant it nothing else`, async (payroll, shop) => {
      await use(payroll, 'salaries', { acl })
      for (const path of await sharedPaths(payroll)) assert.doesNotMatch(path, /salaries/)
      await use(shop, 'mails')
      await use(shop, 'orders', { acl })
    })

  for (const recipe of ['lock', 'topic', 'counter']) {
    const use = recipes[recipe] ?? assert.fail()

    test(`are shared only above a namespace that has a recipeAcl (${recipe})`, async (payroll, shop) => {
      await use(payroll.namespace('/apps/payroll', { recipeAcl: acl }).namespace('/eu'), 'salaries')
      assert.deepEqual(await sharedPaths(payroll), ['/apps'])
      await use(shop.namespace('/apps/shop', { recipeAcl: acl }), 'mails')
    })

    test(`are not shared below a node that restricts creating (${recipe})`, async (payroll) => {
      await payroll.create('/private', undefined, { acl: [...acl, ...READ_ACL] })
      await use(payroll.namespace('/private'), 'salaries', { acl })
      assert.deepEqual(await sharedPaths(payroll, '/private'), [])
    })

    test(`are shared below another identity's shared node (${recipe})`, async (payroll, shop) => {
      await payroll.namespace('/app').claim('salaries', { acl })
      await use(shop.namespace('/app'), 'orders', { acl })
      await use(payroll.namespace('/app'), 'salaries', { acl })
    })
  }

  for (const recipe of ['lock', 'topic'])
    test(`are shared with the identities of the recipeAcl of their namespace (${recipe})`, async (payroll, shop) => {
      const use = recipes[recipe] ?? assert.fail()
      const recipeAcl = [...acl, { scheme: 'digest', id: digestId('shop', '2'), permissions: 'cdrwa' }]
      await use(payroll.namespace('/app', { recipeAcl }), 'salaries', { acl })
      assert.deepEqual(await sharedPaths(payroll), [])
      await use(shop.namespace('/app'), 'mails')
      assert.equal(await codeOf(shop.create('/app/a/b/salaries/child')), 'COORD_NO_AUTH')
    })

  test('are shared by a worker that registers over quota', async (payroll, shop) => {
    await payroll.create('/app')
    await payroll.setQuota('/app', { hardCount: 1 })
    await payroll
      .namespace('/app')
      .jobs('salaries', { acl })
      .work(() => 1)
    await payroll.deleteQuota('/app')
    assert.deepEqual(await sharedPaths(payroll, '/app'), ['/app/jobs'])
    await shop.namespace('/app').jobs('mails').submit(1)
  })

  for (const recipe of [
    'tryLock',
    'semaphore',
    'elect',
    'queue',
    'doubleBarrier',
    'treeCache',
    'names',
    'group',
    'workers',
  ])
    test(`are no longer shared once they are the path of a protected ${recipe}`, async (payroll, shop) => {
      await payroll.counter('/a/salaries/inner', { acl }).add()
      await recipes[recipe]?.(payroll, 'salaries', { acl })
      assert.equal(await codeOf(shop.create('/a/salaries/forged')), 'COORD_NO_AUTH')
      await shop.create('/a/mails')
    })

  for (const [recipe, use] of Object.entries(recipes))
    test(`are no longer shared once they are the root of a protected namespace (${recipe})`, async (payroll, shop) => {
      const outer = payroll.namespace('/payroll', { recipeAcl: acl })
      await payroll.namespace('/payroll/eu', { recipeAcl: acl }).counter('/runs').add()
      await use(outer, 'salaries')
      assert.equal(await codeOf(shop.create('/payroll/forged')), 'COORD_NO_AUTH')
    })

  test('stay shared with the identities of the namespace whose root they become', async (payroll, shop) => {
    const recipeAcl = [...acl, { scheme: 'digest', id: digestId('shop', '2'), permissions: 'cdrwa' }]
    await payroll.counter('/app/runs', { acl }).add()
    await payroll.namespace('/app', { recipeAcl }).namespace('/eu', { recipeAcl: acl }).claim('salaries')
    assert.deepEqual(await sharedPaths(payroll), [])
    await shop.create('/app/mails')
  })

  test('let another identity remove its own barriers and nodes', async (payroll, shop) => {
    await payroll.barrier('/a/salaries', { acl }).set()
    for (const options of [{}, { acl }]) {
      const barrier = shop.barrier('/a/mails', options)
      await barrier.set()
      await Promise.all([barrier.wait(), barrier.remove(), barrier.remove()])
    }
    await shop.delete(await shop.create('/a/worker', 1, { mode: 'ephemeral' }))
    await shop.create('/a/deep/node', 1, { parents: true })
    await shop.delete('/a/deep', { recursive: true })
  })

  test("do not let a producer that the recipe's ACL names delete its nodes", async (payroll, shop) => {
    const producer = { scheme: 'digest', id: digestId('shop', '2'), permissions: 'cr' }
    await payroll.lock('/a/salaries', { acl: [...acl, producer] })
    assert.equal(await codeOf(shop.delete(await shop.create('/a/audit'))), 'COORD_NO_AUTH')
  })

  test('let another identity delete no other node', async (payroll, shop) => {
    await payroll.barrier('/a/salaries', { acl }).set()
    for (const path of ['/a/open', '/a/forged']) await payroll.create(path)
    await shop.setAcl('/a/forged', (await shop.getAcl(await shop.create('/a/mails'))).acl)
    for (const path of ['/a/salaries', '/a/open', '/a/forged'])
      assert.equal(await codeOf(shop.delete(path)), 'COORD_NO_AUTH', path)
    await shop.barrier('/a/orders', { acl }).set()
    assert.equal(await codeOf((await shop.openSession()).delete('/a/orders')), 'COORD_NO_AUTH')
  })

  test('let another identity reset its rate limit, but not the protected one', async (payroll, shop) => {
    const rate = { limit: 1, perMs: 60_000 }
    await payroll.rateLimit('salaries', { ...rate, acl }).take('key')
    await shop.rateLimit('mails', rate).take('key')
    await shop.rateLimit('mails', rate).reset('key')
    assert.equal(await codeOf(shop.rateLimit('salaries', rate).reset('key')), 'COORD_NO_AUTH')
  })

  test("are not confused with an application's node that only permits creating", async (payroll, shop) => {
    await payroll.create('/limits', 1, { acl: [...acl, { scheme: 'world', id: 'anyone', permissions: 'c' }] })
    await payroll.lock('/limits', { acl })
    assert.equal(await codeOf(shop.delete(await shop.create('/limits/node'))), 'COORD_NO_AUTH')
    assert.equal(await codeOf(shop.rateLimit('mails', { limit: 1, perMs: 1000 }).reset('key')), 'COORD_NO_AUTH')
  })
})

describe("a namespace's recipeAcl", () => {
  test('applies to the sessions that the namespace opens', async (payroll, shop) => {
    const session = await payroll.namespace('/payroll', { recipeAcl: acl }).openSession()
    await session.addAuth('digest', 'payroll:1')
    await claim(session, 'bonus')
    assert.equal(await codeOf(shop.setData('/payroll/claims/bonus', 1)), 'COORD_NO_AUTH')
  })
})

describe("a whole client's recipeAcl", () => {
  const protect = (client: Client): Client => client.namespace('/', { recipeAcl: acl })

  for (const [recipe, use] of Object.entries(recipes))
    test(`shares no ancestor of a ${recipe}`, async (payroll) => {
      await use(protect(payroll), 'salaries')
      assert.deepEqual(await sharedPaths(payroll), [])
    })

  it('keeps another identity from planting a queue or a key', async () => {
    await using coord = await joinEnsemble({ recipeAcl: acl, valueEncoding: 'json' })
    await coord.addAuth('digest', 'payroll:1')
    for (const recipe of ['jobs', 'claim', 'runOnce']) await recipes[recipe]?.(coord, 'first')
    const anonymous = await coord.openSession()
    for (const path of ['/jobs/second', '/claims/second', '/once/second'])
      await assert.rejects(anonymous.create(path), { code: 'COORD_NO_AUTH', path })
  })

  test('can be added to a service with existing queues', async (payroll) => {
    const job = await payroll.jobs('salaries').submit(1)
    await protect(payroll)
      .jobs('salaries')
      .work(() => 'paid')
    assert.equal(await job.result(), 'paid')
  })

  test('leaves an ancestor open that the application has created', async (payroll, shop) => {
    await payroll.create('/jobs')
    await protect(payroll).jobs('salaries').submit(1)
    await protect(shop).jobs('mails').submit(1)
    assert.equal(await codeOf(shop.jobs('salaries').submit(1)), 'COORD_NO_AUTH')
  })
})

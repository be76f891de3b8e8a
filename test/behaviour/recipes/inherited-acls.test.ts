/** A recipe's nodes inherit their parent's ACL and follow its changes (docs/guides/access-control.md). */

import assert from 'node:assert/strict'
import { promisify } from 'node:util'
import { Server } from 'socket.io'
import { sessionStore } from '../../../adapters/session-store/index.ts'
import { createAdapter } from '../../../adapters/socket.io/index.ts'
import { actions } from '../../../lib/core/key-value/protocol.ts'
import { aclLimits } from '../../../lib/core/tree/acl.ts'
import { type AclEntry, type Client, CREATOR_ALL_ACL, digestId, OPEN_ACL, READ_ACL } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { entityOptions } from '../../support/public-calls.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { aborted } from './fixture.ts'

type App = Client<unknown>
type Options = { readonly acl?: readonly AclEntry[] }

const entry = (user: string, permissions = 'cdrwa'): AclEntry => ({
  scheme: 'digest',
  id: digestId(user, 'pw'),
  permissions,
})
const anyone = (permissions: string): AclEntry => ({ scheme: 'world', id: 'anyone', permissions })
const nothing = (): void => {}
const same = async (actual: unknown, expected: unknown): Promise<void> => assert.deepEqual(await actual, expected)

/** Each row starts a recipe, so that it has nodes, and returns the rest of its use, which checks that it is intact. */
const recipes: Readonly<Record<string, (app: App, options: Options) => Promise<() => Promise<unknown>>>> = {
  async jobs(app, options) {
    const jobs = app.jobs<number>('a', options)
    await jobs.work(
      async (value, run) => {
        if (value < 0) throw new Error('negative')
        await run.step('check', (step) => step.write({ type: 'check', path: '/' }))
        return value === 0 ? 'at once' : run.waitFor('go')
      },
      { attempts: 1 },
    )
    const [done, failed, waiting] = [await jobs.submit(0), await jobs.submit(-1), await jobs.submit(1)]
    await Promise.all([done.result(), assert.rejects(failed.result())])
    return async () => {
      await waiting.send('go', 'sent')
      await same(Promise.all([done.result(), waiting.result()]), ['at once', 'sent'])
    }
  },
  async keyValue(app, options) {
    const store = app.keyValue('a', options)
    await store.set('b', 1)
    return () =>
      same(
        store.get('b').then((value) => store.delete('b').then(() => value)),
        1,
      )
  },
  async sessionStore(app, options) {
    const store = sessionStore(app, options)
    await promisify((done: (error?: unknown) => void) => store.set('id', { user: 'ann' }, done))()
    return () =>
      same(
        promisify(store.get.bind(store))('id').then((found) => Object(found).user),
        'ann',
      )
  },
  async 'the Socket.IO adapter'(app, options) {
    const io = new Server({ adapter: createAdapter(app, options) })
    await io.sockets.adapter.init()
    io.emit('news')
    return () => same(io.fetchSockets(), [])
  },
  async topic(app, options) {
    await app.topic('/a/b', options).publish(1)
    return () => app.topic('/a/b', options).publish(2)
  },
  async queue(app, options) {
    const queue = app.queue('/a', options)
    for (const value of [1, 2]) await queue.put(value)
    await queue.put(3, { delayMs: 3_600_000 })
    const first = await queue.take()
    return () =>
      same(
        first.done().then(async () => (await queue.take()).value),
        2,
      )
  },
  async priorityQueue(app, options) {
    await app.priorityQueue('/a', options).put(1, { priority: 1 })
    return () =>
      same(
        app
          .priorityQueue('/a', options)
          .take()
          .then(({ value }) => value),
        1,
      )
  },
  async synchronousQueue(app, options) {
    const put = codeOf(app.synchronousQueue('/a', options).put(1))
    return () => same(Promise.all([app.synchronousQueue('/a', options).take(), put]), [1, 'done'])
  },
  async workers(app, options) {
    const workers = app.workers('/a', options)
    await workers.submit(1)
    return () => same(new Promise((resolve) => void workers.work((value) => resolve(value))), 1)
  },
  async entities(app, options) {
    const entities = await app.entities('/a', { ...entityOptions, ...options })
    return () => same(entities.use('b', String), 'b').then(() => entities.close())
  },
  async group(app, options) {
    const membership = await app.group('/a', options).join(1)
    return () => membership.leave()
  },
  async names(app, options) {
    const names = app.names('/a', options)
    await names.bind('b', 'c')
    await names.ids().next()
    return () =>
      same(
        names
          .ids()
          .next()
          .then(() => names.resolve('b')),
        'c',
      )
  },
  async cache(app, options) {
    const cache = await app.cache('/a', options)
    const first = await cache.set(1)
    await cache.rollOut(2, { percent: 0 })
    return () =>
      same(
        cache
          .completeRollOut()
          .then(() => cache.rollback(first))
          .then(() => cache.value),
        1,
      )
  },
  async treeCache(app, options) {
    const tree = await app.treeCache('/a', options)
    const first = await tree.publish({ 'b/c': 1 })
    await tree.publish({ 'b/c': undefined })
    return () =>
      same(
        tree.rollback(first).then(() => tree.get('b/c')),
        1,
      )
  },
  async lock(app, options) {
    const lock = await app.lock('/a/b', options)
    return () => lock.release().then(() => app.withLock('/a/b', nothing, options))
  },
  async lockAll(app, options) {
    const locks = await app.lockAll(['/a', '/b'], options)
    return () => locks.release().then(() => app.withLock('/b', nothing, options))
  },
  async semaphore(app, options) {
    const lease = await app.semaphore('/a', 1, options).acquire()
    return () => lease.release().then(() => app.semaphore('/a', 1, options).acquire())
  },
  async elect(app, options) {
    const election = app.elect('/a', { onElected: nothing, ...options })
    return () => election.close()
  },
  async singleton(app, options) {
    const singleton = app.singleton('a', (term) => aborted(term.signal), options)
    return () => singleton.close()
  },
  async schedule(app, options) {
    let onRun = nothing
    app.schedule('a', { everyMs: 2000 }, () => onRun(), options)
    return () => new Promise<void>((resolve) => (onRun = resolve))
  },
  async claim(app, options) {
    await app.claim('a', options)
    return () => same(Promise.all([app.claim('a', options), app.claim('b', options)]), [false, true])
  },
  async runOnce(app, options) {
    await app.runOnce('a', nothing, options)
    return () => same(app.runOnce('a', nothing, options), false)
  },
  async services(app, { acl }) {
    const { services } = app.namespace('/', { recipeAcl: acl })
    const registration = await services.register('a', { url: 'http://api.invalid' })
    return () => registration.drain({ graceMs: 0 })
  },
  async barrier(app, options) {
    await app.barrier('/a/b', options).set()
    return () => app.barrier('/a/b', options).remove()
  },
  async doubleBarrier(app, options) {
    const entered = app.doubleBarrier('/a', 2, options).enter()
    return () => Promise.all([entered, app.doubleBarrier('/a', 2, options).enter()])
  },
  async counter(app, options) {
    await app.counter('/a/b', options).add()
    return () => same(app.counter('/a/b', options).add(), 2)
  },
}

async function descendantsOf(client: App, path: string): Promise<string[]> {
  const children = (await client.getChildren(path)).children.map((name) => `${path}/${name}`)
  return children.concat(...(await Promise.all(children.map((child) => descendantsOf(client, child)))))
}

interface Scene {
  /** The owner administers `/payroll`, the service has no identity yet, and the guest never gets one. */
  readonly owner: App
  readonly service: App
  readonly guest: App
  readonly operator: Operator
  /** Resolves with the nodes below `/payroll` that the guest can read or change in any way. */
  readonly exposed: () => Promise<string[]>
  readonly sleep: (ms: number) => Promise<unknown>
}

function scenario(title: string, play: (scene: Scene) => Promise<void>): void {
  it(title, async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [owner, service, guest] = ensemble.coords
    const operator = new Operator(owner)
    async function exposed(): Promise<string[]> {
      await Promise.all([owner.sync(), guest.sync()])
      const found: string[] = []
      for (const path of await descendantsOf(owner, '/payroll')) {
        // No node has this version, so a permitted write changes nothing.
        const version = 1_000_000
        const calls = [
          guest.getData(path),
          guest.getAcl(path),
          guest.setData(path, 0, { version }),
          guest.setAcl(path, OPEN_ACL, { version }),
          guest.delete(path, { version }),
          guest.multi([
            { type: 'create', path: `${path}/forged` },
            { type: 'check', path, version },
          ]),
        ]
        const codes = await Promise.all(calls.map((call) => codeOf(call)))
        if (codes.some((code) => code !== 'COORD_NO_AUTH' && code !== 'COORD_NO_NODE')) found.push(path)
      }
      return found
    }
    const run = async (): Promise<void> => {
      await owner.addAuth('digest', 'owner:pw')
      await owner.create('/payroll', undefined, { acl: CREATOR_ALL_ACL })
      await play({ owner, service, guest, operator, exposed, sleep: (ms) => ensemble.sleep(ms) })
      await operator.close()
    }
    await ensemble.until(run(), 120_000)
  })
}

describe('a recipe below a protected node @slow', () => {
  for (const [name, start] of Object.entries(recipes)) {
    scenario(`${name} admits the creators of that node, follows its changes, and keeps a guest out`, async (scene) => {
      const { owner, service, guest, exposed, sleep } = scene
      await owner.setAcl('/payroll', [entry('owner'), entry('old', 'cr')])
      await service.addAuth('digest', 'old:pw')
      await service.sync()
      const finish = await start(service.namespace('/payroll'), {})
      await sleep(500)
      const nodes = await descendantsOf(owner, '/payroll')
      assert.notDeepEqual(nodes, [])
      assert.deepEqual(await exposed(), [])

      await owner.setAcl('/payroll', OPEN_ACL)
      assert.notDeepEqual(await exposed(), [])
      await service.addAuth('digest', 'new:pw')
      await guest.addAuth('digest', 'old:pw')
      await owner.setAcl('/payroll', [entry('owner'), entry('new', 'cr')])
      assert.deepEqual(await exposed(), [])
      await finish()
      assert.deepEqual(await exposed(), [])
    })

    scenario(`${name} keeps an ACL of its own`, async ({ owner, exposed, sleep }) => {
      await owner.setAcl('/payroll', [entry('owner'), anyone('r')])
      const finish = await start(owner.namespace('/payroll'), { acl: CREATOR_ALL_ACL })
      await sleep(500)
      await owner.setAcl('/payroll', [entry('owner'), entry('other'), anyone('r')])
      assert.deepEqual(await exposed(), [])
      await finish()
    })
  }

  scenario('rateLimit, which has no nodes, uses the ACL of that node', async ({ owner, guest }) => {
    const take = (app: App) => codeOf(app.namespace('/payroll').rateLimit('a', { limit: 9, perMs: 1000 }).take())
    await guest.sync()
    assert.deepEqual([await take(owner), await take(guest)], ['done', 'COORD_NO_AUTH'])
  })
})

describe('an inherited ACL @slow', () => {
  scenario('is named as a cause when it denies a recipe, but not for a plain node', async ({ owner, guest }) => {
    const uses = [
      (app: App) => app.queue('/payroll/queue').put(1),
      (app: App) => app.counter('/payroll/counter').add(),
      (app: App) => app.namespace('/payroll').lock('/lock'),
    ]
    for (const use of uses) {
      await use(owner)
      await assert.rejects(use(guest), { code: 'COORD_NO_AUTH', message: /inherit their parent's ACL, so admit/ })
    }
    await assert.rejects(guest.create('/payroll/plain'), { message: /operation: \/payroll\/plain$/ })
  })

  scenario("looks like any other, and becomes the node's own with setAcl", async ({ owner, exposed }) => {
    await owner.counter('/payroll/a/b').add()
    const { acl, stat } = await owner.getAcl('/payroll/a')
    assert.deepEqual([acl, stat.aversion], [[entry('owner')], 0])
    await owner.setAcl('/payroll/a', acl)
    await owner.setAcl('/payroll', OPEN_ACL)
    assert.deepEqual((await owner.getAcl('/payroll/a/b')).acl, [entry('owner')])
    // The parent decides who may delete a node.
    assert.deepEqual(await exposed(), ['/payroll/a'])
  })

  scenario('gives a creator no admin permission, and so no password hash', async ({ owner, service }) => {
    await owner.setAcl('/payroll', [entry('owner'), entry('shop', 'c'), entry('reader', 'r')])
    await service.addAuth('digest', 'shop:pw')
    await service.counter('/payroll/count').add()
    const shown = (await service.getAcl('/payroll/count')).acl.map(({ id, permissions }) => `${id} ${permissions}`)
    assert.deepEqual(shown, ['owner:x cdrwa', 'shop:x cdrw', 'reader:x r'])
  })

  scenario('does not let those who may only add keys or jobs read them', async ({ owner, guest }) => {
    const payroll = owner.namespace('/payroll')
    await payroll.keyValue('votes').set('before', 1)
    await payroll.jobs('votes').submit(1, { id: 'before' })
    for (const path of ['/key-value/votes', '/jobs/votes/items'])
      await payroll.setAcl(path, [entry('owner'), anyone('c')])
    await guest.namespace('/payroll').keyValue('votes').set('after', 1)
    for (const path of ['/key-value/votes', '/jobs/votes/items'])
      for (const node of await descendantsOf(owner, `/payroll${path}`))
        assert.deepEqual((await owner.getAcl(node)).acl, [entry('owner'), anyone('c')], node)
  })

  scenario(
    'protects the nodes again that were created while everyone could create',
    async ({ owner, guest, exposed }) => {
      await owner.setAcl('/payroll', [entry('owner'), anyone('cr')])
      await guest.queue('/payroll/a').put(1)
      await owner.setAcl('/payroll', [entry('owner')])
      assert.deepEqual(await exposed(), [])
    },
  )

  scenario("does not apply to a plain node, an operator's or a step's", async ({ owner, operator, exposed }) => {
    await owner.create('/payroll/a')
    await operator.create('/payroll/b')
    await operator.delete('/payroll/b')
    await operator.revert('/payroll/b')
    const jobs = owner.jobs('sign-ups')
    await jobs.work((_, run) => run.step('root', (step) => step.write({ type: 'create', path: '/payroll/c' })))
    await (await jobs.submit(0)).result()
    await owner.setAcl('/payroll', [entry('owner'), entry('other')])
    assert.deepEqual(await exposed(), ['/payroll/a', '/payroll/b', '/payroll/c'])
  })

  for (const [what, use] of Object.entries({
    'a job queue': (app: App, name: string, options: Options) => app.jobs(name, options).submit(1),
    "a job queue's worker": (app: App, name: string, options: Options) => app.jobs(name, options).work(nothing),
    'a topic': (app: App, name: string, options: Options) => app.topic(`/jobs/${name}`, options).publish(1),
  }))
    for (const acl of [OPEN_ACL, [...READ_ACL, entry('owner')]])
      scenario(
        `is not that of ${what} with ${acl[0]?.permissions} for everyone, which created the folder`,
        async (scene) => {
          const payroll = scene.owner.namespace('/payroll')
          await use(payroll, 'public', { acl })
          await use(payroll, 'secret', {})
          const exposed = await scene.exposed()
          assert.ok(exposed.includes('/payroll/jobs/public'))
          assert.deepEqual(
            exposed.filter((path) => path.includes('secret')),
            [],
          )
        },
      )

  for (const options of [{}, { acl: CREATOR_ALL_ACL }])
    scenario(
      `lets a holder release its lock after losing access, with ${Object.keys(options).length} options`,
      async (scene) => {
        const { owner, service } = scene
        await owner.setAcl('/payroll', [entry('owner'), entry('old')])
        await owner.create('/payroll/ledger', undefined, { acl: [entry('owner'), entry('old')] })
        await service.addAuth('digest', 'old:pw')
        const plain = await service.create('/payroll/ledger/plain', 0, { mode: 'ephemeral' })
        const lock = await service.lock('/payroll/ledger', options)
        await owner.setAcl('/payroll/ledger', [entry('owner')])
        await lock.release()
        await owner.withLock('/payroll/ledger', nothing, { timeoutMs: 1000 })
        assert.equal(await codeOf(service.delete(plain)), 'COORD_NO_AUTH')
      },
    )

  scenario(
    "keeps inheriting after a barrier has kept another recipe's parent",
    async ({ owner, service, exposed, sleep }) => {
      await owner.setAcl('/payroll', [entry('owner'), entry('shop', 'c'), anyone('r')])
      await service.addAuth('digest', 'shop:pw')
      const membership = await service.group('/payroll/crew').join(1)
      await service.barrier('/payroll/crew').set()
      await membership.leave()
      await sleep(70_000)
      await owner.setAcl('/payroll', [entry('owner')])
      assert.deepEqual([await descendantsOf(owner, '/payroll'), await exposed()], [['/payroll/crew'], []])
    },
  )

  for (const [what, use] of Object.entries({
    'a job queue': (app: App, name: string, options: Options) => app.jobs(name, options).submit(1),
    'a topic': (app: App, name: string, options: Options) => app.topic(`/jobs/${name}`, options).publish(1),
  }))
    scenario(`follows through a folder that ${what} with an ACL of its own has created`, async (scene) => {
      const [owner, service, guest] = [scene.owner, scene.service, scene.guest].map((app) => app.namespace('/payroll'))
      assert.ok(owner && service && guest)
      await scene.owner.setAcl('/payroll', [entry('owner'), entry('old')])
      await scene.guest.addAuth('digest', 'old:pw')
      await scene.service.addAuth('digest', 'new:pw')
      await guest.sync()
      await use(guest, 'own', { acl: CREATOR_ALL_ACL })
      await use(owner, 'before', {})
      const rotated = [entry('owner'), entry('new'), entry('auditor', 'r')]
      await scene.owner.setAcl('/payroll', rotated)
      await service.sync()
      for (const name of ['before', 'after']) {
        await use(service, name, {})
        assert.deepEqual((await service.getAcl(`/jobs/${name}`)).acl, rotated)
      }
      assert.equal(await codeOf(service.getChildren('/jobs/own')), 'COORD_NO_AUTH')
    })

  scenario('is copied even if it has the maximum length', async ({ owner }) => {
    const acl = [entry('owner'), ...Array.from({ length: aclLimits.entries - 1 }, (_, id) => entry(`u${id}`, 'r'))]
    await owner.counter('/payroll/before').add()
    await owner.setAcl('/payroll', acl)
    await owner.counter('/payroll/after').add()
    for (const name of ['before', 'after']) assert.deepEqual((await owner.getAcl(`/payroll/${name}`)).acl, acl)
  })
})

describe('the copies of a configuration @slow', () => {
  scenario('are open only to those who may read it now', async ({ owner, guest }) => {
    const cache = await owner.cache('/db')
    await cache.set('first')
    await cache.set('second')
    await owner.setAcl('/db', CREATOR_ALL_ACL)
    await guest.sync()
    await owner.setAcl('/db', OPEN_ACL)
    await cache.rollOut('third', { percent: 0 })
    await owner.setAcl('/db', CREATOR_ALL_ACL)
    await guest.sync()
    const events: string[] = []
    const stream = guest.watch('/db/.history', { recursive: true, includeData: true })
    const reading = codeOf(
      (async () => {
        for await (const event of stream) if ('path' in event) events.push(event.path)
      })(),
    )
    const [revision, { session }] = ['/db/.history/r-0000000001', guest.recipeContext()]
    const get = { action: actions.get, name: 'r-0000000001', ttlMs: 0, value: undefined, expected: undefined }
    const reads = [
      guest.getData(revision),
      guest.getData('/db/.rollout'),
      session.decide('/db/.history', { of: 'keyValue', clear: false, commands: [get] }),
    ]
    assert.deepEqual(await Promise.all(reads.map((read) => codeOf(read))), Array(3).fill('COORD_NO_AUTH'))
    await owner.create('/db/.history/r-0000000009', 'secret')
    await owner.setData('/db/.history', 0)
    await guest.sync()
    await stream.close()
    await reading
    assert.deepEqual(
      events.filter((path) => path.includes('r-')),
      [],
    )
  })

  scenario('let a publisher work with read and write permission, and no reader forge them', async (scene) => {
    const { owner, service, guest } = scene
    await owner.create('/limit', 0, { acl: [entry('owner'), entry('deploy', 'rw'), anyone('r')] })
    await (await owner.cache('/limit')).set(1)
    await service.addAuth('digest', 'deploy:pw')
    const cache = await service.cache('/limit')
    for (let value = 2; value <= 23; value += 1) await cache.set(value)
    await cache.rollback(22)
    assert.deepEqual([cache.value, (await cache.revisions()).length], [22, 20])
    assert.equal(await codeOf(guest.create('/limit/.history/r-0000000099')), 'COORD_NO_AUTH')
  })

  scenario('keep the ACL that a key inherits from a protected folder', async ({ owner, guest }) => {
    await owner.create('/db', undefined, { acl: [entry('owner'), anyone('r')] })
    await owner.create('/db/secrets', undefined, { acl: CREATOR_ALL_ACL })
    const tree = await owner.treeCache('/db')
    for (const value of [1, 2]) await tree.publish({ 'secrets/password': value })
    await tree.publish({ host: 'a' })
    await guest.sync()
    const reads = [1, 2].map((number) => codeOf(guest.getData(`/db/.history/r-000000000${number}`)))
    assert.deepEqual(await Promise.all(reads), ['COORD_NO_AUTH', 'done'])
  })
})

describe('a key below a protected folder of a configuration @slow', () => {
  for (const key of ['secrets/password', 'secrets/replica/password'])
    scenario(`is protected in its first rollout, and then follows the folder: ${key}`, async ({ owner, guest }) => {
      await owner.create('/db', undefined, { acl: [entry('owner'), anyone('r')] })
      await owner.create('/db/secrets', undefined, { acl: CREATOR_ALL_ACL })
      const tree = await owner.treeCache('/db')
      await tree.rollOut({ [key]: 'secret' }, { percent: 0 })
      await guest.sync()
      assert.equal(await codeOf(guest.getData('/db/.rollout')), 'COORD_NO_AUTH')
      await tree.completeRollOut()
      await owner.setAcl('/db/secrets', [entry('owner'), entry('new')])
      assert.deepEqual((await owner.getAcl(`/db/${key}`)).acl, [entry('owner'), entry('new')])
    })

  scenario('follows the folder again after a rollback has restored it', async ({ owner, service }) => {
    await owner.create('/db/secrets', undefined, { parents: true })
    await owner.setAcl('/db/secrets', [entry('owner'), entry('deploy', 'cdr'), entry('old', 'r')])
    await service.addAuth('digest', 'deploy:pw')
    await service.sync()
    const tree = await service.treeCache('/db')
    const first = await tree.publish({ 'secrets/password': 1, 'secrets/own': 1 })
    const own = [entry('owner'), entry('deploy', 'cdrw')]
    await owner.setAcl('/db/secrets/own', own)
    await service.sync()
    await tree.publish({ 'secrets/password': undefined, 'secrets/own': undefined })
    await tree.rollback(first)
    await owner.setAcl('/db/secrets', [...own, entry('new', 'r')])
    assert.deepEqual((await owner.getAcl('/db/secrets/password')).acl, [...own, entry('new', 'r')])
    assert.deepEqual((await owner.getAcl('/db/secrets/own')).acl, own)
  })
})

describe('a running process that loses its access @slow', () => {
  /** Runs `before` while the service has access, then revokes it, and runs the function that `before` has returned. */
  function revoking(title: string, before: (owner: App, service: App, scene: Scene) => Promise<() => unknown>): void {
    scenario(title, async (scene) => {
      const { owner, service, sleep } = scene
      await owner.setAcl('/payroll', [entry('owner'), entry('old')])
      await service.addAuth('digest', 'old:pw')
      await service.sync()
      const after = await before(owner.namespace('/payroll'), service.namespace('/payroll'), scene)
      await sleep(500)
      await owner.setAcl('/payroll', [entry('owner')])
      await after()
    })
  }

  const acquisitions = {
    lock: (app: App) => app.lock('/a'),
    semaphore: (app: App) => app.semaphore('/a', 1).acquire(),
  }
  for (const [name, acquire] of Object.entries(acquisitions)) {
    revoking(`does not block a ${name} for which it waits`, async (owner, service) => {
      const held = await acquire(owner)
      const waiting = codeOf(acquire(service).then((lock) => lock.release()))
      return () => Promise.all([waiting, held.release().then(() => acquire(owner))])
    })

    revoking(`learns that an operator has freed its ${name}`, async (owner, service, { operator, sleep }) => {
      const held = await acquire(service)
      return async () => {
        await sleep(100)
        await operator.free('/payroll/a')
        await acquire(owner)
        await service.sync()
        assert.equal(held.held, false)
      }
    })
  }

  revoking('still receives requests to release its lock', async (owner, service) => {
    const held = await service.lock('/a')
    held.onReleaseRequested(() => void held.release())
    return () => owner.requestRelease('/a').then(() => owner.lock('/a'))
  })

  revoking('does not block a queue from which it waits to take', async (owner, service) => {
    const waiting = codeOf(service.queue('/a').take())
    return async () => {
      await owner.queue('/a').put(1)
      assert.deepEqual([(await owner.queue('/a').take()).value, await waiting], [1, 'COORD_NO_AUTH'])
    }
  })

  revoking('does not keep the jobs that its worker is given', async (owner, service) => {
    await service.jobs('a').work(() => 'service', { capacity: 10 })
    return async () => {
      const jobs = owner.jobs('a')
      const job = await jobs.submit(1)
      await jobs.work(() => 'owner', { attempts: 1 })
      assert.equal(await job.result(), 'owner')
    }
  })

  revoking('gives back the job that it was running', async (owner, service, { sleep }) => {
    await service.jobs('a').work(() => sleep(2000))
    const job = await owner.jobs('a').submit(1)
    return async () => {
      await owner.jobs('a').work(() => 'owner')
      assert.equal(await job.result(), 'owner')
    }
  })

  revoking('gives back the queue item that it cannot finish', async (owner, service) => {
    await owner.queue('/a').put(1)
    const item = await service.queue('/a').take()
    return async () => {
      assert.equal(await codeOf(item.done()), 'COORD_NO_AUTH')
      assert.equal((await owner.queue('/a').take()).value, 1)
    }
  })

  revoking('does not block a schedule', async (owner, service) => {
    service.schedule('a', { everyMs: 1000 }, nothing).on('failed', nothing)
    return () => new Promise((resolve) => owner.schedule('a', { everyMs: 1000 }, resolve))
  })

  revoking('can still leave a group and a service', async (owner, service) => {
    const membership = await service.group('/a').join(1)
    const registration = await service.services.register('b', { url: 'http://api.invalid' })
    return async () => {
      await membership.leave()
      await registration.close()
      await owner.sync()
      const left = (await descendantsOf(owner, '/a')).concat(await descendantsOf(owner, '/services/b'))
      assert.deepEqual(left, [])
    }
  })

  revoking('does not keep a runOnce that it cannot record', async (owner, service, { sleep }) => {
    const running = codeOf(service.runOnce('a', () => sleep(2000)))
    return async () => assert.deepEqual([await owner.runOnce('a', nothing), await running], [true, 'COORD_NO_AUTH'])
  })

  revoking('does not stay the master of its workers', async (owner, service) => {
    await service.workers('/a').work(nothing)
    return async () => {
      await owner.workers('/a').submit(1)
      await new Promise((resolve) => void owner.workers('/a').work((value) => resolve(value)))
    }
  })

  revoking('gets no event from a persistent watch', async (owner, service) => {
    const events: string[] = []
    await owner.counter('/a').add()
    await service.sync()
    await service.addWatch('/', 'persistent-recursive', ({ path }) => void events.push(path))
    return async () => {
      for (const path of ['/a', '/b']) await owner.counter(path).add()
      await service.sync()
      assert.deepEqual(events, [])
    }
  })
})

describe('the audit log @slow', () => {
  scenario('can be read and changed only by operators', async ({ owner, guest, operator }) => {
    const events: string[] = []
    await guest.addWatch('/zookeeper', 'persistent-recursive', ({ path }) => void events.push(path))
    await owner.create('/password', 'first')
    await operator.setData('/password', Buffer.from('"second"'))
    await guest.sync()
    const [log, record] = ['/zookeeper/journal', '/zookeeper/journal/%2Fpassword/r-0000000000']
    assert.deepEqual((await guest.getChildren(log)).children, [])
    const calls = [
      guest.getData(record),
      guest.setData(record, 0),
      guest.delete(log, { recursive: true }),
      guest.setAcl(log, READ_ACL),
      guest.multi([{ type: 'create', path: `${log}/forged` }]),
    ]
    assert.deepEqual(await Promise.all(calls.map((call) => codeOf(call))), Array(5).fill('COORD_NO_AUTH'))
    assert.deepEqual(
      events.filter((path) => path.startsWith(`${log}/`)),
      [],
    )
    assert.equal((await operator.history('/password')).changes.length, 1)
  })
})

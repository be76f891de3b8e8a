/** Checks what docs/guides/access-control.md says about recipes, and follows its procedure for a recipe in use. */
import assert from 'node:assert/strict'
import { posix } from 'node:path'
import { promisify } from 'node:util'
import { runInThisContext } from 'node:vm'
import { Server } from 'socket.io'
import { sessionStore } from '../../../adapters/session-store/index.ts'
import { createAdapter } from '../../../adapters/socket.io/index.ts'
import { type AclEntry, type Client, CREATOR_ALL_ACL, OPEN_ACL } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'
import { blocksOf, textOf } from '../../repo/docs/pages.ts'
import { codeOf } from '../../support/outcomes.ts'
import { aborted } from './fixture.ts'

const page = 'docs/guides/access-control.md'
const acl = CREATOR_ALL_ACL
const nothing = (): void => {}

type Use = (client: Client, options: { readonly acl?: readonly AclEntry[] }) => unknown
/** What a recipe without an `acl` creates below its protected node. */
type Children = 'protected' | 'open' | 'none'

const saveSession: Use = (client, options) =>
  promisify((done: (error?: unknown) => void) => sessionStore(client, options).set('id', { user: 'ann' }, done))()

const broadcast: Use = async (client, options) => {
  const io = new Server({ adapter: createAdapter(client, options) })
  await io.sockets.adapter.init()
  io.emit('news')
}

const recipes: Readonly<Record<string, readonly [path: string, children: Children, use: Use]>> = {
  jobs: ['/jobs/a', 'protected', (client, options) => client.jobs('a', options).submit(1)],
  'jobs, with a worker': ['/jobs/a', 'open', (client, options) => client.jobs('a', options).work(nothing)],
  keyValue: ['/key-value/a', 'protected', (client, options) => client.keyValue('a', options).set('b', 1)],
  sessionStore: ['/sessions', 'open', saveSession],
  'the Socket.IO adapter': ['/socket.io', 'open', broadcast],
  topic: ['/a', 'open', (client, options) => client.topic('/a', options).publish(1)],
  queue: ['/a', 'open', (client, options) => client.queue('/a', options).put(1)],
  priorityQueue: ['/a', 'open', (client, options) => client.priorityQueue('/a', options).put(1, { priority: 1 })],
  synchronousQueue: ['/a', 'open', (client, options) => void codeOf(client.synchronousQueue('/a', options).put(1))],
  workers: ['/a', 'open', (client, options) => client.workers('/a', options).submit(1)],
  group: ['/a', 'open', (client, options) => client.group('/a', options).join(1)],
  names: ['/a', 'open', (client, options) => client.names('/a', options).bind('b', 'c')],
  ids: ['/ids', 'open', (client, options) => client.names('/a', options).ids().next()],
  cache: ['/a', 'open', async (client, options) => (await client.cache('/a', options)).set(1)],
  treeCache: ['/a', 'open', async (client, options) => (await client.treeCache('/a', options)).publish({ b: 1 })],
  lock: ['/a', 'open', (client, options) => client.lock('/a', options)],
  lockAll: ['/a', 'open', (client, options) => client.lockAll(['/a', '/b'], options)],
  semaphore: ['/a', 'open', (client, options) => client.semaphore('/a', 2, options).acquire()],
  elect: ['/a', 'open', (client, options) => client.elect('/a', { onElected: nothing, ...options })],
  singleton: [
    '/singleton/a',
    'open',
    (client, options) => client.singleton('a', (term) => aborted(term.signal), options),
  ],
  schedule: ['/schedule/a', 'open', (client, options) => client.schedule('a', { everyMs: 60_000 }, nothing, options)],
  claim: ['/claims', 'open', (client, options) => client.claim('a', options)],
  runOnce: ['/once', 'open', (client, options) => client.runOnce('a', nothing, options)],
  services: ['/services/a', 'open', (client) => client.services.register('a', { url: 'http://127.0.0.1:1' })],
  doubleBarrier: ['/a', 'open', (client, options) => client.doubleBarrier('/a', 1, options).enter()],
  barrier: ['/a', 'none', (client, options) => client.barrier('/a', options).set()],
  counter: ['/a', 'none', (client, options) => client.counter('/a', options).add()],
  rateLimit: [
    '/limits/a',
    'none',
    (client, options) => client.rateLimit('a', { limit: 99, perMs: 1000, ...options }).take(),
  ],
}

async function descendantsOf(client: Client, path: string): Promise<string[]> {
  const children = (await client.getChildren(path)).children.map((name) => `${path}/${name}`)
  return children.concat(...(await Promise.all(children.map((child) => descendantsOf(client, child)))))
}

describe('a recipe whose node has an ACL @slow', () => {
  it('copies that ACL only if the page says so', () => {
    const copying = Object.keys(recipes).filter((name) => recipes[name]?.[1] === 'protected')
    assert.deepEqual(copying, ['jobs', 'keyValue'])
    assert.match(textOf(page), /Only job queues and key-value stores copy their node's ACL/)
  })

  for (const [name, [path, children, use]] of Object.entries(recipes))
    it(`${name}: the new nodes are ${children} by default, and never open with acl or recipeAcl`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const childrenWith = async (option: 'nothing' | 'acl' | 'recipeAcl'): Promise<Children> => {
        const root = `/${option}`
        await coord.addAuth('digest', 'payroll:a password')
        await coord.create(root + path, undefined, { parents: true })
        await coord.setAcl(root + path, acl)
        await use(
          coord.namespace(root, option === 'recipeAcl' ? { recipeAcl: acl } : {}),
          option === 'acl' ? { acl } : {},
        )
        await ensemble.sleep(500)
        const guest = await coord.openSession()
        const nodes = await descendantsOf(coord, root + path)
        const reads = await Promise.all(nodes.map((node) => codeOf(guest.getData(node))))
        return reads.length === 0 ? 'none' : reads.every((code) => code === 'COORD_NO_AUTH') ? 'protected' : 'open'
      }
      assert.equal(await ensemble.until(childrenWith('nothing')), children)
      assert.notEqual(await ensemble.until(childrenWith('recipeAcl')), 'open')
      if (name !== 'services') assert.notEqual(await ensemble.until(childrenWith('acl')), 'open')
    })

  it('leaves new jobs open if the queue was in use before it got the ACL', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const read = async (): Promise<unknown> => {
      await coord.addAuth('digest', 'payroll:a password')
      await coord.jobs('a').submit(Uint8Array.of(1))
      await coord.setAcl('/jobs/a', acl)
      await coord.jobs('a').submit(Uint8Array.of(2), { id: 'later' })
      const job = (await descendantsOf(coord, '/jobs/a')).find((path) => path.endsWith('later'))
      return codeOf((await coord.openSession()).getData(String(job)))
    }
    assert.equal(await ensemble.until(read()), 'done')
  })

  it('can be deleted by anyone if its parent is open', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const outcomes = async (): Promise<unknown[]> => {
      await coord.addAuth('digest', 'payroll:a password')
      await coord.barrier('/barrier', { acl }).set()
      await coord.counter('/counter', { acl }).add()
      const guest = await coord.openSession()
      const calls = ['/barrier', '/counter'].flatMap((path) => [guest.getData(path), guest.delete(path)])
      return Promise.all(calls.map((call) => codeOf(call)))
    }
    assert.deepEqual(await ensemble.until(outcomes()), ['COORD_NO_AUTH', 'done', 'COORD_NO_AUTH', 'done'])
  })
})

/** A request of the application, for each recipe's path. `key` is the same in all processes of one deploy. */
const requests: Readonly<Record<string, (...given: [...Parameters<Use>, key: string]) => Promise<unknown>>> = {
  '/limits/a': (client, options) => client.rateLimit('a', { limit: 999, perMs: 1000, ...options }).take(),
  '/locks/a': (client, options, key) => client.withLock(`/locks/a/${key}`, nothing, options),
  '/key-value/a': (client, options, key) => client.keyValue('a', options).add(key),
  '/b/once': (client, options, key) => client.namespace('/b').runOnce(key, nothing, options),
  '/jobs/a': async (client, options) => {
    await client.jobs('a', options).work((_, run) => run.step('pay', nothing))
    return (await client.jobs('a', options).submit(1)).result()
  },
}

describe('adding an ACL to a recipe that is in use @slow', () => {
  type Version = 'plain' | 'addAuth' | 'acl'

  for (const [path, request] of Object.entries(requests))
    it(`fails no request to ${path}, during the deploys or their rollback`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
      const fleet = ensemble.coords.map((coord) => ({ coord, options: {} }))
      const serve = async (key: string): Promise<void> => {
        for (const { coord, options } of fleet) await ensemble.until(request(coord, options, key))
      }
      const deploy = async (version: Version): Promise<void> => {
        for (const app of fleet) {
          await ensemble.until(app.coord.close())
          app.coord = await ensemble.restart(app.coord)
          app.options = version === 'acl' ? { acl } : {}
          if (version !== 'plain') await ensemble.until(app.coord.addAuth('digest', 'payroll:a password'))
          await serve(version)
          await ensemble.advance(3000)
        }
      }
      const first = (): Client => fleet[0]?.coord as Client
      const run = (code: string): Promise<void> => {
        const body = code.replace("'/jobs/salaries'", `'${path}'`).replace("'/jobs'", `'${posix.dirname(path)}'`)
        const script = runInThisContext(`async (coord, CREATOR_ALL_ACL, OPEN_ACL) => { ${body} }`)
        return ensemble.until(script(first(), CREATOR_ALL_ACL, OPEN_ACL))
      }
      const [protect = ''] = blocksOf(page, 'Protecting a recipe that is already in use', 'js')
      const [open] = blocksOf(page, 'Rolling back an ACL', 'js')

      await serve('plain')
      await deploy('addAuth')
      await deploy('acl')
      await run(protect)
      await serve('plain')
      const guest = await ensemble.until(first().openSession())
      for (const node of [path, ...(await ensemble.until(descendantsOf(first(), path)))])
        assert.notEqual(await ensemble.until(codeOf(guest.getData(node))), 'done', node)

      await deploy('addAuth')
      await run(`${protect.split('\n\n')[0]}\n${open}`)
      await deploy('plain')
      await serve('acl')
    })
})

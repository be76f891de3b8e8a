/**
 * Tests clients that are confined to a subtree. Authorization depends on the nodes that a call affects, not just on the
 * path that it names.
 */
import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import type { Zxid } from '../../../lib/base/zxid.ts'
import type { Client } from '../../../lib/coord/client.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { digestId } from '../../../lib/index.ts'
import type { SessionCall } from '../../../lib/ports/session-link.ts'
import { forbiddenPath, fullGrant, type Grant } from '../../../lib/remote/server/grant.ts'
import { codeOf } from '../../support/outcomes.ts'
import { Ensemble, test } from '../semantics/fixture.ts'
import { VirtualFleet } from './fleet.ts'
import { HandClient } from './hand-client.ts'

const grant: Grant = { root: '/tenants/a', access: 'write', identities: [], address: '192.0.2.7' }
const create = (path: string, rest: object = {}) => ({
  type: 'create',
  path,
  data: undefined,
  mode: 'persistent',
  ...rest,
})
const acl = [{ scheme: 'digest', id: digestId('eve', 'pw'), permissions: 'cdrwa' }]

async function greeted(ensemble: Ensemble): Promise<HandClient> {
  const client = new HandClient(ensemble.coord, grant)
  client.greet()
  await ensemble.advance(10)
  return client
}

/** Performs the writes as a client with the test grant, and returns each result's type or error code. */
async function outcomes(ensemble: Ensemble, operations: readonly object[]): Promise<string[]> {
  const client = await greeted(ensemble)
  const ids = operations.map((operation, index) => client.call({ kind: 'write', operation, cxid: index + 1 }))
  const found: string[] = []
  for (const id of ids) found.push(await client.outcomeOf(id, ensemble))
  return found
}

describe('a client that is confined to a subtree', () => {
  test('cannot write outside the subtree, delete the subtree’s root or change the root’s ACL', async (ensemble, coord) => {
    await coord.create('/tenants/a', 'own', { parents: true })
    await coord.create('/tenants/ab')
    const before = ensemble.treeOf()
    const root = grant.root
    const refused = [
      create(root, { mode: 'persistent-sequential' }),
      create(root, { mode: 'ephemeral-sequential' }),
      create(root, { mode: 'persistent-sequential-ttl', ttlMs: 1000 }),
      { type: 'multi', operations: [create(root, { mode: 'persistent-sequential' })] },
      { type: 'setAcl', path: root, acl, version: -1 },
      { type: 'delete', path: root, version: -1, recursive: true },
      { type: 'multi', operations: [{ type: 'delete', path: root, version: -1 }] },
      create('/tenants/ab/x'),
      create('/tenants/b', { parents: true }),
    ]
    assert.deepEqual(
      await outcomes(ensemble, refused),
      refused.map(() => 'COORD_NO_AUTH'),
    )
    assert.deepEqual(ensemble.treeOf(), before)
    const allowed = [
      { type: 'setData', path: root, data: Uint8Array.of(1), version: -1 },
      create(`${root}/`, { mode: 'persistent-sequential' }),
      create(`${root}/x/y`, { parents: true, acl }),
    ]
    assert.deepEqual(await outcomes(ensemble, allowed), ['setData', 'create', 'create'])
    assert.deepEqual((await coord.getChildren('/tenants')).children, ['a', 'ab'])
  })

  it("cannot choose the ACL of its root or the root's ancestors, because the member creates those nodes", async () => {
    for (const first of [
      create(`${grant.root}/x`, { parents: true, acl }),
      create(grant.root, { mode: 'ephemeral', acl }),
    ]) {
      await using ensemble = await Ensemble.start()
      const { coord } = ensemble
      const results = await outcomes(ensemble, [first, create(`${grant.root}/next`)])
      assert.deepEqual(results, [first.path === grant.root ? 'COORD_NODE_EXISTS' : 'create', 'create'])
      for (const path of ['/tenants', grant.root]) {
        assert.deepEqual((await coord.getAcl(path)).acl, [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }])
        assert.equal((await coord.getMode(path)).mode, 'persistent')
      }
    }
  })

  test('can write again after the application deletes its root, because the member recreates the root', async (ensemble, coord) => {
    const client = await greeted(ensemble)
    const open = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]
    for (const cxid of [1, 2]) {
      const id = client.call({ kind: 'write', cxid, operation: create(`${grant.root}/x`, { parents: true, acl }) })
      assert.equal(await client.outcomeOf(id, ensemble), 'create')
      for (const path of ['/tenants', grant.root]) assert.deepEqual((await coord.getAcl(path)).acl, open)
      await coord.delete('/tenants', { recursive: true })
    }
  })

  test('cannot recreate its root with writes that race with an operator’s delete', async (ensemble, coord) => {
    const calls = {
      'a node with missing parents': create(`${grant.root}/x`, { parents: true, acl }),
      'the root': create(grant.root, { acl }),
      'the root in a multi': { type: 'multi', operations: [create(grant.root, { acl })] },
    }
    for (const [name, operation] of Object.entries(calls)) {
      await coord.create(grant.root, undefined, { parents: true })
      const client = await greeted(ensemble)
      const deleted = coord.delete('/tenants', { recursive: true })
      const id = client.call({ kind: 'write', cxid: 1, operation })
      await ensemble.until(deleted)
      assert.equal(await client.outcomeOf(id, ensemble), 'COORD_NO_NODE', name)
      assert.equal(await coord.exists('/tenants'), undefined, name)
      client.leave()
    }
  })

  it('cannot watch nodes outside its root by resuming watches', () => {
    const watched = { data: [], exists: [], children: [], persistent: [], 'persistent-recursive': [] }
    const resumed = (path: string) => {
      const read = { type: 'resumeWatches', seen: 0n as Zxid, watched: { ...watched, persistent: [path] } } as const
      return forbiddenPath({ kind: 'read', id: 1, read, consistency: 'session' }, grant)
    }
    assert.equal(resumed('/tenants/a/x'), undefined)
    assert.equal(resumed('/tenants/b'), '/tenants/b')
  })

  it('cannot hide a path outside its root among allowed ones, in any call that has several paths', () => {
    const [inside, outside] = ['/tenants/a/x', '/tenants/b']
    const read = (operation: object) => ({ kind: 'read', id: 1, read: operation, consistency: 'session' })
    const multi = (operations: object[], ifHeld?: object) => ({
      kind: 'write',
      id: 1,
      operation: { type: 'multi', operations, ifHeld },
    })
    const kinds = ['data', 'exists', 'children', 'persistent', 'persistent-recursive']
    const watched = Object.fromEntries(kinds.map((kind) => [kind, [inside]]))
    const callsWith = (paths: string[]): object[] => [
      ...kinds.map((kind) => read({ type: 'resumeWatches', seen: 0n, watched: { ...watched, [kind]: paths } })),
      ...['multiRead', 'reads'].map((type) => read({ type, reads: paths.map((path) => ({ type: 'getData', path })) })),
      ...['create', 'delete', 'setData', 'check'].map((type) => multi(paths.map((path) => create(path, { type })))),
      multi(
        paths.map((path) => create(path)),
        { path: inside, czxid: 1n },
      ),
      multi([create(inside)], { path: paths.includes(outside) ? outside : inside, czxid: 1n }),
    ]
    for (const position of [-1, 0, 1, 2])
      for (const call of callsWith([0, 1, 2].map((index) => (index === position ? outside : inside))))
        assert.equal(
          forbiddenPath(call as SessionCall, grant),
          position === -1 ? undefined : outside,
          inspect(call, { depth: 4 }),
        )
  })

  it('cannot call getEphemerals with a prefix that also matches paths outside the subtree', () => {
    const read = (prefix: string) =>
      forbiddenPath({ kind: 'read', id: 1, read: { type: 'getEphemerals', prefix }, consistency: 'session' }, grant)
    assert.equal(read('/tenants/a/'), undefined)
    assert.equal(read('/tenants/a/x'), undefined)
    assert.notEqual(read('/tenants/a'), undefined)
    assert.notEqual(read('/tenants/ab/'), undefined)
  })
})

describe('the root node of a client that is confined to a subtree', () => {
  const start = async (root: string) => {
    const fleet = await VirtualFleet.start({ members: 1 })
    const own: Grant = { ...grant, root }
    await fleet.offer(own)
    const { client } = fleet.connect<unknown>({ grant: own, root, valueEncoding: 'json' })
    return { fleet, client, outcomeOf: (call: Promise<unknown>) => fleet.until(codeOf(call)) }
  }

  it("is created before the client's first call runs, whatever the type of call", async () => {
    const first = {
      create: (client) => client.create('/settings', {}),
      transaction: (client) => client.transaction().create('/settings', {}).create('/settings/colour', 'red').commit(),
      'sequential create': (client) => client.create('/', 1, { mode: 'persistent-sequential' }),
      getChildren: (client) => client.getChildren('/'),
      setData: (client) => client.setData('/', 'mine'),
    } satisfies Record<string, (client: Client<unknown>) => Promise<unknown>>
    for (const [name, call] of Object.entries(first)) {
      const { fleet, client, outcomeOf } = await start(`/tenants/${name.replace(' ', '-')}`)
      assert.equal(await outcomeOf(call(client)), 'done', name)
      assert.equal(await outcomeOf(client.create('/no/parent')), 'COORD_NO_NODE')
      await fleet[Symbol.asyncDispose]()
    }
  })

  it("lets the client set quotas only on descendant nodes, and those quotas cannot override an ancestor's quota", async () => {
    const { fleet, client, outcomeOf } = await start('/tenants/ann')
    await using _ = fleet
    await fleet.until(client.create('/files', {}))
    assert.equal(await outcomeOf(client.setQuota('/files', { hardCount: 2 })), 'done')
    assert.equal(await outcomeOf(client.create('/files/one')), 'done')
    assert.equal(await outcomeOf(client.create('/files/two')), 'COORD_QUOTA_EXCEEDED')
    assert.deepEqual((await fleet.until(client.getQuota('/files')))?.used.count, 2)
    assert.equal(await outcomeOf(client.setQuota('/', { hardCount: 2 })), 'COORD_NO_AUTH')
    await fleet.until(client.setQuota('/files', { hardCount: 1000 }))
    const { coord } = fleet.machines[0] as { coord: Coord<unknown> }
    // The application's quota also applies if the client set its own quota first.
    await fleet.until(coord.setQuota('/tenants', { hardCount: 6 }))
    assert.deepEqual((await fleet.until(coord.getQuota('/tenants')))?.used.count, 4)
    await fleet.until(client.setQuota('/files/one', { hardCount: 1000 }))
    assert.equal(await outcomeOf(client.create('/files/one/a')), 'done')
    assert.equal(await outcomeOf(client.create('/files/one/b')), 'done')
    assert.equal(await outcomeOf(client.create('/files/one/c')), 'COORD_QUOTA_EXCEEDED')
    const keys = client.rateLimit('login', { limit: 1, perMs: 60_000 })
    const uses = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((key) => outcomeOf(keys.tryTake(key)))
    assert.deepEqual(
      (await Promise.all(uses)).filter((code) => code !== 'done'),
      ['COORD_QUOTA_EXCEEDED'],
    )
    assert.equal(await outcomeOf(client.deleteQuota('/files')), 'done')
    assert.equal(await outcomeOf(client.create('/files/two')), 'COORD_QUOTA_EXCEEDED')
  })
})

describe('a client that creates a zookeeper_limits node under /zookeeper/quota', () => {
  test('cannot bypass an ancestor’s quota by leaving the limits node empty', async (ensemble, coord) => {
    await coord.create('/tenants/a/x', 'own', { parents: true })
    await coord.setQuota('/tenants', { hardCount: 4 })
    const { data: _, ...limits } = create('/zookeeper/quota/tenants/a/x/zookeeper_limits', { parents: true })
    const nodes = ['1', '2'].map((name) => create(`/tenants/a/x/${name}`))
    assert.deepEqual(await outcomes(ensemble, [limits, ...nodes]), ['create', 'create', 'COORD_QUOTA_EXCEEDED'])
  })
})

describe('a client whose permissions change', () => {
  it('gets the updated permissions on its next connection', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const given = { ...fullGrant }
    await fleet.offer(given)
    const remote = fleet.connect({ grant: { ...given } })
    await fleet.until(remote.client.create('/a'))
    Object.assign(given, { access: 'read' })
    fleet.cut(remote)
    await assert.rejects(fleet.until(remote.client.create('/b')), { code: 'COORD_NO_AUTH' })
  })
})

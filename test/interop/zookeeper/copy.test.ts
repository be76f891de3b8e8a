/** Tests `embedded-coord import` and `export` against a real Apache ZooKeeper server. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CopyCounts } from '../../../adapters/cli/copy-tree.ts'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Client, type Coord, digestId, joinEnsemble } from '../../../lib/index.ts'
import type { Said } from '../../integration/adapters/run-cli.ts'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { longSessionMs, startZooKeeper, type ZooKeeperServer } from './server.ts'

const secret = 'a secret that is only for this test'
const none = { created: 0, changed: 0, unchanged: 0, ephemeral: 0, deleted: 0, numbered: 0, quotas: 0 }

type Compared = CopyCounts & { readonly differences: readonly string[] }

describe('import and export with Apache ZooKeeper', () => {
  let server: ZooKeeperServer
  let coord: Coord<string>
  let zooKeeper: Client<string>
  let address: string

  before(async () => {
    server = await startZooKeeper({ reapIntervalMs: 200, sessionTimeoutMaxMs: longSessionMs })
    zooKeeper = await connectZooKeeper(`127.0.0.1:${server.port}`, {
      valueEncoding: 'utf8',
      sessionTimeoutMs: longSessionMs,
      requestTimeoutMs: 60_000,
    })
    coord = await joinEnsemble({ name: 'one', listen: { port: 0 }, storage: 'memory', secret, valueEncoding: 'utf8' })
    address = `zk://127.0.0.1:${server.port}`
  })

  after(async () => {
    await zooKeeper.close()
    await coord.close()
    await server.stop()
  })

  const command = (...words: readonly string[]): Promise<Said> =>
    runCli(words, { COORD_PEERS: coord.member.address, COORD_SECRET: secret }, false)

  const copied = async (...words: readonly string[]): Promise<Compared> => {
    const { code, out, error } = await command(...words, '--json')
    assert.equal(code, 0, error)
    return JSON.parse(out) as Compared
  }
  const add = (to: Client<string>, path: string): Promise<string> =>
    to.create(`${path}/entry-`, undefined, { mode: 'persistent-sequential' })

  it('preserves sequence counters in both directions', async () => {
    await zooKeeper.create('/log')
    const entries: string[] = []
    for (let index = 0; index < 20; index += 1) entries.push(await add(zooKeeper, '/log'))
    for (const path of entries.slice(0, 17)) await zooKeeper.delete(path)
    await copied('import', `${address}/log`)
    assert.equal(await add(coord, '/log'), '/log/entry-0000000020')
    for (const path of entries.slice(17)) await coord.delete(path)
    await copied('export', `${address}/back`, '/log')
    assert.equal(await add(zooKeeper, '/back'), '/back/entry-0000000021')
    await copied('export', `${address}/log`, '/log')
    assert.equal(await add(zooKeeper, '/log'), '/log/entry-0000000021')
  })

  it('imports a tree with its ACLs, re-imports it incrementally, and exports it', async () => {
    const login = ['--auth', 'bob:other', '--auth', 'ann:secret']
    for (const client of [zooKeeper, coord]) await client.addAuth('digest', 'ann:secret')
    const anns = [{ scheme: 'auth', id: '', permissions: 'cdrwa' }]
    await zooKeeper.create('/shop/config', 'old', { parents: true })
    await zooKeeper.create('/shop/private', 'hers', { acl: anns })
    await zooKeeper.create('/shop/alive', '', { mode: 'ephemeral' })
    for (let index = 0; index < 200; index += 1) await zooKeeper.create(`/shop/config/${index}`, `${index}`)
    const first = await copied('import', `${address}/shop`, ...login)
    assert.deepEqual(first, { ...none, created: 203, ephemeral: 1, numbered: 1 })
    const { acl } = await zooKeeper.getAcl('/shop/private')
    assert.deepEqual((await coord.getAcl('/shop/private')).acl, acl)
    assert.equal((await coord.getData('/shop/config/199')).data, '199')

    await zooKeeper.setData('/shop/config', 'new')
    await zooKeeper.delete('/shop/config/7')
    const second = await copied('import', `${address}/shop`, '--delete', ...login)
    assert.deepEqual(second, { ...none, changed: 1, unchanged: 201, ephemeral: 1, deleted: 1 })
    assert.equal((await coord.getData('/shop/config')).data, 'new')

    const back = await copied('export', `${address}/copy`, '/shop', ...login)
    assert.equal(back.created, 202)
    assert.deepEqual((await zooKeeper.getAcl('/copy/private')).acl, acl)
  })

  it('fails without copying any nodes if the source hides ACL password hashes or the target rejects an ACL', async () => {
    const acl = [{ scheme: 'digest', id: digestId('eve', 'hers'), permissions: 'cdrwa' }]
    const readable = [...acl, { scheme: 'world', id: 'anyone', permissions: 'r' }]
    await zooKeeper.create('/guarded/deep', undefined, { parents: true })
    await zooKeeper.create('/guarded/deep/masked', undefined, { acl: readable })
    await zooKeeper.create('/guarded/closed', undefined, { acl })
    const refused = await command('import', `${address}/guarded`)
    assert.equal(refused.code, 5)
    assert.match(refused.error, /\/guarded\/deep\/masked has ACLs whose password hashes/)
    assert.match(refused.error, /\/guarded\/closed cannot be read/)
    assert.equal(await coord.exists('/guarded'), undefined)
    await copied('import', `${address}/guarded`, '--auth', 'super:test')
    await coord.addAuth('digest', 'eve:hers')
    assert.deepEqual((await coord.getAcl('/guarded/deep/masked')).acl, readable)

    const ours = [{ scheme: 'scrypt', id: 'eve:hash', permissions: 'r' }]
    await coord.create('/unknown/there', undefined, { acl: ours, parents: true })
    const unknown = await command('export', `${address}/unknown`)
    assert.match(unknown.error, /\/unknown.* has ACLs that the target rejects/)
    assert.equal(await zooKeeper.exists('/unknown'), undefined)
  })

  it('preserves versions and quotas in both directions, and container and TTL modes on export', async () => {
    await zooKeeper.create('/kept/value', '', { parents: true })
    for (const text of ['1', '2', '3']) await zooKeeper.setData('/kept/value', text)
    await zooKeeper.setQuota('/kept', { hardCount: 6, bytes: 1000 })
    const notes = await command('import', `${address}/kept`)
    assert.match(notes.error, /containers or have a TTL, so they are copied as persistent/)
    assert.deepEqual(
      [(await coord.getData('/kept/value')).data, (await coord.exists('/kept/value'))?.version],
      ['3', 3],
    )
    const { used, ...limits } = (await coord.getQuota('/kept')) ?? {}
    assert.deepEqual([limits, used?.count], [{ hardCount: 6, bytes: 1000 }, 2])

    await coord.create('/kept/container', undefined, { mode: 'container' })
    await coord.create('/kept/container/child')
    await coord.create('/kept/brief', undefined, { mode: 'persistent-ttl', ttlMs: 10_000 })
    // A TTL node with a child does not expire, however long the export takes.
    await coord.create('/kept/brief/child')
    await coord.setData('/kept/value', '4')
    assert.deepEqual(await copied('export', `${address}/moved`, '/kept'), { ...none, created: 6, quotas: 1 })
    assert.equal((await zooKeeper.exists('/moved/value'))?.version, 4)
    assert.equal((await zooKeeper.getQuota('/moved'))?.hardCount, 6)
    for (const parent of ['container', 'brief']) await zooKeeper.delete(`/moved/${parent}/child`)
    while ((await zooKeeper.getChildren('/moved')).children.length > 1) await sleep(50)
    assert.deepEqual((await zooKeeper.getChildren('/moved')).children, ['value'])
  })

  it('reports differences between source and target with --dry-run and --verify', async () => {
    await zooKeeper.create('/same/log', 'a', { parents: true })
    await zooKeeper.delete(await add(zooKeeper, '/same/log'))
    const planned = await copied('import', `${address}/same`, '--dry-run')
    assert.deepEqual(planned, { ...none, created: 2, numbered: 1, differences: ['/same', '/same/log', '/same/log'] })
    assert.equal(await coord.exists('/same'), undefined)
    assert.equal((await command('import', `${address}/same`, '--dry-run', '--verify')).code, 1)
    const verified = await copied('import', `${address}/same`, '--verify')
    assert.deepEqual(verified, { ...none, created: 2, numbered: 1, differences: [] })
    await coord.setData('/same/log', 'b')
    await coord.create('/same/other')
    const differing = await command('import', `${address}/same`, '--dry-run', '--verify', '--delete')
    assert.equal(differing.code, 1)
    assert.match(differing.out, /different: \/same\/other, \/same\/log$|different: \/same\/log, \/same\/other$/m)
    assert.equal((await coord.getData('/same/log')).data, 'b')
  })
})

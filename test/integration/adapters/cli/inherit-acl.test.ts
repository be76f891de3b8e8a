/** How the commands treat inherited ACLs. */
import assert from 'node:assert/strict'
import { type Client, type Coord, digestId, joinEnsemble, OPEN_ACL } from '../../../../lib/index.ts'
import { otherClient } from '../../../support/other-client.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { runCli } from '../run-cli.ts'

const aclOf = (...users: string[]) =>
  users.map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrwa' }))

describe('inherited ACLs in the CLI', () => {
  const folder = folderFor('each')
  let coord: Coord<unknown>
  const cli = (line: string) => runCli(line.split(' '), { COORD_PEERS: coord.member.address })
  const aclsAt = (...paths: string[]) => Promise.all(paths.map(async (path) => (await coord.getAcl(path)).acl))

  beforeEach(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    await coord.addAuth('digest', 'owner:pw')
  })

  afterEach(() => coord.close())

  it('inherit-acl protects the open nodes, and leaves the ACLs that the application has chosen', async () => {
    await coord.create('/p/chosen/below', 0, { parents: true })
    await coord.setAcl('/p/chosen', OPEN_ACL)
    await coord.create('/p/own', 0, { acl: aclOf('owner', 'ann') })
    await coord.create('/p/same', 0, { acl: aclOf('owner') })
    const item = '/p/queue/items/i-0000000000'
    await coord.queue('/p/queue').put(1)
    assert.match((await cli('inherit-acl /p')).error, /\/p is open to everyone: give it an ACL first/)
    await coord.setAcl('/p', aclOf('owner'))

    const listed = ['/p/queue', '/p/same', '/p/queue/items', item, 'dry run, nothing was written; would change 4 nodes']
    assert.equal((await cli('inherit-acl /p --dry-run')).out, `${listed.join('\n')}\n`)
    assert.equal((await cli('inherit-acl / --dry-run')).out, `${listed.join('\n')}\n`)
    assert.deepEqual(await aclsAt(item), [OPEN_ACL])
    assert.equal((await cli('inherit-acl /p --reason audit')).out, 'changed 4 nodes\n')
    assert.equal((await cli('inherit-acl /p --json')).out, '{"changed":[]}\n')
    assert.match((await cli('history')).out, /inherit-acl.*audit/)

    const rotated = aclOf('owner', 'new')
    await coord.setAcl('/p', rotated)
    assert.deepEqual(await aclsAt(item, '/p/same', '/p/own', '/p/chosen/below'), [
      rotated,
      rotated,
      aclOf('owner', 'ann'),
      OPEN_ACL,
    ])
    assert.deepEqual(JSON.parse((await cli(`get ${item} --json`)).out).acl, rotated)
  })

  /** A request of the application, for each recipe's path. */
  const requests: Readonly<Record<string, (client: Client<unknown>) => Promise<unknown>>> = {
    '/locks/a': (client) => client.withLock('/locks/a/b', () => {}),
    '/key-value/a': (client) => client.keyValue('a').add('b'),
    '/jobs/a': async (client) => {
      await using _ = await client.jobs('a').work((_, run) => run.step('pay', () => {}))
      return await (await client.jobs('a').submit(1)).result()
    },
  }

  for (const [path, request] of Object.entries(requests))
    it(`protects ${path} while it is in use, and opens it again, as the manual says`, async () => {
      const guest = await otherClient(coord, 'guest')
      await request(coord)
      const state = { isBusy: true }
      const busy = (async () => {
        while (state.isBusy) await request(coord)
      })()
      await coord.setAcl(path, aclOf('owner'))
      const { code, text } = await cli(`inherit-acl ${path}`)
      state.isBusy = false
      await busy
      assert.equal(code, 0, text)
      assert.equal((await cli(`inherit-acl ${path} --dry-run --json`)).out, '{"changed":[]}\n')
      await coord.setAcl(path, OPEN_ACL)
      await request(guest)
    })

  it('import gives the nodes of a recipe the ACL that their parent has now, unless that is open', async () => {
    await coord.create('/p', undefined, { acl: aclOf('owner', 'old') })
    const payroll = coord.namespace('/p')
    for (const name of ['a', 'b']) await payroll.keyValue(name).set('key', 1)
    await coord.exportSnapshot(folder.at('backup'))
    const restore = async (path: string): Promise<void> =>
      assert.equal((await cli(`import ${folder.at('backup')} ${path} --verify`)).code, 0)
    await coord.delete('/p/key-value/a', { recursive: true })
    await coord.setAcl('/p', aclOf('owner', 'new'))
    for (const name of ['a', 'b']) await restore(`/p/key-value/${name}`)
    const keys = ['/p/key-value/a/key', '/p/key-value/b/key']
    assert.deepEqual(await aclsAt(...keys), Array(2).fill(aclOf('owner', 'new')))
    await coord.setAcl('/p', aclOf('owner'))
    assert.deepEqual(await aclsAt(...keys), Array(2).fill(aclOf('owner')))

    await coord.delete('/p', { recursive: true })
    await coord.create('/p')
    await restore('/p/key-value/a')
    assert.deepEqual(await aclsAt('/p/key-value/a/key'), [aclOf('owner', 'old')])
  })

  it('import keeps them, and their nodes follow only a parent that explains them', async () => {
    await coord.create('/p', undefined, { acl: aclOf('owner') })
    await coord.queue('/p/queue').put(1)
    await coord.namespace('/p').keyValue('a').set('b', 1)
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/p', { recursive: true })
    await coord.create('/elsewhere')
    for (const paths of ['/p', '/p/queue /elsewhere/queue'])
      assert.equal((await cli(`import ${folder.at('backup')} ${paths} --verify`)).code, 0)
    const rotated = aclOf('owner', 'new')
    for (const path of ['/p', '/elsewhere']) await coord.setAcl(path, rotated)
    assert.deepEqual(await aclsAt('/p/queue/items', '/p/key-value/a/b', '/elsewhere/queue/items'), [
      rotated,
      rotated,
      aclOf('owner'),
    ])
  })

  it('import makes nodes follow again that a running service has recreated open', async () => {
    const payroll = coord.namespace('/p')
    const use = () => Promise.all([payroll.keyValue('a').set('b', 1), payroll.queue('/queue').put(1)])
    await coord.create('/p', undefined, { acl: aclOf('owner', 'old') })
    await use()
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/p', { recursive: true })
    await coord.create('/p')
    await use()
    assert.equal((await cli(`import ${folder.at('backup')} /p --verify`)).code, 0)
    const paths = ['/p/key-value/a', '/p/key-value/a/b', '/p/queue', '/p/queue/items/i-0000000000']
    assert.deepEqual(await aclsAt(...paths), Array(4).fill(aclOf('owner', 'old')))
    await coord.setAcl('/p', aclOf('owner'))
    assert.deepEqual(await aclsAt(...paths), Array(4).fill(aclOf('owner')))
  })

  it('import of a backup from before inherit-acl opens no node that the command has protected', async () => {
    const keys = coord.namespace('/p').keyValue('a')
    await coord.create('/p')
    for (const key of ['changed', 'deleted']) await keys.set(key, 1)
    await coord.create('/p/chosen', 1)
    await coord.create('/p/plain', 1)
    await coord.setAcl('/p', aclOf('owner'))
    await coord.exportSnapshot(folder.at('backup'))
    await coord.setAcl('/p/chosen', OPEN_ACL)
    await coord.delete('/p/plain')
    await cli('inherit-acl /p')
    await keys.set('changed', 2)
    await keys.delete('deleted')
    const { code, text } = await cli(`import ${folder.at('backup')} /p --verify`)
    assert.equal(code, 0, text)
    assert.deepEqual([await keys.get('changed'), await keys.get('deleted')], [1, 1])
    const rotated = aclOf('owner', 'new')
    await coord.setAcl('/p', rotated)
    const paths = ['/p/key-value/a', '/p/key-value/a/changed', '/p/key-value/a/deleted']
    assert.deepEqual(await aclsAt(...paths), Array(3).fill(rotated))
    assert.deepEqual(await aclsAt('/p/chosen', '/p/plain'), [OPEN_ACL, OPEN_ACL])
  })

  it('import passes on no masked password, although the inherited ACL has no administrator', async () => {
    const keys = coord.namespace('/p').keyValue('a')
    const acl = aclOf('owner').map((entry) => ({ ...entry, permissions: 'cdrw' }))
    for (const key of ['kept', 'deleted']) await keys.set(key, 1)
    await coord.exportSnapshot(folder.at('backup'))
    await coord.setAcl('/p', acl)
    await cli('inherit-acl /p')
    await keys.delete('deleted')
    const { code, text } = await cli(`import ${folder.at('backup')} /p/key-value --verify`)
    assert.equal(code, 0, text)
    assert.equal(await keys.get('deleted'), 1)
    assert.deepEqual(await aclsAt('/p/key-value/a/deleted'), [[{ ...acl[0], id: 'owner:x' }]])
  })

  it('revert makes a deleted node follow again, unless it had its own ACL or its parent has another by now', async () => {
    await coord.create('/p', undefined, { acl: aclOf('owner') })
    const [key, late, own] = ['/p/key-value/a/key', '/p/key-value/a/late', '/p/own']
    for (const name of ['key', 'late', 'other']) await coord.namespace('/p').keyValue('a').set(name, 1)
    await coord.create(own, 1, { acl: aclOf('owner') })
    for (const path of [key, late, own]) await cli(`rm ${path}`)
    for (const path of [key, own]) await cli(`revert ${path}`)
    await coord.setAcl('/p', OPEN_ACL)
    await cli(`revert ${late}`)
    assert.deepEqual(await aclsAt(key, late, own), [OPEN_ACL, aclOf('owner'), aclOf('owner')])
  })

  it('revert makes a node follow again that gave a creator more than its parent does', async () => {
    const creator = { scheme: 'digest', id: digestId('ann', 'pw'), permissions: 'c' }
    await coord.create('/p', undefined, { acl: [...aclOf('owner'), creator] })
    await coord.counter('/p/visits').add(1)
    const before = await aclsAt('/p/visits')
    assert.deepEqual(before, [[...aclOf('owner'), { ...creator, permissions: 'cdrw' }]])
    for (const command of ['rm', 'revert']) assert.equal((await cli(`${command} /p/visits`)).code, 0)
    assert.deepEqual(await aclsAt('/p/visits'), before)
    await coord.setAcl('/p', aclOf('owner'))
    assert.deepEqual(await aclsAt('/p/visits'), [aclOf('owner')])
  })

  it('revert keeps the own ACL of a node whose successor inherited', async () => {
    await coord.create('/p', undefined, { acl: aclOf('owner') })
    await coord.create('/p/visits', 1, { acl: aclOf('owner') })
    await cli('rm /p/visits')
    await coord.counter('/p/visits').add(5)
    await cli('rm /p/visits')
    const { changes } = JSON.parse((await cli('history /p/visits --json')).out)
    const { code, text } = await cli(`revert /p/visits ${changes.at(-1).number}`)
    assert.equal(code, 0, text)
    await coord.setAcl('/p', aclOf('owner', 'new'))
    assert.deepEqual(await aclsAt('/p/visits'), [aclOf('owner')])
  })
})

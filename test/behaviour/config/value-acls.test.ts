/** Revisions, rollouts, rollbacks and reverts are as protected, and as public, as the values that they copy. */

import assert from 'node:assert/strict'
import { sourceEntriesMax, sourceEntry } from '../../../lib/core/tree/copied-acl.ts'
import { type Coord, CREATOR_ALL_ACL, digestId, joinEnsemble, OPEN_ACL, READ_ACL } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { forbiddenPath, fullGrant } from '../../../lib/remote/server/grant.ts'
import { otherClient } from '../../support/other-client.ts'
import { codeOf } from '../../support/outcomes.ts'

const entry = (user: string, permissions: string, password = 'pw') => ({
  scheme: 'digest',
  id: digestId(user, password),
  permissions,
})
const ownerOnly = [entry('owner', 'cdrwa')]
const team = [...ownerOnly, entry('deploy', 'rw')]
const everyone = { percent: 100 }

describe('a copy of a configuration value', () => {
  let coord: Coord<unknown>
  let operator: Operator

  beforeEach(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 60_000 })
    operator = new Operator(coord)
    await coord.addAuth('digest', 'owner:pw')
    await coord.create('/c')
  })

  afterEach(async () => {
    await operator.close()
    await coord.close()
  })

  const sessionOf = (user: string) => otherClient(coord, user)
  const aclAt = async (path: string) => (await coord.getAcl(path)).acl

  /** The nodes with values that a user can read. rollout-keys.test.ts checks the data of `.history`. */
  async function readableBy(user: string): Promise<string[]> {
    const session = await sessionOf(user)
    const [paths, readable] = [['/c', '/zookeeper/journal'], [] as string[]]
    for (const path of paths) {
      if ((await coord.exists(path)) === undefined) continue
      for (const name of (await coord.getChildren(path)).children) paths.push(`${path}/${name}`)
      if ((await session.exists(path).catch(() => undefined))?.dataLength) readable.push(path)
    }
    return readable.filter((path) => path !== '/c/.history')
  }

  for (const publisher of ['owner', 'deploy']) {
    it(`has the key's ACL when ${publisher} publishes or rolls out`, async () => {
      const acl = [...team, entry('reader', 'r')]
      await coord.create('/c/key', 1, { acl })
      const tree = await (await sessionOf(publisher)).treeCache('/c')
      await tree.publish({ key: 2 })
      await tree.rollOut({ key: 0 }, everyone)
      await tree.rollOut({ key: 3 }, { percent: 0 })
      await tree.widenRollOut(everyone)
      assert.deepEqual(await readableBy('guest'), [])
      assert.deepEqual([await aclAt('/c/.rollout'), await aclAt('/c/.history/r-0000000000')], [acl, acl])
      assert.equal((await (await sessionOf('reader')).treeCache('/c', { member: 'm' })).get('key'), 3)
      await tree.cancelRollOut()
      await tree.rollOut({ other: 0 }, everyone)
      assert.deepEqual(await readableBy('guest'), ['/c/.rollout'])
    })

    for (const undo of ['rollback', "operator's rollback", 'revert'])
      it(`gets each key's own ACL from the ${undo}, after ${publisher} has removed them together`, async () => {
        const acls = Object.entries({
          a: [...team, entry('ann', 'r')],
          b: [...team, entry('bob', 'r')],
          open: OPEN_ACL,
          shown: [...READ_ACL, ...team],
        })
        for (const [key, acl] of acls) await coord.create(`/c/${key}`, key, { acl })
        const tree = await (await sessionOf(publisher)).treeCache('/c')
        await tree.publish(Object.fromEntries(acls.map(([key]) => [key, undefined])))
        assert.deepEqual(await readableBy('ann'), [])
        const record = JSON.stringify((await coord.getData('/c/.history/r-0000000000')).data)
        assert.ok(!decodeURIComponent(record).includes(digestId('ann', 'pw')))
        if (undo === 'rollback') await tree.rollback(0)
        else if (undo === 'revert') for (const [key] of acls) await operator.revert(`/c/${key}`)
        else await operator.workAction('/c', 'rollBack', { id: '0' })
        for (const [key, acl] of acls) assert.deepEqual(await aclAt(`/c/${key}`), acl)
      })
  }

  it("keeps a recipe's ACL through an operator's rollback, beside a public key", async () => {
    const [secrets, flags] = [await coord.treeCache('/c', { acl: CREATOR_ALL_ACL }), await coord.treeCache('/c')]
    await secrets.publish({ password: 1, key: 1 })
    const good = await flags.publish({ flag: 1 })
    await secrets.publish({ password: 2, key: undefined })
    await flags.publish({ flag: undefined })
    await operator.workAction('/c', 'rollBack', { id: `${good}` })
    assert.deepEqual(await readableBy('guest'), ['/c/flag'])
  })

  it("is no more open than the recipe's ACL either", async () => {
    await coord.create('/c/key', 1, { acl: [...READ_ACL, ...team] })
    await (await coord.treeCache('/c', { acl: CREATOR_ALL_ACL })).rollOut({ key: 2, secret: 2 }, everyone)
    assert.deepEqual(await readableBy('deploy'), ['/c/key'])
  })

  it('stays protected when an operator reverts the deletion of a plain node', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    await operator.delete('/c/key')
    await operator.revert('/c/key')
    assert.deepEqual([await aclAt('/c/key'), await readableBy('guest')], [ownerOnly, []])
  })

  for (const undo of ['rollback', 'revert'])
    for (const successor of ['stays', 'is removed'])
      it(`stays protected in a ${undo}, if an open key has taken its name and ${successor}`, async () => {
        await coord.create('/c/key', 'secret', { acl: ownerOnly })
        const tree = await coord.treeCache('/c')
        await tree.publish({ key: undefined })
        await coord.create('/c/key', 'public')
        if (successor === 'is removed') await tree.publish({ key: undefined })
        await (undo === 'revert' ? operator.revert('/c/key', { number: 1 }) : tree.rollback(0))
        assert.deepEqual([(await coord.getData('/c/key')).data, await aclAt('/c/key')], ['secret', ownerOnly])
      })

  it('leaves a public key with the owner that has recreated it', async () => {
    await coord.create('/c/key', 1, { acl: [...READ_ACL, ...ownerOnly] })
    await (await coord.treeCache('/c')).publish({ key: undefined })
    const [newOwner, acl] = [await sessionOf('newOwner'), [...READ_ACL, entry('newOwner', 'cdrwa')]]
    await newOwner.create('/c/key', 2, { acl })
    await (await newOwner.treeCache('/c')).rollback(0)
    assert.deepEqual([(await newOwner.getData('/c/key')).data, (await newOwner.getAcl('/c/key')).acl], [1, acl])
  })

  for (const successor of ['key', 'key/host'])
    it(`restores a public, read-only key in the open node that publishing ${successor} has created`, async () => {
      await coord.create('/c/key', 1, { acl: READ_ACL })
      const tree = await coord.treeCache('/c')
      await tree.publish({ key: undefined })
      await tree.publish({ [successor]: 2 })
      await tree.rollback(0)
      assert.deepEqual([tree.entries(), await aclAt('/c/key')], [[['key', 1]], OPEN_ACL])
    })

  it("undoes the split of a secret into subkeys, unless a subkey stays below another owner's node", async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    const tree = await coord.treeCache('/c')
    await tree.publish({ key: undefined })
    await tree.publish({ 'key/host': 2 })
    await coord.create('/c/key/stays')
    await coord.setAcl('/c/key', [...ownerOnly, entry('newOwner', 'cdrwa')])
    assert.equal(await codeOf(tree.rollback(0)), 'COORD_INVALID_ACL')
    await coord.delete('/c/key/stays')
    await tree.rollback(0)
    assert.deepEqual([tree.entries(), await aclAt('/c/key')], [[['key', 1]], ownerOnly])
  })

  it('restricts an open node that keeps children before it restores a secret there', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    const tree = await coord.treeCache('/c')
    await tree.publish({ key: undefined })
    await tree.publish({ 'key/a/b': 2 })
    await tree.rollback(0)
    assert.deepEqual([tree.entries(), await aclAt('/c/key')], [[['key', 1]], ownerOnly])
  })

  for (const permissions of ['cdrwa', 'drwa'])
    for (const isRecreated of [false, true])
      it(`restores a ${isRecreated ? 'recreated' : 'removed'} secret with ${permissions}, and its secret subkey`, async () => {
        for (const path of ['/c/db', '/c/db/pw']) await coord.create(path, 1, { acl: ownerOnly })
        await coord.setAcl('/c/db', [entry('owner', permissions)])
        const tree = await coord.treeCache('/c')
        for (const key of ['db/pw', 'db']) await tree.publish({ [key]: undefined })
        if (isRecreated) await tree.publish({ db: 2, 'db/pw': 2 })
        await tree.rollback(0)
        assert.deepEqual([tree.get('db'), tree.get('db/pw')], [1, 1])
        assert.deepEqual([await aclAt('/c/db'), await aclAt('/c/db/pw')], [ownerOnly, ownerOnly])
      })

  it('leaves a node open if its former ACL would make the rollback fail', async () => {
    await coord.create('/c/key', 1, { acl: [entry('owner', 'rwa')] })
    const tree = await coord.treeCache('/c')
    await tree.publish({ key: undefined })
    await tree.publish({ 'key/a/b': 2, 'key/host': 2 })
    assert.deepEqual([await codeOf(tree.rollback(0)), await aclAt('/c/key')], ['COORD_INVALID_ACL', OPEN_ACL])
  })

  it('protects a secret that was deleted before its rollout completes, but not a public key', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    await coord.create('/c/flag', 0, { acl: [...READ_ACL, ...ownerOnly] })
    const tree = await coord.treeCache('/c')
    await tree.rollOut({ flag: 1, key: 2 }, everyone)
    for (const path of ['/c/flag', '/c/key']) await coord.delete(path)
    await tree.completeRollOut()
    assert.deepEqual([tree.get('key'), await readableBy('guest')], [2, ['/c/flag']])
  })

  it('replaces an open rollout with a protected one without delete permission', async () => {
    await coord.create('/c/key', 1)
    await coord.setAcl('/c', [entry('owner', 'crw')])
    const tree = await coord.treeCache('/c')
    await tree.rollOut({ key: 1 }, everyone)
    await coord.setAcl('/c/key', ownerOnly)
    await tree.rollOut({ key: 2 }, everyone)
    assert.deepEqual([tree.entries(), await readableBy('guest')], [[['key', 2]], []])
  })

  it('restores a secret and its subkey, if an open key has taken its name', async () => {
    for (const path of ['/c/key', '/c/key/host']) await coord.create(path, 1, { acl: ownerOnly })
    const tree = await coord.treeCache('/c')
    for (const values of [{ 'key/host': undefined }, { key: undefined }, { key: 2 }]) await tree.publish(values)
    await tree.rollback(0)
    assert.deepEqual([tree.get('key'), tree.get('key/host'), await aclAt('/c/key')], [1, 1, ownerOnly])
  })

  for (const acl of [OPEN_ACL, [...READ_ACL, ...ownerOnly]])
    it(`restores the ${acl === OPEN_ACL ? 'open' : 'readable'} parent of a secret with its own ACL`, async () => {
      await coord.create('/c/db', undefined, { acl })
      await coord.create('/c/db/key', 1, { acl: ownerOnly })
      const tree = await coord.treeCache('/c')
      for (const key of ['db/key', 'db']) await tree.publish({ [key]: undefined })
      await tree.rollback(0)
      assert.deepEqual([await aclAt('/c/db'), await aclAt('/c/db/key')], [acl, ownerOnly])
    })

  it('does not stop a tree cache above its configuration', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    await (await coord.cache('/c/key')).set(2)
    await coord.setAcl('/c/key', READ_ACL)
    assert.deepEqual((await (await sessionOf('guest')).treeCache('/c')).entries(), [['key', 2]])
  })

  const reader = (id: string) => ({ scheme: 'ip', id, permissions: 'r' })
  const [former, next] = [reader('192.0.2.1'), reader('192.0.2.2')]

  for (const [publisher, permissions] of [
    ['deploy', 'cdrwa'],
    ['owner', 'rwcda'],
  ] as const)
    for (const isChanged of [false, true])
      it(`is restored with its revision's ${isChanged ? 'new' : 'unchanged'} ACL if ${publisher} has published with one ACL`, async () => {
        const acl = [entry('owner', permissions), entry('deploy', 'cdrw'), former]
        const tree = await (await sessionOf(publisher)).treeCache('/c', { acl })
        await tree.publish({ a: 1, b: 1 })
        const expected = (await aclAt('/c/a')).with(2, isChanged ? next : former)
        await tree.publish({ a: undefined, b: undefined })
        if (isChanged) await coord.setAcl('/c/.history/r-0000000001', expected)
        await tree.rollback(1)
        assert.deepEqual([await aclAt('/c/a'), await aclAt('/c/b')], [expected, expected])
      })

  for (const [title, other, acl] of [
    ['another secret', ownerOnly, undefined],
    ['a public key', OPEN_ACL, undefined],
    ['a narrower acl option', [...ownerOnly, former], ownerOnly],
  ] as const)
    it(`keeps its own readers beside ${title}, although the revision's ACL has changed`, async () => {
      await coord.create('/c/a', 1, { acl: [...ownerOnly, former] })
      await coord.create('/c/b', 1, { acl: other })
      const tree = await coord.treeCache('/c', { acl })
      await tree.publish({ a: undefined, b: undefined })
      await coord.setAcl('/c/.history/r-0000000000', [...ownerOnly, next])
      await tree.rollback(0)
      assert.deepEqual([await aclAt('/c/a'), await aclAt('/c/b')], [[...ownerOnly, former], other])
    })

  it('keeps both passwords of a user whose password is being rotated, although the publisher sees only masks', async () => {
    const rotated = [...ownerOnly, entry('deploy', 'cdrw'), entry('app', 'r', 'new')]
    const rotating = [...rotated, entry('app', 'r', 'old')]
    await coord.create('/c/a', 1, { acl: rotating })
    await coord.create('/c/b', 1, { acl: rotated })
    const tree = await (await sessionOf('deploy')).treeCache('/c')
    await tree.publish({ a: undefined, b: undefined })
    await tree.rollback(0)
    assert.deepEqual(new Set(await aclAt('/c/a')), new Set(rotating))
  })

  it('keeps the ACL that the application has set since', async () => {
    await coord.create('/c/opened', 1, { acl: ownerOnly })
    await coord.create('/c/closed', 1)
    const tree = await coord.treeCache('/c')
    await tree.publish({ opened: 2, closed: 2 })
    await Promise.all([coord.setAcl('/c/opened', OPEN_ACL), coord.setAcl('/c/closed', ownerOnly)])
    await tree.publish({ closed: undefined })
    await tree.rollback(0)
    assert.deepEqual([await aclAt('/c/opened'), await aclAt('/c/closed')], [OPEN_ACL, ownerOnly])
  })

  it('keeps nobody from publishing, rolling back and purging a public key', async () => {
    const flag = await (await sessionOf('guest')).cache('/c')
    await coord.create('/c/key', 1, { acl: ownerOnly })
    const tree = await coord.treeCache('/c')
    await tree.publish({ key: 2 })
    await tree.rollOut({ key: 3 }, everyone)
    await flag.set(1)
    assert.deepEqual(
      (await flag.revisions()).map(({ number }) => number),
      [1, 2],
    )
    assert.equal(await codeOf(flag.rollback(0)), 'COORD_NO_AUTH')
    await flag.rollback(1)
    for (let value = 0; value < 20; value += 1) await flag.set(value)
    assert.equal((await coord.exists('/c/.history'))?.numChildren, 20)
    assert.equal((await (await sessionOf('guest')).cache('/c')).value, 19)
  })

  it('rejects a rollout of keys that have no common reader', async () => {
    await coord.addAuth('digest', 'ann:pw')
    await coord.create('/c/a', 1, { acl: ownerOnly })
    await coord.create('/c/b', 1, { acl: [entry('ann', 'cdrwa')] })
    const rollingOut = (await coord.treeCache('/c')).rollOut({ a: 2, b: 2 }, everyone)
    await assert.rejects(rollingOut, { code: 'COORD_INVALID_ACL', message: /roll them out separately/ })
  })

  for (const shared of [[], [entry('ops', 'cdrwa')]])
    it(`hides a revision from the reader of only one key, beside ${shared.length} common readers`, async () => {
      await coord.addAuth('digest', 'ann:pw')
      await coord.create('/c/a', 1, { acl: [...ownerOnly, ...shared] })
      await coord.create('/c/b', 1, { acl: [entry('ann', 'cdrwa'), ...shared] })
      const tree = await coord.treeCache('/c')
      await tree.publish({ a: 2, b: 2 })
      assert.deepEqual(await readableBy('ann'), ['/c/b'])
      await tree.rollback(0)
      assert.deepEqual([tree.get('a'), tree.get('b')], [1, 1])
      assert.deepEqual(await readableBy('ann'), ['/c/b'])
    })

  it('admits the smaller of two nested networks', async () => {
    const aclOf = (id: string) => [...ownerOnly, { scheme: 'ip', id, permissions: 'r' }]
    await coord.create('/c/a', 1, { acl: aclOf('10.0.0.0/8') })
    await coord.create('/c/b', 1, { acl: aclOf('10.0.0.0/16') })
    await (await coord.treeCache('/c')).rollOut({ a: 2, b: 2 }, everyone)
    assert.deepEqual(await aclAt('/c/.rollout'), aclOf('10.0.0.0/16'))
  })

  it('does not stop a reader that was admitted during a rollout', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    await (await coord.treeCache('/c')).rollOut({ key: 2 }, { percent: 0 })
    await coord.setAcl('/c/key', team)
    assert.equal((await (await sessionOf('deploy')).treeCache('/c')).get('key'), 1)
  })

  it('does not stop a reader that may not read it', async () => {
    await coord.create('/c/key', 1, { acl: ownerOnly })
    await (await coord.treeCache('/c')).rollOut({ key: 2 }, { percent: 0 })
    await coord.setAcl('/c/.rollout', ownerOnly)
    await coord.setAcl('/c/key', team)
    assert.equal((await (await sessionOf('deploy')).treeCache('/c')).get('key'), 1)
  })

  for (const ending of ['rollOut', 'rollback'])
    it(`is ended by the ${ending} of a publisher that may not read it`, async () => {
      await coord.create('/c/key', 1, { acl: ownerOnly })
      await (await coord.treeCache('/c')).rollOut({ key: 2 }, everyone)
      await coord.setAcl('/c/.rollout', ownerOnly)
      await coord.setAcl('/c/key', team)
      const tree = await (await sessionOf('deploy')).treeCache('/c')
      await (ending === 'rollOut' ? tree.rollOut({ key: 3 }, everyone) : tree.rollback(0))
      assert.equal((await coord.treeCache('/c')).get('key'), ending === 'rollOut' ? 3 : 1)
      assert.deepEqual(await readableBy('guest'), ending === 'rollOut' ? [] : ['/c/.history/r-0000000000'])
    })

  for (const remedy of ['setAcl', 'an operator'])
    it(`can be closed to a key's next owner, who can roll back with ${remedy}`, async () => {
      await coord.create('/c/key', 1, { acl: ownerOnly })
      const former = await coord.treeCache('/c')
      await former.publish({ key: 2 })
      await former.close()
      await coord.setAcl('/c/.history/r-0000000000', ownerOnly)
      const acl = [entry('newOwner', 'cdrwa')]
      await coord.setAcl('/c/key', acl)
      const newOwner = await sessionOf('newOwner')
      const tree = await newOwner.treeCache('/c')
      await assert.rejects(tree.rollback(0), { code: 'COORD_NO_AUTH', message: /change that ACL too, or .* operator/ })
      if (remedy === 'setAcl') await coord.setAcl('/c/.history/r-0000000000', acl)
      await (remedy === 'setAcl' ? tree.rollback(0) : operator.workAction('/c', 'rollBack', { id: '0' }))
      assert.deepEqual([(await newOwner.getData('/c/key')).data, (await newOwner.getAcl('/c/key')).acl], [1, acl])
    })

  it('can be replaced and widened if it rolls out the removal of a read-only key', async () => {
    await coord.create('/c/key', 1, { acl: READ_ACL })
    const tree = await coord.treeCache('/c')
    await tree.rollOut({ key: undefined }, { percent: 0 })
    await tree.rollOut({ key: undefined }, { members: ['other'] })
    await tree.widenRollOut(everyone)
    assert.deepEqual([(await coord.treeCache('/c')).has('key'), await aclAt('/c/.rollout')], [false, READ_ACL])
  })

  for (const [publisher, access] of [
    ['owner', { scheme: 'world', id: 'anyone', permissions: 'rw' }],
    ['deploy', entry('deploy', 'rw')],
  ] as const)
    it(`does not admit another password of the owner's name when ${publisher} publishes`, async () => {
      const namesake = await sessionOf('guest')
      await namesake.addAuth('digest', 'owner:other')
      await coord.create('/c/a', 1, { acl: team })
      await namesake.create('/c/b', 1, { acl: [entry('owner', 'cdrwa', 'other'), access] })
      const tree = await (await sessionOf(publisher)).treeCache('/c')
      await tree.publish({ a: 2, b: 2 })
      await tree.rollOut({ a: 3, b: 3 }, everyone)
      for (const copy of ['/c/.history/r-0000000000', '/c/.rollout'])
        assert.equal(await codeOf(namesake.getAcl(copy)), 'COORD_NO_AUTH')
      await tree.rollback(0)
    })

  for (const [remover, restorer] of [
    ['owner', 'owner'],
    ['owner', 'deploy'],
    ['deploy', 'owner'],
  ] as const)
    it(`keeps two passwords of a name apart when ${remover} removes and ${restorer} restores their keys`, async () => {
      const aclOf = (password: string) => [...team, entry('app', 'r', password)]
      await coord.create('/c/a', 1, { acl: aclOf('other') })
      await coord.create('/c/b', 1, { acl: aclOf('pw') })
      await (await (await sessionOf(remover)).treeCache('/c')).publish({ a: undefined, b: undefined })
      await (await (await sessionOf(restorer)).treeCache('/c')).rollback(0)
      assert.equal(await codeOf((await sessionOf('app')).getData('/c/a')), 'COORD_NO_AUTH')
      if (remover === 'owner')
        assert.deepEqual([await aclAt('/c/a'), await aclAt('/c/b')], [aclOf('other'), aclOf('pw')])
    })

  for (const excess of [0, 1])
    it(`is ${excess ? 'rejected above' : 'protected at'} the limit of masked entries`, async () => {
      const readers = Array.from({ length: sourceEntriesMax - team.length + excess }, (_, id) => entry(`u${id}`, 'r'))
      await coord.create('/c/key', 1, { acl: [...team, ...readers] })
      const tree = await (await sessionOf('deploy')).treeCache('/c')
      assert.equal(await codeOf(tree.publish({ key: 2 })), excess ? 'COORD_INVALID_ACL' : 'done')
      assert.deepEqual([tree.get('key'), await readableBy('guest')], [excess ? 1 : 2, []])
    })

  it("reveals no password hash, and no ACL from outside a client's root", async () => {
    await coord.create('/c/key', 1, { acl: team })
    const acl = [
      ...OPEN_ACL,
      ...CREATOR_ALL_ACL,
      { scheme: 'digest', id: 'owner:x', permissions: 'r' },
      sourceEntry('/c/key'),
    ]
    for (const user of ['deploy', 'guest']) {
      const session = await sessionOf(user)
      await session.create(`/${user}`, 1, { acl })
      assert.equal((await session.getAcl(`/${user}`)).acl.at(-1)?.id, 'owner:x')
    }
    const operation = { type: 'create', path: '/shop/a', data: undefined, mode: 'persistent', acl } as const
    assert.equal(forbiddenPath({ kind: 'write', id: 1, operation }, { ...fullGrant, root: '/shop' }), '/shop/a')
  })
})

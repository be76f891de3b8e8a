/** Whoever may read all keys of a revision or rollout may read that copy, and nobody else gains access. */

import assert from 'node:assert/strict'
import { keyList, keyListBytesMax, keysIn, listIn, withKeys } from '../../../lib/core/config/key-list.ts'
import { aclLimits } from '../../../lib/core/tree/acl.ts'
import { type Coord, digestId, joinEnsemble, OPEN_ACL, READ_ACL } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { otherClient } from '../../support/other-client.ts'
import { until } from '../../support/until.ts'

const entry = (user: string, permissions = 'cdrwa') => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions })
const [owner, newOwner] = [entry('owner'), entry('newOwner')]
const [revision, rollOut] = ['/c/.history/r-0000000000', '/c/.rollout']
const everyone = { percent: 100 }

describe('a reader of the keys of a configuration', () => {
  let coord: Coord<unknown>

  beforeEach(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 60_000 })
    await coord.addAuth('digest', 'owner:pw')
    await coord.create('/c')
    for (const key of ['a', 'b']) await coord.create(`/c/${key}`, 1, { acl: [owner] })
  })

  afterEach(() => coord.close())

  const setAcls = (acl: typeof OPEN_ACL) => Promise.all(['/c/a', '/c/b'].map((path) => coord.setAcl(path, acl)))
  const treeOf = async (user: string) => (await otherClient(coord, user)).treeCache('/c', { member: 'm' })

  async function makeCopies(options = {}): Promise<void> {
    await using tree = await coord.treeCache('/c', options)
    await tree.publish({ a: 2, b: 2 })
    await tree.rollOut({ a: 3, b: 3 }, everyone)
  }

  async function readableBy(user: string): Promise<string[]> {
    const paths = [revision, rollOut]
    const results = await (await otherClient(coord, user)).multiRead(paths.map((path) => ({ type: 'getData', path })))
    return paths.filter((_, index) => results[index]?.type === 'getData')
  }

  for (const others of [[], READ_ACL])
    it(`takes over the copies of ${others.length ? 'public' : 'secret'} keys after setAcl on only the keys`, async () => {
      await setAcls([...others, owner])
      await makeCopies()
      await setAcls([...others, newOwner])
      const tree = await treeOf('newOwner')
      assert.deepEqual([tree.get('a'), (await tree.revisions()).length], [3, 1])
      await tree.widenRollOut({ members: ['m'] })
      assert.equal((await readableBy('guest')).length, 2 * others.length)
      await tree.completeRollOut()
      await tree.rollback(0)
      assert.equal(tree.get('a'), 1)
    })

  it('cancels an earlier rollout by publishing one of its keys, and only then', async () => {
    await makeCopies()
    await setAcls([owner, newOwner])
    const tree = await treeOf('newOwner')
    await tree.publish({ other: 1 })
    assert.notEqual(await coord.exists(rollOut), undefined)
    await tree.publish({ a: 4 })
    assert.deepEqual([tree.get('a'), await coord.exists(rollOut)], [4, undefined])
  })

  it('follows a rollout with one identity per key, each of which reads nothing alone', async () => {
    await coord.setAcl('/c/a', [owner, entry('ann', 'r')])
    await coord.setAcl('/c/b', [owner, entry('bob', 'r')])
    const both = await otherClient(coord, 'ann')
    await both.addAuth('digest', 'bob:pw')
    const [canary, tree] = [await both.treeCache('/c', { member: 'm' }), await coord.treeCache('/c')]
    const events: string[] = []
    await both.addWatch(rollOut, 'persistent', ({ type }) => events.push(type))
    await tree.publish({ a: 2, b: 2 })
    await tree.rollOut({ a: 3, b: 3 }, { percent: 0 })
    await tree.widenRollOut(everyone)
    await until('the canary has the candidate', () => canary.get('a') === 3)
    assert.deepEqual([await readableBy('ann'), await readableBy('bob')], [[], []])
    await tree.cancelRollOut()
    await until('the canary has the published value', () => canary.get('a') === 2)
    assert.deepEqual(events, ['created', 'changed', 'deleted'])
  })

  it('reads no former secret of keys that have become public', async () => {
    await makeCopies()
    await setAcls(OPEN_ACL)
    assert.deepEqual(await readableBy('guest'), [rollOut])
  })

  it('needs access to a key that was protected only later', async () => {
    await coord.setAcl('/c/b', OPEN_ACL)
    await makeCopies()
    await coord.setAcl('/c/a', [newOwner])
    assert.deepEqual(await readableBy('newOwner'), [revision, rollOut])
    await coord.setAcl('/c/b', [owner])
    assert.deepEqual(await readableBy('newOwner'), [])
  })

  for (const options of [{}, { acl: [owner] }])
    it(`drops a rollout that is followed by one that it may not read, ${'acl' in options ? 'with' : 'without'} acl`, async () => {
      await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
      const [publisher, reader] = ensemble.coords as [Coord<unknown>, Coord<unknown>]
      const scenario = async () => {
        await Promise.all([publisher.addAuth('digest', 'owner:pw'), reader.addAuth('digest', 'newOwner:pw')])
        await publisher.create('/c', 1, { acl: [owner] })
        await publisher.create('/c/a', 1, { acl: [owner] })
        await (await publisher.cache('/c')).rollOut(2, everyone)
        await publisher.setAcl('/c', [owner, newOwner])
        await reader.sync()
        const canary = await reader.cache('/c')
        assert.equal(canary.value, 2)
        const tree = await publisher.treeCache('/c', options)
        await tree.cancelRollOut()
        await tree.rollOut({ a: 2 }, everyone)
        return canary
      }
      const canary = await ensemble.until(scenario())
      // A rollout with its own ACL sends no event, so the cache's periodic check finds it.
      await ensemble.advance('acl' in options ? 60_000 : 100)
      assert.deepEqual([canary.value, canary.stale], [1, false])
    })

  it('gains nothing by recreating the keys', async () => {
    await makeCopies()
    for (const path of ['/c/a', '/c/b']) {
      await coord.delete(path)
      await coord.create(path, 0, { acl: [newOwner] })
    }
    assert.deepEqual(await readableBy('newOwner'), [])
  })

  for (const way of ['the acl option', 'setAcl'])
    it(`reads no copy that ${way} protects`, async () => {
      await makeCopies(way === 'setAcl' ? {} : { acl: [owner] })
      if (way === 'setAcl') for (const path of [revision, rollOut]) await coord.setAcl(path, [owner])
      await setAcls([owner, newOwner])
      assert.deepEqual(await readableBy('newOwner'), [])
    })

  for (const excess of [0, 1])
    it(`reads ${excess ? 'no copy above' : 'the copies at'} the limit of ACL entries`, async () => {
      await makeCopies()
      const others = Array.from({ length: aclLimits.entries - 2 + excess }, (_, id) => entry(`u${id}`))
      await coord.setAcl('/c/a', [newOwner])
      await coord.setAcl('/c/b', [newOwner, ...others])
      assert.deepEqual(await readableBy('newOwner'), excess ? [] : [revision, rollOut])
    })
})

describe("a copy's list of keys", () => {
  const json = new TextEncoder().encode('{"a":null}')
  const listOf = (key: string) => [{ key, czxid: '7', wasPublic: false }]

  it('keeps any name, and leaves the JSON valid', () => {
    for (const key of ['', 'a/b', 'é,"%:1:']) {
      const data = withKeys(json, listOf(key))
      assert.deepEqual(keysIn(data), listOf(key))
      assert.deepEqual(Object.values(JSON.parse(new TextDecoder().decode(data))), [null, null])
    }
  })

  it('is left empty above its limit', () => {
    const longest = 'k'.repeat(keyListBytesMax - keyList(listOf('')).length)
    assert.deepEqual(keysIn(withKeys(json, listOf(longest))), listOf(longest))
    const data = withKeys(json, listOf(`${longest}k`))
    assert.deepEqual([listIn(data), keysIn(data)], ['', []])
  })

  it('is ignored as a whole if an item is invalid', () => {
    for (const item of ['', '7:2:a', '7:0:%'])
      assert.deepEqual(keysIn(new TextEncoder().encode(`{"a":null,".keys=7:0:a,${item}":null}`)), [])
  })
})

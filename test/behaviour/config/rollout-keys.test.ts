/** Publishing a key cancels the rollouts of that key, even if the publisher may not read them. */

import assert from 'node:assert/strict'
import { stableHash } from '../../../lib/base/stable-hash.ts'
import { type Coord, digestId, joinEnsemble, type TreeCache } from '../../../lib/index.ts'
import { Revisions } from '../../../lib/recipes/config/revisions.ts'
import { otherClient } from '../../support/other-client.ts'
import { until } from '../../support/until.ts'

const aclOf = (...users: string[]) =>
  users.map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrwa' }))
const everyone = { percent: 100 }

describe('a rollout that a publisher may not read', () => {
  let coord: Coord<unknown>
  let tree: TreeCache<unknown>
  let guest: Awaited<ReturnType<typeof otherClient>>
  let guestTree: TreeCache<unknown>

  beforeEach(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json', sessionTimeoutMs: 60_000 })
    await coord.addAuth('digest', 'owner:pw')
    await coord.create('/c')
    guest = await otherClient(coord, 'guest')
    guestTree = await guest.treeCache('/c')
    await coord.create('/c/secret', 1, { acl: aclOf('owner') })
    tree = await coord.treeCache('/c')
  })

  afterEach(() => coord.close())

  const hashes = async () => (await guest.getData('/c/.history')).data

  /** Reads the owner's cache once it has the guest's publish, which waits only for the guest's own caches. */
  async function ownersValues(...keys: string[]): Promise<unknown[]> {
    const { stat } = await coord.getData('/c/.history')
    await until("the owner's cache has the publish", () => tree.zxid >= stat.mzxid)
    return keys.map((key) => tree.get(key))
  }

  for (const key of ['', 'flag'])
    for (const isIncluded of [true, false])
      it(`is ${isIncluded ? 'cancelled if it has' : 'kept if it lacks'} the published key '${key}'`, async () => {
        await tree.rollOut({ secret: 2, ...(isIncluded && { [key]: 2 }) }, everyone)
        await guestTree.publish({ [key]: 3 })
        assert.deepEqual(await ownersValues(key, 'secret'), [3, isIncluded ? 1 : 2])
      })

  it('is cancelled by the publisher that recreates its deleted key', async () => {
    await tree.rollOut({ secret: 2 }, everyone)
    await coord.delete('/c/secret')
    await guestTree.publish({ secret: 3 })
    assert.deepEqual(await ownersValues('secret'), [3])
  })

  it('reveals only hashes of its keys, until the first publish after its end', async () => {
    await tree.rollOut({ secret: 2 }, everyone)
    assert.deepEqual(await hashes(), { rollOutKeys: [stableHash('secret')] })
    await tree.cancelRollOut()
    await tree.publish({ flag: 1 })
    assert.equal(await hashes(), undefined)
  })

  it('adds no key to a tree cache above its configuration', async () => {
    await coord.create('/c/inner')
    await coord.create('/c/inner/secret', 1, { acl: aclOf('owner') })
    const inner = await coord.treeCache('/c/inner')
    await inner.rollOut({ secret: 2 }, everyone)
    await inner.cancelRollOut()
    await tree.publish({ 'user/.history': [1] })
    assert.deepEqual(tree.keys(), ['inner/secret', 'secret', 'user/.history'])
  })

  it('adds neither its revisions nor itself to a tree cache above, which keeps own keys of the same names', async () => {
    const inner = await coord.cache('/c/inner')
    await inner.set(1)
    await inner.rollOut(2, everyone)
    await tree.publish({ 'user/.history/monday': 1, 'user/.rollout': { wave: 2 } })
    assert.deepEqual(tree.keys(), ['inner', 'secret', 'user/.history/monday', 'user/.rollout'])
  })

  it("reveals nothing if its keys have the root's ACL, and is then cancelled in doubt", async () => {
    await coord.setAcl('/c', aclOf('owner'))
    await tree.rollOut({ '': 2, secret: 2 }, everyone)
    await coord.setAcl('/c', aclOf('owner', 'guest'))
    assert.equal(await hashes(), undefined)
    await (await guest.cache('/c')).set(3)
    assert.deepEqual(await ownersValues(''), [3])
  })

  it('does not fail an unrelated publish that has begun before it, and may not delete it', async () => {
    await coord.setAcl('/c', [...aclOf('owner'), { scheme: 'world', id: 'anyone', permissions: 'crw' }])
    const context = guest.recipeContext()
    let rollOut: Promise<void> | undefined
    const getData: typeof context.session.getData = async (...args) => {
      rollOut ??= tree.rollOut({ secret: 2 }, everyone)
      await rollOut
      return context.session.getData(...args)
    }
    const override = <T extends object>(target: T, name: string, value: unknown): T =>
      new Proxy(target, {
        get(_, key) {
          const found = key === name ? value : Reflect.get(target, key)
          return typeof found === 'function' ? found.bind(target) : found
        },
      })
    const racing = override(context, 'session', override(context.session, 'getData', getData))
    await new Revisions(racing, '/c').publish(new Map([['flag', new TextEncoder().encode('3')]]))
    assert.deepEqual(await ownersValues('flag', 'secret'), [3, 2])
  })
})

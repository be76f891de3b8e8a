/** A member searches its replica for recipes without listing the application's own nodes. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { RecipeSession } from '../../../lib/api/recipe-context.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { findWork } from '../../../lib/overviews/find.ts'
import { localContext } from '../../../lib/overviews/local-context.ts'
import { toJson } from '../../../lib/recipes/common/json.ts'
import { Random } from '../../../lib/testing/random.ts'
import { firstSeed } from '../../support/seeds.ts'

async function search(session: RecipeSession): Promise<readonly string[]> {
  const found: string[] = []
  for await (const { kind, path } of findWork({ session }, '/')) found.push(`${kind} ${path}`)
  return found.sort()
}

const plant = (coord: Coord<Uint8Array>, paths: readonly string[]): Promise<unknown> =>
  Promise.all([...new Set(paths)].sort().map((path) => coord.create(path, undefined, { parents: true })))

describe('the search for recipes on a member', () => {
  it('finds the same recipes as the search of a client, in a random tree', async () => {
    await using coord = await joinEnsemble({ sessionTimeoutMs: 60_000 })
    const random = new Random(firstSeed(), 'work search')
    const item = 'items/i-0000000001'
    const layouts = [
      ['report/record'],
      [`imports/tasks/t-${'a'.repeat(32)}`],
      [`orders/${item}`],
      ['orders/taken'],
      ['orders/items/other'],
      [`zookeeper/orders/${item}`],
      ['plain/leaf'],
    ]
    const paths = Array.from({ length: 200 }, () => {
      const parent = Array.from({ length: random.between(1, 4) }, () => random.pick(['a', 'b', 'c', 'jobs'])).join('/')
      return random.pick(layouts).map((path) => `/${parent}/${path}`)
    })
    await plant(coord, paths.flat())
    await coord.namespace('/a/c').jobs('mails').pause()
    await coord.namespace('/b').services.register('api', { address: '10.0.0.1', port: 80 })
    await coord.create('/c/nightly/record', toJson({ through: 0, firings: [] }), { parents: true })
    await coord.queue('/a/b/numbers').put(new Uint8Array(1))
    await (await coord.treeCache('/c/settings')).publish({ colour: new Uint8Array(1) })
    const expected = await search(coord.recipeContext().session)
    assert.equal(new Set(expected.map((line) => line.split(' ')[0])).size, 6)
    assert.deepEqual(await search(localContext(coord.operating).session), expected)
  })

  it('lists only the root and the recipes', async () => {
    await using coord = await joinEnsemble({ sessionTimeoutMs: 60_000 })
    const records = Array.from({ length: 300 }, (_, index) => `/users/${index % 30}/${index}`)
    await plant(coord, [...records, '/users/7/orders/items/i-0000000001'])
    const { session } = localContext(coord.operating)
    const listings = mock.method(session, 'getChildren')
    assert.deepEqual(await search(session), ['queue /users/7/orders'])
    assert.deepEqual(
      listings.mock.calls.map((call) => call.arguments[0]),
      ['/', '/users/7/orders', '/users/7/orders/items'],
    )
  })
})

import assert from 'node:assert/strict'
import { weightOf } from '../../../lib/base/weight.ts'
import { pathLengthMax } from '../../../lib/core/tree/request-limits.ts'
import { defaultServedLimits } from '../../../lib/remote/server/serving.ts'
import { onCall } from '../recipes/fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

describe('keys() of a remote client', () => {
  it('lists thousands of keys per request, but no more than fit into a reply if all are long', async () => {
    await using fleet = await VirtualFleet.start({ members: 1 })
    const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
    const store = client.keyValue('store')
    const keys = Array.from({ length: 7000 }, (_, index) => `user/${index}`)
    await fleet.until(Promise.all(keys.map((key) => store.set(key, ''))))
    const limits: number[] = []
    onCall<'getChildren', [string, { limit: number }]>(client.recipeContext().session, 'getChildren', (_, { limit }) =>
      limits.push(limit),
    )
    assert.deepEqual((await fleet.until(store.keys())).sort(), keys.sort())
    assert.equal(limits.length, 2)
    const longest = Array(Math.max(...limits)).fill('x'.repeat(pathLengthMax))
    assert.ok(weightOf(longest) < defaultServedLimits.unreadBytesMax)
  })
})

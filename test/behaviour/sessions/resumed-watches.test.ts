/** A session's watch limit includes the watches resumed from a previous session. */
import assert from 'node:assert/strict'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { Ensemble } from '../semantics/fixture.ts'

describe('resumed watches', () => {
  it("WA-9: are all restored in the next session and count towards that session's watch limit", async () => {
    const session = { ...defaultLimits.session, watchesMax: 4 }
    await using ensemble = await Ensemble.start({
      size: 3,
      join: { sessionTimeoutMs: 3_000 },
      limits: { session },
    })
    const { leader, follower } = ensemble
    const heard: string[] = []
    const watch = ({ type, path }: { readonly type: string; readonly path: string }): void => {
      heard.push(`${type} ${path}`)
    }
    for (const path of ['/a', '/b']) await leader.create(path)
    await ensemble.until(follower.sync())
    // These two calls share one watch on the node.
    await follower.getData('/a', { watch })
    await follower.exists('/a', { watch })
    await follower.getChildren('/a', { watch })
    await follower.getData('/b', { watch })
    await follower.addWatch('/b', 'persistent', watch)
    await rejectsWith('COORD_THROTTLED', follower.exists('/c', { watch }))

    ensemble.isolate(follower)
    await ensemble.advance(60_000)
    assert.equal(follower.state, 'lost')
    ensemble.heal()
    await ensemble.advance(10_000)
    assert.equal(follower.state, 'connected')
    await rejectsWith('COORD_THROTTLED', follower.exists('/c', { watch }))
    await leader.setData('/a', 'new')
    await leader.create('/a/child')
    await leader.create('/b/child')
    await ensemble.until(follower.sync())
    assert.deepEqual(new Set(heard), new Set(['changed /a', 'children /a', 'children /b']))
  })
})

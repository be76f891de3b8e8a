/** The cost of a mirror as it grows. Its contents are tested through the recipes that use it. */
import assert from 'node:assert/strict'
import { Mirror } from '../../../lib/recipes/common/mirror.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { onCall } from '../recipes/fixture.ts'
import { withoutCarriedData } from './reading-views.ts'

/** More than half of a session's limit on outstanding calls. */
const keys = 33_000

describe('a local mirror of a subtree @slow', () => {
  it('rereads only the changed nodes of a large tree, and removes its watches with one call', async () => {
    using _ = withoutCarriedData()
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    await a.create('/config')
    for (let start = 0; start < keys; start += 3000) {
      const names = Array.from({ length: 3000 }, (_, index) => `/config/k${start + index}`)
      await ensemble.until(a.multi(names.map((path) => ({ type: 'create', path, data: 'x' }))))
    }
    const cache = await ensemble.until(a.treeCache('/config'))
    assert.equal(cache.size, keys)

    const calls = { reads: 0, unwatch: 0 }
    onCall(a.session, 'readNow', () => (calls.reads += 1))
    onCall(a.session, 'unwatch', () => (calls.unwatch += 1))
    await ensemble.until(
      a.multi([
        { type: 'setData', path: '/config/k7', data: 'y' },
        { type: 'create', path: '/config/k8/inner', data: 'z' },
        { type: 'delete', path: '/config/k9' },
      ]),
    )
    await ensemble.advance(10)
    assert.deepEqual([cache.get('k7'), cache.get('k8/inner'), cache.get('k9'), cache.size], ['y', 'z', undefined, keys])
    // A deleted node needs no read.
    assert.equal(calls.reads, 2)
    await cache.close()
    assert.equal(calls.unwatch, 1)
  })

  it('stays up to date while its own session writes to a node continuously', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs: 1 })
    const [a] = ensemble.coords
    await ensemble.until(a.create('/config/count', 0, { parents: true }))
    const cache = await ensemble.until(a.treeCache('/config'))
    // Keep a write in flight at all times, so that every read is queued behind a write.
    const written: Promise<unknown>[] = []
    for (let count = 1; count <= 300; count += 1) {
      written.push(a.setData('/config/count', count))
      await ensemble.advance(1)
      const known = cache.get('count') as number
      assert.ok(known >= count - 20, `${known} after ${count}`)
    }
    await ensemble.until(Promise.all(written))
  })

  it('picks up the creations, changes and deletions that it missed between two sessions', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [a, b] = ensemble.coords
    await ensemble.until(a.create('/config/one/two', 'old', { parents: true }))
    await ensemble.until(a.create('/config/three/four', 'old', { parents: true }))
    await ensemble.until(b.sync())
    const cache = await ensemble.until(b.treeCache('/config'))
    ensemble.partition([b], [a, ensemble.coords[2]])
    await ensemble.advance(15_000)
    await ensemble.until(a.delete('/config/one', { recursive: true }))
    await ensemble.until(a.create('/config/one/five', 'new', { parents: true }))
    await ensemble.until(a.setData('/config/three/four', 'new'))
    assert.deepEqual(cache.entries(), [
      ['one/two', 'old'],
      ['three/four', 'old'],
    ])
    ensemble.heal()
    await ensemble.advance(15_000)
    assert.deepEqual(cache.entries(), [
      ['one/five', 'new'],
      ['three/four', 'new'],
    ])
    await ensemble.until(a.setData('/config/one/five', 'newer'))
    await ensemble.advance(100)
    assert.equal(cache.get('one/five'), 'newer')
  })
})

describe("a loose mirror, as of a worker's inbox", () => {
  const endings = {
    changes: [{ type: 'setData', path: '/inbox/job', data: 'revoked' }],
    deletes: [{ type: 'delete', path: '/inbox/job' }],
  } as const

  for (const [verb, ending] of Object.entries(endings))
    it(`follows a transaction that ${verb} a node again in the stream's next batch`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
      const [coord] = ensemble.coords
      await ensemble.until(coord.create('/inbox/job', 'assigned', { parents: true }))
      let shown: string | undefined
      const mirror = new Mirror(coord.recipeContext(), {
        path: '/inbox',
        depth: 1,
        isLoose: true,
        onChange(changes) {
          for (const { path, after } of changes)
            if (path === '/inbox/job') shown = after && Buffer.from(after.data ?? []).toString()
        },
      })
      await ensemble.until(mirror.start())
      await ensemble.advance(100)
      const others = Array.from({ length: 2000 }, (_, index) => ({ type: 'create', path: `/inbox/${index}` }) as const)
      await ensemble.until(
        coord.multi([{ type: 'setData', path: '/inbox/job', data: 'started' }, ...others, ...ending]),
      )
      await ensemble.advance(1000)
      mirror.close()
      assert.equal(shown, verb === 'changes' ? 'revoked' : undefined)
    })
})

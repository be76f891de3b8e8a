/** Mistakes that cannot be rejected, because programs that make them work. Each is harmless. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const options = { size: 1, seed: 1, valueEncoding: 'json' } as const

describe('a tolerated mistake', () => {
  it("survives the emptying of a view's instances and of a lock set's locks", async () => {
    await using ensemble = await createTestEnsemble(options)
    const [coord] = ensemble.coords
    await coord.services.register('api', { address: '127.0.0.1', port: 1 })
    const [view, all] = [await coord.services.watch('api'), await coord.lockAll(['/a'])]
    const { instances } = view
    assert.equal(view.instances, instances)
    for (const list of [instances, all.locks]) (list as unknown[]).length = 0
    assert.deepEqual([view.instances.length, view.pickNow()?.port], [1, 1])
    await all.release()
    assert.ok(await coord.tryLock('/a'))
  })
})

import assert from 'node:assert/strict'
import { coordStore } from '../../../adapters/express-rate-limit/index.ts'
import { createTestEnsemble } from '../../behaviour/modes/mode.ts'

// test/interop/ecosystem/express-rate-limit.test.ts tests the store with the real package.
describe('the express-rate-limit store', () => {
  it('counts the requests of all processes, including rejected requests', async () => {
    await using ensemble = await createTestEnsemble({ size: 2 })
    const stores = ensemble.coords.map((coord) => {
      const store = coordStore(coord, 'api')
      store.init({ windowMs: 60_000, limit: 2 })
      return store
    })
    const [a, b] = stores as [(typeof stores)[0], (typeof stores)[0]]
    const hit = async (store: typeof a): Promise<number> =>
      (await ensemble.until(store.increment('10.0.0.1'))).totalHits
    assert.deepEqual([await hit(a), await hit(b), await hit(a), await hit(b)], [1, 2, 3, 4])
    await ensemble.until(a.decrement('10.0.0.1'))
    assert.deepEqual([await hit(b), await hit(a)], [4, 5])
    await ensemble.until(b.resetKey('10.0.0.1'))
    assert.equal((await ensemble.until(a.get('10.0.0.1'))).totalHits, 0)
  })

  it('gives each of several simultaneous requests its own count', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const store = coordStore(ensemble.coords[0], 'api')
    store.init({ windowMs: 60_000 })
    const burst = await ensemble.until(Promise.all(Array.from({ length: 8 }, () => store.increment('10.0.0.1'))))
    assert.deepEqual(
      burst.map(({ totalHits }) => totalHits),
      [1, 2, 3, 4, 5, 6, 7, 8],
    )
  })

  it('starts a key’s window at the first request for that key', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const store = coordStore(ensemble.coords[0], 'api')
    store.init({ windowMs: 10_000 })
    const hits: number[] = []
    for (const pauseMs of [0, 6_000, 3_000, 2_000]) {
      await ensemble.advance(pauseMs)
      hits.push((await ensemble.until(store.increment('10.0.0.1'))).totalHits)
    }
    assert.deepEqual(hits, [1, 2, 3, 1])
    // Decrement more often than the key was incremented.
    for (const _ of [1, 2, 3]) await ensemble.until(store.decrement('10.0.0.1'))
    assert.equal((await ensemble.until(store.increment('10.0.0.1'))).totalHits, 1)
  })

  it('counts requests when the limit option is 0 or a function', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    for (const limit of [() => 5, 0]) {
      const store = coordStore(ensemble.coords[0], `api with ${typeof limit}`)
      store.init({ windowMs: 1_000, limit })
      assert.equal((await ensemble.until(store.increment('10.0.0.1'))).totalHits, 1)
    }
  })

  it('accepts any keyGenerator result and a fractional window length', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const store = coordStore(ensemble.coords[0], 'api')
    store.init({ windowMs: 1000 / 3 })
    for (const key of ['', 7, undefined, 'a/b', '\ud800', 'x'.repeat(5000)] as readonly string[])
      for (const count of [1, 2]) assert.equal((await ensemble.until(store.increment(key))).totalHits, count)
  })

  it('rejects increment() with the initialization error after init() has failed', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const store = coordStore(ensemble.coords[0], 'api')
    await assert.rejects(store.increment('10.0.0.1'), /before express-rate-limit called its init/)
    assert.throws(() => store.init({ windowMs: -1 }), /perMs/)
    await assert.rejects(store.increment('10.0.0.1'), /perMs/)
  })
})

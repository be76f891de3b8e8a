/** A waiter joins a long queue without listing it, and must still wait for the nodes that it has not seen. */
import assert from 'node:assert/strict'
import type { Lock } from '../../../lib/index.ts'
import { longQueueMin } from '../../../lib/recipes/locks/wait-queue-order.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a long wait queue', () => {
  it('is cleaned up with a few listings when a burst of calls aborts before the first reply', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.lock('/stock'))
    const { session } = coord.recipeContext()
    const getChildren = session.getChildren.bind(session)
    let listings = 0
    session.getChildren = (...call) => {
      listings += 1
      return getChildren(...call)
    }
    const controller = new AbortController()
    const calls = Array.from({ length: 100 }, () => coord.lock('/stock', { signal: controller.signal }))
    controller.abort()
    await ensemble.until(Promise.allSettled(calls))
    await ensemble.advance(1000)
    const stat = await ensemble.until(coord.exists('/stock'))
    assert.deepEqual([stat?.numChildren, stat?.cversion], [1, 201])
    assert.ok(listings <= 3, `${listings} listings`)
  })

  for (const shared of [false, true])
    for (const ending of ['release', 'abort'])
      it(`keeps a late ${shared ? 'reader' : 'writer'} behind another session's waiter when the earlier calls ${ending}`, async () => {
        await using ensemble = await createTestEnsemble({ size: 3 })
        const [a, b] = ensemble.coords
        const first = await ensemble.until(b.lock('/stock'))
        const controller = new AbortController()
        const { signal } = controller
        const earlier = Promise.allSettled(
          Array.from({ length: longQueueMin }, () => a.lock('/stock', { signal }).then((lock) => lock.release())),
        )
        await ensemble.advance(1000)
        const unseen = b.lock('/stock')
        await ensemble.advance(1000)
        let late: Lock | undefined
        const acquired = a.lock('/stock', { shared }).then((lock) => {
          late = lock
        })
        assert.equal(await ensemble.until(a.tryLock('/stock', { shared })), undefined)
        if (ending === 'abort') controller.abort()
        const [holder] = await ensemble.until(Promise.all([unseen, earlier, first.release()]))
        await ensemble.advance(1000)
        assert.equal(late?.held, undefined)
        await ensemble.until(Promise.all([holder.release(), acquired]))
        assert.equal(late?.held, true)
      })
})

/** Members list names in text order, which is not the order of sequence numbers of different lengths. */
import assert from 'node:assert/strict'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { queueOverview } from '../../../lib/recipes/queues/overview.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a queue whose counter gains a digit', () => {
  // A priority queue lists 100 names at a time.
  for (const [kind, before, after, boundary] of [
    ['queue', 3, 3, 1e10],
    ['priorityQueue', 110, 110, 1e10],
    ['priorityQueue', 110, 3, 1e11],
  ] as const)
    it(`stays in order: a ${kind} with ${before} items below ${boundary} and ${after} above`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const queue = coord[kind]('/q')
      await queue.put('first')
      await coord.decide('/q/items', { of: 'sequence', counter: boundary - before })
      const values = Array.from({ length: before + after }, (_, index) => index)
      await Promise.all(values.map((value) => queue.put(value)))
      for (const value of ['first', ...values]) {
        const item = await queue.take()
        assert.equal(item.value, value)
        await item.done()
      }
    })

  for (const limit of [2, 20])
    it(`shows operators its oldest items, with a limit of ${limit}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const queue = coord.queue('/q')
      await coord.create('/q/items', undefined, { parents: true })
      await coord.decide('/q/items', { of: 'sequence', counter: 1e10 - 3 })
      const ids: string[] = []
      for (let value = 0; value < 6; value++) {
        ids.push(await queue.put(value))
        await ensemble.advance(1000)
      }
      const { items, oldestAt } = await queueOverview(contextOf(coord), '/q', limit)
      assert.deepEqual(
        items.map(({ id }) => id),
        ids.slice(0, limit),
      )
      assert.equal(oldestAt, items[0]?.at)
    })
})

/** The cost of a take as the queue grows. */
import assert from 'node:assert/strict'
import type { Client } from '../../../../lib/coord/client.ts'
import { createTestEnsemble } from '../../../behaviour/modes/mode.ts'

/** Counts the listings of the items, and the total number of names returned. */
function countListings(client: Client<string>): { listings: number; names: number } {
  const counts = { listings: 0, names: 0 }
  const { session } = client
  const readNow = session.readNow.bind(session)
  session.readNow = (read) => {
    const result = readNow(read)
    if (read.type !== 'getChildren' || !read.path.endsWith('/items')) return result
    counts.listings += 1
    if (result?.type === 'childNames') counts.names += result.children.length
    return result
  }
  return counts
}

describe('take() on a long queue @slow', () => {
  for (const items of [2000, 6000]) {
    it(`reuses one page of 1,000 child names across calls when the queue has ${items} items @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
      const [a] = ensemble.coords
      await a.queue('/jobs').put('first')
      for (let start = 0; start < items; start += 2000) {
        const create = { type: 'create', path: '/jobs/items/i-', data: 'next', mode: 'persistent-sequential' } as const
        await ensemble.until(a.multi(Array.from({ length: 2000 }, () => create)))
      }
      const counts = countListings(a)
      // The listing is shared even if the application creates a new queue object for each take.
      const taken = await ensemble.until(Promise.all(Array.from({ length: 100 }, () => a.queue('/jobs').take())))
      assert.deepEqual(new Set(taken.map(({ id }) => id)).size, 100)
      await ensemble.until(Promise.all(taken.map((item) => item.done())))
      for (let count = 0; count < 50; count += 1) await ensemble.until(a.queue('/jobs').take())
      assert.ok(counts.listings <= 2, `${counts.listings} listings for 150 takes`)
      assert.ok(counts.names <= 2000, `${counts.names} names for 150 takes`)
    })
  }
})

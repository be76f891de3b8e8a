/** The cost of a take as the queue grows. */

import assert from 'node:assert/strict'
import { Znodes } from '../../../lib/api/znodes.ts'
import type { Coord } from '../../../lib/index.ts'
import { replaced } from '../../support/system-faults.ts'
import { withoutCommands } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

/** Counts the listings of the items, and the total number of names returned. */
function countListings(counts: { listings: number; names: number }): Disposable {
  return replaced(
    Znodes.prototype,
    'getChildren',
    (getChildren) =>
      async function (this: unknown, ...args) {
        const result = (await getChildren.apply(this, args)) as { children: string[] }
        if (String(args[0]).endsWith('/items')) {
          counts.listings += 1
          counts.names += result.children.length
        }
        return result
      },
  )
}

describe('take() on a long queue @slow', () => {
  for (const items of [2000, 6000]) {
    it(`without commands, reuses one page of 1,000 child names across calls when the queue has ${items} items @slow`, async () => {
      using _paths = withoutCommands()
      const join = { valueEncoding: 'utf8' } as const
      await using ensemble = await VirtualFleet.start({ members: 1, join })
      const a = ensemble.machine.coord as Coord<string>
      await ensemble.until(a.queue('/jobs').put('first'))
      for (let start = 0; start < items; start += 2000) {
        const create = { type: 'create', path: '/jobs/items/i-', data: 'next', mode: 'persistent-sequential' } as const
        await ensemble.until(a.multi(Array.from({ length: 2000 }, () => create)))
      }
      const counts = { listings: 0, names: 0 }
      using _ = countListings(counts)
      // The listing is shared even if the application creates a new queue object for each take.
      const taken = await ensemble.until(Promise.all(Array.from({ length: 100 }, () => a.queue('/jobs').take())))
      assert.deepEqual(new Set(taken.map(({ id }) => id)).size, 100)
      await ensemble.until(Promise.all(taken.map((item) => item.done())))
      for (let count = 0; count < 50; count += 1) await ensemble.until(a.queue('/jobs').take())
      assert.ok(counts.listings >= 1 && counts.listings <= 2, `${counts.listings} listings for 150 takes`)
      assert.ok(counts.names >= 1000 && counts.names <= 2000, `${counts.names} names for 150 takes`)
    })
  }
})

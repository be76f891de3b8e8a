/** With constant live data, a year costs no more than its first weeks. `TRACE=1` prints each audit. */
import { firstSeed } from '../../support/seeds.ts'
import { openVirtualSite } from '../shop/virtual-site.ts'
import { assertLevel, runYear } from '../shop/year.ts'

const year = { workMs: 2000, dayMs: 14 * 86_400_000, daysPerAudit: 3, audits: 9 }

describe('a shop that works every other week for a year', () => {
  for (const faults of ['none', 'mixed', 'short lives'] as const)
    it(`loses no work and stays level (faults: ${faults})`, async () => {
      const rows = await runYear(
        { ...year, seed: firstSeed(), customers: 200, lanes: 1, pauseMs: 80, faults },
        openVirtualSite,
      )
      assertLevel(rows, { heapMiB: 4, buffersMiB: 2, storesMiB: 1, znodes: 300, watches: 10 })
    })
})

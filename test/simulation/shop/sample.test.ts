/** A few days of the shop, for the gate. growth/shop.test.ts runs a year, and deployments/shop.test.ts real processes. */
import { firstSeed } from '../../support/seeds.ts'
import { openVirtualSite } from './virtual-site.ts'
import { assertLevel, runYear } from './year.ts'

describe('a shop whose processes live for three seconds', () => {
  it('loses no work, and keeps no old watches or buffers', async () => {
    const days = { workMs: 3000, dayMs: 3000, daysPerAudit: 2, audits: 2 }
    const rows = await runYear(
      { ...days, seed: firstSeed(), customers: 50, lanes: 1, pauseMs: 200, faults: 'short lives' },
      openVirtualSite,
    )
    assertLevel(rows, { watches: 10, buffersMiB: 2 })
  })
})

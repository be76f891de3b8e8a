/** The shop of simulation/shop in real processes. `ACTIONS=1000000` lengthens a run, and `TRACE=1` prints each audit. */
import { openRealSite } from '../../simulation/shop/real-site.ts'
import { assertLevel, runYear } from '../../simulation/shop/year.ts'
import { firstSeed } from '../../support/seeds.ts'

const actions = Number(process.env['ACTIONS'] ?? 0)
const shop = { seed: firstSeed(), customers: 2000, lanes: 64, pauseMs: 0, daysPerAudit: 3, audits: 4, actions }
const longDayMs = actions === 0 ? 4000 : 30_000

describe('a shop in real processes that are closed and killed', () => {
  for (const store of ['files', 'level', 'share'] as const)
    for (const [faults, dayMs] of [
      ['mixed', longDayMs],
      ['short lives', 3000],
    ] as const)
      it(`loses no work and stays level (${store}, ${faults})`, async () => {
        const rows = await runYear({ ...shop, faults, dayMs, workMs: dayMs }, (book, settings) =>
          openRealSite(book, settings, store),
        )
        // The live data depends on the machine's speed, so the virtual year checks memory and znodes. Each store's log
        // may take up to 96 MiB.
        assertLevel(rows, { descriptors: 30, watches: 100, files: 60, storesMiB: 3 * 96 })
      }).timeout(900_000 + 10 * actions)
})

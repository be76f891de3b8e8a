/** Replicas with an archive under seeded faults. `SEEDS=1000 START=5000` runs other seeds, and `TRACE=1` prints events. */

import { thresholdsOf } from '../../support/thresholds/index.ts'
import { runSeed } from './run-seed.ts'

const seeds = Number(process.env['SEEDS'] ?? 6)
const start = Number(process.env['START'] ?? 1)
const trace = process.env['TRACE'] === undefined ? undefined : console.log

describe('replicas with an archive under random faults', () => {
  for (let seed = start; seed < start + seeds; seed += 1)
    it(`lose no confirmed write, and restart: seed ${seed}`, async () => {
      using _thresholds = thresholdsOf(seed)
      await runSeed(seed, trace)
    })
})

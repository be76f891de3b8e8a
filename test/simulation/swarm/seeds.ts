import { thresholdsOf } from '../../support/thresholds/index.ts'
import { childJobs } from './child-jobs.ts'
import { orderedJobs } from './ordered-jobs.ts'
import type { WorkloadFactory } from './workload.ts'
import { workloads } from './workloads.ts'

type Run = (seed: number, factories: readonly WorkloadFactory[]) => Promise<unknown>

/** Defines one test per seed. Each runs two workloads in one world. */
export function testSeeds(run: Run, start: number, seeds: number): void {
  const chosen = process.env['WORKLOADS']?.split(',')
  const names = Object.keys(workloads)
  for (let seed = start; seed < start + seeds; seed += 1) {
    const pair = chosen ?? [names[seed % names.length] as string, names[(seed * 3 + 1) % names.length] as string]
    const distinct = [...new Set(pair)]
    const factories = distinct.map((name) => workloads[name] as WorkloadFactory)
    it(`workloads keep their guarantees under random faults: ${distinct.join(', ')} (seed ${seed})`, async () => {
      using _thresholds = thresholdsOf(seed)
      await run(seed, factories)
    })
    if (chosen !== undefined) continue
    it(`ordered jobs keep their order and rates under random faults (seed ${seed})`, async () => {
      using _thresholds = thresholdsOf(seed)
      await run(seed, [orderedJobs])
    })
    if (seed % 4 !== 1) continue
    it(`child jobs finish under random faults, with small thresholds (seed ${seed})`, async () => {
      using _thresholds = thresholdsOf(seed)
      await run(seed, [childJobs])
    })
  }
}

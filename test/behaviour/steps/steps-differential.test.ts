/**
 * Runs the same workflows on the current sources and on every release with durable steps, and compares their results and
 * side effects. A difference must be listed with its reason in step-programs.ts.
 */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import * as testing from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { releasedTesting, releasesSince } from '../../released/build.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { followPlan, type Plan, planOf, queues } from './step-plans.ts'
import { type Program, programs } from './step-programs.ts'
import { Scenario } from './step-scenario.ts'

const releases = releasesSince('0.3.0')

async function observe({ size = 1, run }: Pick<Program, 'size' | 'run'>, release?: string): Promise<string> {
  const { createTestEnsemble } = release === undefined ? testing : await releasedTesting(release)
  let observed = ''
  await warningsDuring(async () => {
    await using ensemble = await createTestEnsemble({ size, seed: 1, valueEncoding: 'json', networkDelayMs: 1 })
    const scenario = new Scenario(ensemble as testing.TestEnsemble)
    await run(scenario)
    observed = scenario.effects.join()
  })
  return observed
}

describe('a workflow has the outcome that its code asks for', () => {
  for (const program of programs) it(program.title, async () => assert.equal(await observe(program), program.expected))
})

for (const release of releases)
  describe(`release ${release} differs only as listed @slow`, () => {
    for (const program of programs)
      it(program.title, async () => {
        const compare = program.differences?.[release] === undefined ? assert.equal : assert.notEqual
        return compare(await observe(program, release), program.expected)
      })
  })

describe('a random workflow @slow', () => {
  for (const seed of seedsToRun(10))
    it(`has the same result and side effects in every release (seed ${seed})`, async () => {
      const plan = planOf(new Random(seed, 'steps'), 's', 4, false)
      const run = async (s: Scenario): Promise<void> => {
        const world = { coord: s.coord, effects: s.effects, delay: (ms: number) => s.ensemble.sleep(ms) }
        for (const queue of ['orders', ...queues]) {
          const fn = (value: unknown, own: JobRun): unknown => followPlan(world, queue, value as Plan, own)
          await s.work(fn, { capacity: 4 }, s.coord.jobs(queue))
        }
        const job = await s.ensemble.until(s.jobs.submit(plan))
        s.log(await s.ensemble.until(job.result(), 600_000))
        s.effects.sort()
      }
      const current = await observe({ run })
      for (const release of releases) {
        const released = await observe({ run }, release).catch((error: Error) => {
          // A nested step or a report can hang a job in 0.3.0, which then has no outcome to compare.
          const mayHang = release === '0.3.0' && /"kind":"(?:nested|report)"/.test(JSON.stringify(plan))
          if (!mayHang || !error.message.includes('took more than')) throw error
        })
        if (released !== undefined) assert.equal(current, released, release)
      }
    })
})

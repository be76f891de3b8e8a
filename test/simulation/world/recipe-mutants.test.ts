/**
 * Runs the plans that kill the mutants of recipes. The mutants themselves are replayed only for a release, so a change
 * that brings back one of their bugs must fail here.
 */
import assert from 'node:assert/strict'
import { readRecord } from '../mutants/record.ts'
import { worldMutants } from '../mutants/table.ts'
import { runPlan } from './run-plan.ts'
import { scenarios } from './scenarios.ts'
import { planOf } from './swarm.ts'

const record = readRecord()
const plans = new Map(
  worldMutants
    .filter(({ edits }) => edits.some(({ file }) => /^lib\/(?:api|coord|recipes)\//.test(file)))
    .map(({ id, scenario }) => {
      const { seed } = record[id]?.[0] ?? assert.fail(`record.json has no seed for ${id}`)
      return [`${scenario ?? 'random'}, seed ${seed}`, { scenario, seed }]
    }),
)

describe('a plan that kills a mutant of a recipe', () => {
  for (const [title, { scenario, seed }] of plans)
    it(`passes without the mutant: ${title}`, async () => {
      const plan = scenario === undefined ? planOf(seed) : scenarios[scenario]?.(seed)
      const result = await runPlan(plan ?? assert.fail(`there is no scenario ${scenario}`))
      assert.equal('violation' in result ? result.violation.message : undefined, undefined)
    })
})

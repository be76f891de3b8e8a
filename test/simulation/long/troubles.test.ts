/**
 * Runs each recipe and operator workload in the seeded world with two concurrent faults that recur as soon as they end.
 */
import assert from 'node:assert/strict'
import { operatedWorkloads } from '../world/operators/index.ts'
import { runPlan } from '../world/run-plan.ts'
import { scenarios } from '../world/scenarios.ts'
import { recipeNames } from '../world/swarm.ts'

async function pass(scenario: string, seed: number): Promise<void> {
  const plan = scenarios[scenario]?.(seed)
  assert.ok(plan)
  const result = await runPlan(plan)
  assert.ok(!('violation' in result), 'violation' in result ? result.violation.message : '')
}

describe('an ensemble under two concurrent, recurring faults', () => {
  for (const name of recipeNames)
    it(`preserves the guarantees of the ${name} workload`, () =>
      pass('troubles', recipeNames.indexOf(name) + recipeNames.length))

  for (const [seed, name] of Object.keys(operatedWorkloads).entries())
    it(`preserves the guarantees of operator commands: ${name}`, () => pass('operators', seed))
})

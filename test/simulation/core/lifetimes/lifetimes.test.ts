/**
 * Simulates the whole lifecycle of ensembles. For a long run: `SEEDS=10000 START=1 npx mocha
 * test/simulation/core/lifetimes/lifetimes.test.ts`.
 */
import assert from 'node:assert/strict'
import { firstSeed } from '../../../support/seeds.ts'
import { runChurn } from './run-churn.ts'
import { type LifetimesResult, runFounding } from './run-lifetimes.ts'

const first = firstSeed()

function runAll(run: (seed: number) => LifetimesResult, count: number): LifetimesResult[] {
  const results: LifetimesResult[] = []
  for (let seed = first; seed < first + count; seed += 1) {
    try {
      results.push(run(seed))
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error })
    }
  }
  return results
}

function tell(results: readonly LifetimesResult[]): void {
  const sum = (of: (result: LifetimesResult) => number): number => results.reduce((total, one) => total + of(one), 0)
  const served = sum(({ isServing }) => Number(isServing))
  console.log(
    `      ${results.length} seeds, ${sum(({ ensembles }) => ensembles)} ensembles one after the other, ${served} serve in the end, ${sum(({ acknowledged }) => acknowledged)} acknowledged writes`,
  )
}

describe('an ensemble from bootstrap to shutdown', () => {
  it('avoids split brain when bootstrap members start, crash and lose their state in random order', function () {
    this.timeout(3_600_000)
    const results = runAll(runFounding, Number(process.env['SEEDS'] ?? 20))
    tell(results)
    assert.ok(results.some(({ ensembles }) => ensembles > 1))
  })

  /** Regression seeds (mutants X80 and X83 in test/simulation/mutants). */
  const regressions: readonly (readonly [seed: number, what: string])[] = [
    [5, 'joined an ensemble through other joiners after all members with data had lost it'],
    [732, 'never reported a lost majority while a less informed member tried to lead'],
  ]
  for (const [seed, what] of regressions) {
    it(`passes the regression test for a bug in which members ${what}`, () => {
      runFounding(seed)
    })
  }

  it('loses no acknowledged write while scaling up and down, even if members crash or lose their state', function () {
    this.timeout(3_600_000)
    const results = runAll(runChurn, Number(process.env['CHURNS'] ?? process.env['SEEDS'] ?? 2))
    tell(results)
    assert.ok(results.every(({ ensembles, acknowledged }) => ensembles === 1 && acknowledged > 0))
  })
})

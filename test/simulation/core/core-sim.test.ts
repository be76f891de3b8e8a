/**
 * Runs the core against random schedules. For a long run: `SEEDS=5000 START=1 npx mocha
 * test/simulation/core/core-sim.test.ts`.
 */
import assert from 'node:assert/strict'
import { firstSeed } from '../../support/seeds.ts'
import { runSeed, type SeedResult } from './run-seed.ts'
import { scheduleOf } from './schedule.ts'

const first = firstSeed()
const count = Number(process.env['SEEDS'] ?? 2)
const groupSize = 20

describe('the consensus core under random faults', () => {
  const results: SeedResult[] = []

  for (let begin = first; begin < first + count; begin += groupSize) {
    const end = Math.min(begin + groupSize, first + count)
    it(`maintains its invariants and converges for seeds ${begin} to ${end - 1}`, () => {
      for (let seed = begin; seed < end; seed += 1) results.push(runOrTell(seed))
    })
  }

  it("commits while the leader's disk hangs", () => {
    assert.ok(runOrTell(914_492).marks.has('world.core'))
  })

  it('is deterministic for a given seed', () => {
    for (const seed of [first, first + 1]) {
      assert.deepEqual(runSeed(seed), results[seed - first] ?? runSeed(seed))
    }
  })

  it('has room for at least three transactions per member before the simulated zxid counter overflows', () => {
    for (let seed = 7_800_050; seed < 7_800_100; seed += 1) {
      const { counterLast, members } = scheduleOf(seed).options
      assert.ok(counterLast === undefined || counterLast >= 3 * members.length, `seed ${seed}`)
    }
  })

  it('makes progress, averaging more than one acknowledged write per simulation run', () => {
    const sum = (of: (result: SeedResult) => number): number => results.reduce((total, one) => total + of(one), 0)
    const hours = sum(({ virtualMs }) => virtualMs) / 3_600_000
    const acknowledged = sum((result) => result.acknowledged)
    console.log(`      ${results.length} seeds, ${hours.toFixed(2)} h simulated, ${acknowledged} acknowledged writes`)
    assert.ok(acknowledged > results.length)
  })
})

function runOrTell(seed: number): SeedResult {
  try {
    return runSeed(seed)
  } catch (error) {
    throw new Error(`seed ${seed} (npm run sim -- --seed ${seed} --trace): ${(error as Error).message}`, {
      cause: error,
    })
  }
}

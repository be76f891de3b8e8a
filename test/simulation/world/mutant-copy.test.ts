/** Mutants run in a partial copy of the sources. Only the full run replays them, so the gate checks the copy here. */
import assert from 'node:assert/strict'
import { Bench } from '../mutants/bench.ts'

describe('the copy of the sources for mutants', () => {
  for (const simulator of [undefined, 'lifetimes', 'world'] as const) {
    it(`has every file that the ${simulator ?? 'core'} simulator imports`, async () => {
      const bench = new Bench()
      try {
        const unchanged = { id: 'unchanged', title: 'no bug', edits: [] }
        const outcome = await bench.run(unchanged, { in: simulator, seeds: [1], kills: 1 })
        assert.deepEqual(outcome, { kills: [], seeds: 1 })
      } finally {
        bench.close()
      }
    })
  }
})

/** Entities under seeded faults and deploys. `SEEDS=100 START=5000` runs other seeds, and `TRACE=1` prints the faults. */
import assert from 'node:assert/strict'
import { seedsToRun } from '../../support/seeds.ts'
import { runSeed } from './run-seed.ts'

const trace = process.env['TRACE'] === undefined ? undefined : console.log

describe('entities in a seeded world', () => {
  for (const seed of seedsToRun(1))
    for (const [title, hasFaults] of [
      ['have one owner, rising tokens and no lost save under faults, and are served again', true],
      ['lose no edit and fail no request in deploys', false],
    ] as const)
      it(`${title}: seed ${seed}`, async () => {
        const { confirmed, moves } = await runSeed(seed, hasFaults, trace)
        assert.ok(confirmed > 500 && moves > 20, `only ${confirmed} edits and ${moves} moves`)
      })
})

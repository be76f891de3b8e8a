/**
 * Runs the whole library in the seeded world with all checks, for a few seeds (`npm run sim -- library` runs more) and for saved
 * regression plans. Also verifies that a run depends only on its plan.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import type { Plan } from './plan.ts'
import { type Failure, type RunResult, runPlan } from './run-plan.ts'
import { scenarios } from './scenarios.ts'
import { shrink } from './shrink.ts'
import { planOf } from './swarm.ts'
import { timelineOf } from './timeline.ts'

const regressions = new URL('./regressions/', import.meta.url)

function assertPassed(plan: Plan, result: RunResult | Failure): asserts result is RunResult {
  if (!('violation' in result)) return
  const { violation, recorder } = result
  assert.fail(`seed ${plan.seed}: ${violation.message}\n${timelineOf(recorder, violation.order)}`)
}

describe('deterministic simulation of the whole library', () => {
  // In the last seed, a session is lost with a held reply while its member reopens its store.
  for (const seed of [8, 11, 236_931_882]) {
    it(`passes all checks for seed ${seed}`, async () => {
      const { faults, ...rest } = planOf(seed)
      // A busy process would change the timing that these seeds were chosen for.
      const plan = { ...rest, faults: faults.filter(({ kind }) => kind !== 'busy') }
      assertPassed(plan, await runPlan(plan))
    })
  }

  it('passes all checks while a busy leader hands over', async () => {
    const { busyLeader = assert.fail() } = scenarios
    const plan = busyLeader(1)
    const result = await runPlan(plan)
    assertPassed(plan, result)
    assert.equal(result.marks.get('transfer.done'), 1)
  })

  it('loses no session to a burst, unless the links are too slow for one value (negative control)', async () => {
    const { bursts = assert.fail() } = scenarios
    const plan = bursts(1)
    assertPassed(plan, await runPlan(plan))
    const result = await runPlan({ ...plan, ensemble: { ...plan.ensemble, bytesPerMs: 2 } })
    assert.equal('violation' in result && result.violation.check, 'G17')
  })

  for (const file of readdirSync(regressions)) {
    it(`passes the saved regression case ${file}`, async () => {
      const plan = JSON.parse(readFileSync(new URL(file, regressions), 'utf8')) as Plan
      assertPassed(plan, await runPlan(plan))
    })
  }

  it('produces the same trace when a scenario is replayed from JSON', async () => {
    const plan = planOf(5)
    const results = [await runPlan(plan), await runPlan(JSON.parse(JSON.stringify(plan)) as Plan)]
    const hashes = results.map((result) => ('traceHash' in result ? result.traceHash : 'failed'))
    assert.equal(hashes[0], hashes[1])
    assert.notEqual(hashes[0], 'failed')
  })

  it('generates the same fault sequence for the same seed', () => {
    const { faults } = planOf(10)
    const kinds = new Set(faults.map(({ kind }) => kind))
    assert.ok(kinds.size > 3, [...kinds].join())
    assert.deepEqual(planOf(10).faults, faults)
  })

  it('fails and shrinks the failing case when the recovery deadline is impossible to meet (negative control)', async () => {
    const plan = planOf(2)
    // Isolate a founder, so that the members cannot all serve immediately.
    const late = { at: 0, kind: 'isolate' as const, machine: 0, forMs: 1_000 }
    // Keep the plan small, because the timeline shows only the most recent events.
    const clients = plan.clients
      .slice(0, 1)
      .map((client) => ({ ...client, operations: client.operations.slice(0, 10) }))
    const quiet = { clients, holders: [], watchers: [], recipes: [] }
    const wrong: Plan = { ...plan, ...quiet, chaosMs: 1_000, faults: [late], restMs: 0 }
    const result = await runPlan(wrong)
    assert.ok('violation' in result)
    assert.equal(result.violation.check, 'G14')
    assert.match(timelineOf(result.recorder, result.violation.order), /everything heals/)
    const small = await shrink(wrong, 'G14', 30)
    const operations = small.clients.flatMap((client) => client.operations)
    assert.deepEqual([small.faults, operations], [[late], []])
  })
})

/** The retries of steps while the only member closes. Without a store, no other process could continue their jobs. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { TurnBudget } from '../../../lib/api/events/turn-budget.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

/** Closes a member during the first step of a workflow, whose second step fails `failures` times. */
async function closeDuringWorkflow(size: 1 | 3, backoffMs: number | undefined, failures = 1) {
  await using ensemble = await createTestEnsemble({ size, seed: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  const jobs = coord.jobs('orders')
  const steps: string[] = []
  let failed = 0
  const working = jobs.work(
    async (_order, run) => {
      await run.step('charge', () => ensemble.sleep(300))
      await run.step('book', (step) => {
        step.retryInMs = backoffMs
        if (steps.push('book') <= failures) throw new Error('conflict')
      })
      await run.step('mail', () => steps.push('mail'))
    },
    { attempts: 1000 },
  )
  ;(await ensemble.until(working)).on('failed', () => failed++)
  await ensemble.until(jobs.submit(1))
  await ensemble.advance(100)
  const before = ensemble.now
  await ensemble.until(coord.close({ timeoutMs: 20_000 }))
  return { steps, failed, closeMs: ensemble.now - before }
}

describe('closing the only member, which has no storage @slow', () => {
  for (const backoffMs of [0, 1, 1250, undefined])
    it(`finishes a workflow whose step has a backoff of ${backoffMs ?? 'the default'} ms`, async () => {
      const { steps, failed } = await closeDuringWorkflow(1, backoffMs)
      assert.deepEqual({ steps, failed }, { steps: ['book', 'book', 'mail'], failed: 1 })
    })

  it('does not wait for a backoff of more than 1.25 s', async () => {
    const { steps, closeMs } = await closeDuringWorkflow(1, 1350)
    assert.deepEqual(steps, ['book'])
    assert.ok(closeMs < 1000, `${closeMs} ms`)
  })

  it('keeps its timeout if a step fails again and again', async () => {
    const { steps, closeMs } = await closeDuringWorkflow(1, 500, 1000)
    assert.ok(steps.length > 10 && closeMs <= 20_000, `${steps.length} attempts in ${closeMs} ms`)
  })

  it('differs from closing one of several members, which hands the job over', async () => {
    assert.deepEqual((await closeDuringWorkflow(3, 0)).steps, [])
  })

  async function closeInEveryTurn() {
    for (let turns = 0; turns < 12; turns++) {
      const coord = await joinEnsemble({ valueEncoding: 'json' })
      const jobs = coord.jobs('orders')
      const steps: string[] = []
      const worker = await jobs.work(async (_order, run) => {
        await run.step('book', (step) => {
          step.retryInMs = 0
          if (steps.push('book') === 1) throw new Error('conflict')
        })
        await run.step('mail', () => steps.push('mail'))
      })
      worker.on('failed', () => {})
      const submitted = jobs.submit(1)
      while (steps.length === 0) await nextTurn()
      for (let turn = 0; turn < turns; turn++) await nextTurn()
      await Promise.all([submitted, coord.close({ timeoutMs: 60_000 })])
      assert.deepEqual(steps, ['book', 'book', 'mail'], `after ${turns} turns`)
    }
  }

  it('finishes the workflow in any turn after a failure without a backoff', closeInEveryTurn)

  it('finishes that workflow too if the event loop is busy, so that the worker yields before it begins a run', async () => {
    const yielding = mock.method(TurnBudget.prototype, 'yieldIfNeeded', () => nextTurn())
    await closeInEveryTurn().finally(() => yielding.mock.restore())
  })
})

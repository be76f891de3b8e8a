/** What the immediate retry of a step costs a worker that runs many other jobs. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { createTestEnsemble } from '../modes/mode.ts'

describe('the immediate retry of a step that does not return to its worker', () => {
  for (const reason of ['the queue is paused', 'another worker is idle'])
    it(`does not make the worker read its other assignments if ${reason}`, async () => {
      const capacity = 40
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const jobs = coord.jobs<number>('orders')
      const tried = new Set<number>()
      let failed = 0
      const startWorker = async () => {
        const working = jobs.work(
          (order, run) =>
            run.step('book', async (step) => {
              step.retryInMs = 0
              if (tried.has(order)) return
              tried.add(order)
              await ensemble.sleep(1000 + order * 10)
              throw new Error('conflict')
            }),
          { capacity },
        )
        ;(await ensemble.until(working)).on('failed', () => failed++)
      }
      await startWorker()
      await ensemble.until(Promise.all(Array.from({ length: capacity }, (_, order) => jobs.submit(order))))
      if (reason === 'the queue is paused') await ensemble.until(jobs.pause())
      else await startWorker()

      const { session } = coord.recipeContext()
      const [alone, together] = [mock.method(session, 'getData'), mock.method(session, 'getNodes')]
      await ensemble.advance(3000)
      const reads = together.mock.calls.reduce((sum, call) => sum + call.arguments[1].length, alone.mock.callCount())
      assert.equal(failed, capacity)
      assert.ok(reads <= 4 * capacity, `${reads} nodes read for ${capacity} retries`)
    })
})

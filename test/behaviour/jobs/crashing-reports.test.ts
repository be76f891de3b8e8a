/** A progress report shares its node with the count of a job's crashes, and must not hide it. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { collectWarnings } from '../../support/warnings.ts'

describe('a job that keeps crashing its process @slow', () => {
  for (const length of [10, 20_000])
    it(`waits for minutes after the third crash, if it has reported ${length} characters`, async () => {
      using _ = collectWarnings()
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1, durable: true, valueEncoding: 'json' })
      let [coord] = ensemble.coords
      await ensemble.until(coord.jobs('exports').submit('all'))
      let waitedMs = 0
      for (let crashes = 0; crashes <= 3; crashes += 1) {
        const since = ensemble.now
        const reported = new Promise((resolve) => {
          void coord.jobs('exports').work((_value, run) => new Promise(() => resolve(run.report('x'.repeat(length)))))
        })
        await ensemble.until(reported, 600_000)
        waitedMs = ensemble.now - since
        coord = await ensemble.restart(coord)
      }
      assert.ok(waitedMs > 120_000, `it ran again after ${waitedMs} ms`)
    })
})

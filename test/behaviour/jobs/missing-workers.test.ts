/** When the warning about a job queue without workers is repeated. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'

describe('a second outage of the workers of a job queue @slow', () => {
  for (const [checks, everyMs, misses, count] of [
    [62, 70_000, 2, 2],
    [62, 70_000, 1, 1],
    [55, 70_000, 3, 1],
    [5, 3_600_000, 3, 1],
  ] as const)
    it(`causes ${count === 1 ? 'no' : 'a'} warning after ${checks} checks with workers and ${misses} without, ${everyMs} ms apart`, async () => {
      const warnings = await warningsDuring(async () => {
        await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
        const jobs = ensemble.coords[0].jobs('mails')
        async function submit(times: number): Promise<void> {
          for (let number = 0; number < times; number++) {
            await ensemble.until(jobs.submit(number))
            await ensemble.advance(61_000)
            await ensemble.skip(everyMs - 61_000)
          }
        }
        await submit(2)
        const worker = await ensemble.until(jobs.work(() => {}))
        await submit(checks)
        await ensemble.until(worker.close())
        await submit(misses)
      })
      assert.equal(warnings.filter(({ message }) => message.includes('has no workers')).length, count)
    })
})

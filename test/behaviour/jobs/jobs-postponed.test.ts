/** A function that the memory budget fails does not use up its attempts. */
import assert from 'node:assert/strict'
import { budgetError } from '../../../lib/base/budget-error.ts'
import { CoordError } from '../../../lib/base/errors.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { start } from '../recipes/fixture.ts'

type Handler = (write: () => Promise<string>, run: JobRun) => unknown

/** Runs a job with one attempt, whose write fails three times. */
async function resultOf(handler: Handler, error: Error = budgetError('full')): Promise<unknown> {
  await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  let writes = 0
  const write = (): Promise<string> => (++writes > 3 ? Promise.resolve('written') : Promise.reject(error))
  await ensemble.until(start(coord, (_, run) => handler(write, run), { attempts: 1, timeoutMs: 500 }))
  const job = await ensemble.until(coord.jobs('mails').submit(1))
  return await ensemble.until(job.result().catch(({ code }: CoordError) => code))
}

const handlers: Record<string, Handler> = {
  directly: (write) => write(),
  'as a cause': (write) => write().catch((cause) => Promise.reject(new Error('wrapped', { cause }))),
  'in an AggregateError': (write) => Promise.any([write(), write()]),
  'in a step': (write, run) => run.step('write', write).catch(() => 'compensated'),
  'in a nested step': (write, run) => run.step('outer', () => run.step('write', write)),
  'after a step': (write, run) => run.step('first', () => 1).then(write),
}

describe('a job that the memory budget fails', () => {
  for (const [name, handler] of Object.entries(handlers))
    it(`keeps its attempt if the error is thrown ${name}`, async () => assert.equal(await resultOf(handler), 'written'))

  it('differs from a job that a quota fails', async () => {
    assert.equal(await resultOf((write) => write(), new CoordError('COORD_QUOTA_EXCEEDED')), 'COORD_JOB_FAILED')
  })

  it('fails if it has set retryInMs to Infinity', async () => {
    const once: Handler = (write, run) => {
      run.retryInMs = Number.POSITIVE_INFINITY
      return write()
    }
    assert.equal(await resultOf(once), 'COORD_JOB_FAILED')
  })
})

/** `job.status()` and `jobs.list()` describe a job in the same way. */

import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('the status of a job', () => {
  it('equals its entry in the list, in every state', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    const jobs = ensemble.coords[0].jobs('mails', { parse: (value) => String(value).toUpperCase() })
    const working = jobs.work(
      async (_, run) => {
        if (run.id === 'suspended') await run.waitFor('go')
        if (run.id === 'running') await run.report(50).then(() => run.step('outer', () => run.waitFor('inner')))
        if (run.id === 'replaced') run.retryInMs = 60_000
        if (run.id !== 'done' || run.failures === 0) throw new Error('no')
        return 'sent'
      },
      { capacity: 5, attempts: 2 },
    )
    ;(await ensemble.until(working)).on('failed', () => {})
    const expected = {
      suspended: { state: 'waiting', waitingFor: ['go'], dueAt: undefined },
      running: { state: 'running', report: 50, waitingFor: ['inner'] },
      replaced: { state: 'waiting', failures: 0, error: undefined },
      done: { state: 'done', result: 'sent', failures: 1, attempts: 2 },
      failed: { state: 'failed', error: 'Error: no', failures: 2 },
    } as const
    for (const id of Object.keys(expected)) await ensemble.until(jobs.submit('ann', { id, keptMs: 60_000 }))
    await ensemble.advance(3000)
    await ensemble.until(jobs.submit('ann', { id: 'replaced', replace: true, delayMs: 60_000 }))
    for (const [id, fields] of Object.entries(expected)) {
      const status = await ensemble.until(jobs.job(id).status())
      assert.deepEqual(status, { ...status, ...fields, value: 'ANN' })
      assert.equal(typeof status?.submittedAt, 'number')
      assert.deepEqual(
        status,
        (await ensemble.until(jobs.list(fields.state))).find((job) => job.id === id),
      )
    }
  })
})

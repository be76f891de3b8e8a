/** Checks what docs/guides/jobs.md and shutdown.md say about `close()` while a job is running. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('close() during a job', () => {
  it('keeps plain locks until the job has stopped, and repeats the job even with attempts: 1', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    await a.lock('/ledger')
    await a.jobs('mails').work(
      async (_, { signal }) => {
        await once(signal, 'abort')
        signal.throwIfAborted()
      },
      { attempts: 1 },
    )
    const job = await b.jobs('mails').submit('welcome')
    await ensemble.advance(100)
    await b.jobs('mails').work((_, { attempt, failures }) => ({ attempt, failures }), { attempts: 1 })

    const closed = a.close({ timeoutMs: 20_000 })
    await ensemble.advance(13_000)
    assert.equal(await ensemble.until(b.tryLock('/ledger')), undefined)
    await ensemble.until(closed)
    assert.equal((await ensemble.until(b.tryLock('/ledger')))?.held, true)
    assert.deepEqual(await ensemble.until(job.result()), { attempt: 2, failures: 0 })
  })
})

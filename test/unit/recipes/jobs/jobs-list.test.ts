/** Listing the jobs of a queue. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'

describe('jobs.list()', () => {
  it('lists the jobs of each state with their values, attempts, progress and times', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const mails = ensemble.coords[0].jobs<string, string>('mails')
    const send = async (value: string, run: { report(value: unknown): Promise<void>; signal: AbortSignal }) => {
      if (value === 'fails') throw new Error('no')
      if (value === 'runs')
        await run.report(50).then(() => new Promise((end) => run.signal.addEventListener('abort', end)))
      return 'sent'
    }
    const worker = await ensemble.until(mails.work(send, { capacity: 5, attempts: 1 }))
    worker.on('failed', () => {})
    for (const id of ['fails', 'runs', 'ends']) await ensemble.until(mails.submit(id, { id, keptMs: 90_000 }))
    for (const id of ['waits', 'cancelled']) await ensemble.until(mails.submit(id, { id, delayMs: 60_000 }))
    await ensemble.until(mails.job('cancelled').cancel())
    await ensemble.advance(1000)
    const states = ['waiting', 'running', 'done', 'failed'] as const
    const jobs = (await ensemble.until(Promise.all(states.map((state) => mails.list(state))))).flat()
    assert.deepEqual(
      jobs.map(({ id, state, value, attempts, failures, report, result }) => [
        id,
        state,
        value,
        attempts,
        failures,
        report ?? result,
      ]),
      [
        ['waits', 'waiting', 'waits', 0, 0, undefined],
        ['runs', 'running', 'runs', 1, 0, 50],
        ['ends', 'done', 'ends', 1, 0, 'sent'],
        ['fails', 'failed', 'fails', 1, 1, undefined],
      ],
    )
    assert.equal((jobs[0]?.dueAt ?? 0) - (jobs[0]?.submittedAt ?? 0), 60_000)
    const start = jobs[0]?.submittedAt ?? 0
    const isRecent = (at: number | undefined) => at !== undefined && Math.abs(at - start) < 1000
    assert.deepEqual(
      jobs.map(({ submittedAt, startedAt, finishedAt }) => [submittedAt, startedAt, finishedAt].map(isRecent).join()),
      ['true,false,false', 'true,true,false', 'true,true,true', 'true,true,true'],
    )
    await assert.rejects(mails.list('active' as never), /state must be/)
  })

  it('reads only as many jobs as a page holds', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    await ensemble.until(Promise.all(Array.from({ length: 1000 }, (_, index) => mails.submit(index))))
    const reads = mock.method(coord.recipeContext().session, 'multiRead')
    const first = await ensemble.until(mails.list('waiting', { limit: 3 }))
    const second = await ensemble.until(mails.list('waiting', { limit: 3, after: first.at(-1)?.id }))
    const count = reads.mock.calls.flatMap((call) => call.arguments[0]).length
    mock.restoreAll()
    assert.deepEqual(
      [...first, ...second].map(({ value }) => value),
      [0, 1, 2, 3, 4, 5],
    )
    assert.equal(count, 12)
  })

  it('omits jobs that the session may not read, and still fills the page', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs<string>('mails')
    for (const id of ['a', 'b', 'c', 'd']) await ensemble.until(mails.submit(id, { id }))
    await ensemble.until(coord.setAcl('/jobs/mails/items/b', [{ scheme: 'world', id: 'anyone', permissions: 'd' }]))
    const page = await ensemble.until(mails.list('waiting', { limit: 2 }))
    assert.deepEqual(
      page.map(({ id }) => id),
      ['a', 'c'],
    )
  })
})

/** Listing the jobs of a queue. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mock } from 'node:test'
import { Znode } from '../../../lib/core/tree/znode.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { jobsWith } from './jobs-with.ts'

describe('jobs.list() @slow', () => {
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

  for (const [assigner, session] of Object.entries({ dispatcher: {}, 'elected master': { level: 0 } }))
    it(`lists the start and the worker of a final run that crashed, with the ${assigner}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', seed: 1 })
      const [doomed, survivor] = ensemble.coords
      const mails = jobsWith(survivor, session)
      await ensemble.until(jobsWith(doomed, session).work(() => new Promise(() => {}), { attempts: 1, name: 'doomed' }))
      await ensemble.until(mails.submit(1))
      await ensemble.advance(1000)
      const [running] = await ensemble.until(mails.list('running'))
      const worker = await ensemble.until(mails.work(() => {}, { attempts: 1 }))
      worker.on('failed', () => {})
      ensemble.crash(doomed)
      await ensemble.advance(60_000)
      const [failed] = await ensemble.until(mails.list('failed'))
      assert.equal(typeof running?.startedAt, 'number')
      assert.deepEqual([failed?.startedAt, failed?.worker, failed?.attempts], [running?.startedAt, 'doomed', 1])
    })

  it('agrees with the lists and details of the operator', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const [mails, operator] = [coord.jobs<string>('mails'), new Operator(coord)]
    const fail = (value: string, run: { retryInMs: number | undefined }) => {
      run.retryInMs = value === 'dead' ? Number.POSITIVE_INFINITY : 3_600_000
      throw new Error(value)
    }
    const worker = await ensemble.until(mails.work(fail))
    worker.on('failed', () => {})
    await ensemble.until(mails.submit('old', { id: 'replaced' }))
    await ensemble.until(mails.submit('dead', { priority: 1 }))
    await ensemble.advance(10_000)
    await ensemble.until(mails.submit('new', { id: 'replaced', replace: true, delayMs: 60_000 }))
    const [[waiting], [failed]] = await ensemble.until(Promise.all([mails.list('waiting'), mails.list('failed')]))
    const { waits, failures } = await ensemble.until(operator.jobsNamed('mails'))
    const pick = (job: object | undefined, ...fields: string[]) => fields.map((field) => Object(job)[field])
    const agree = (shown: object | undefined, listed: object | undefined, ...fields: string[]) =>
      assert.deepEqual(pick(shown, 'id', ...fields), pick(listed, 'id', ...fields))
    assert.deepEqual(pick(waiting, 'value', 'failures'), ['new', 0])
    agree(waits[0], waiting, 'dueAt', 'failures', 'error')
    agree(await ensemble.until(operator.job('mails', 'replaced')), waiting, 'submittedAt', 'dueAt', 'failures')
    agree(failures[0], failed, 'failures', 'error', 'errors', 'worker')
    agree(await ensemble.until(operator.job('mails', failed?.id ?? '')), failed, 'submittedAt', 'failures', 'stack')
  })

  const backlog = process.env['CI_FULL'] ? 100_000 : 2000

  it(`does the same work for a page with 200 and with ${backlog} jobs`, async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    const hold = (_: number, { signal }: { signal: AbortSignal }) => once(signal, 'abort')
    await ensemble.until(mails.work(hold, { capacity: 3 }))
    const ids: string[] = []
    async function countWork(size: number) {
      while (ids.length < size) {
        const values = Array.from({ length: Math.min(1000, size - ids.length) }, (_, index) => ids.length + index)
        for (const { id } of await ensemble.until(Promise.all(values.map((value) => mails.submit(value))))) ids.push(id)
      }
      // The first listing of a large node sorts its children, and later writes keep them sorted.
      await ensemble.until(mails.list('waiting', { limit: 1 }))
      const { session } = coord.recipeContext()
      const [reads, listings] = [mock.method(session, 'multiRead'), mock.method(session, 'getChildren')]
      const scans = mock.method(Znode.prototype, 'childNames')
      const pages = [
        mails.list('waiting', { limit: 20, after: ids[size / 2] }),
        mails.list('waiting', { limit: 20, after: ids.at(-6) }),
        mails.list('running', { limit: 20 }),
      ]
      const [middle, last, running] = await ensemble.until(Promise.all(pages))
      mock.restoreAll()
      assert.deepEqual([middle?.[0]?.value, middle?.length, last?.length, running?.length], [size / 2 + 1, 20, 5, 3])
      const listed = await Promise.all(listings.mock.calls.map(async ({ result }) => result))
      return {
        nodes: reads.mock.calls.flatMap((call) => call.arguments[0]).length,
        names: listed.flatMap((listing) => listing?.children).length,
        scanned: scans.mock.calls.flatMap(({ result }) => result).length,
      }
    }
    const [small, large] = [await countWork(200), await countWork(backlog)]
    assert.deepEqual({ ...small, scanned: 0 }, { nodes: 34, names: 29, scanned: 0 })
    assert.deepEqual({ ...large, scanned: large.scanned <= 10 }, { ...small, scanned: true })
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

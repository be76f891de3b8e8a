/** Operator requests that list, search, inspect and retry jobs. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { errorSums } from '../../../lib/operator/job-lists.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

interface Mail {
  readonly customer: number
}

const day = 86_400_000
const shown = { values: 200 }

describe('the operator API for jobs @slow', () => {
  let ensemble: TestEnsemble
  let operator: Operator
  let b: Coord<unknown>
  let c: Coord<unknown>

  beforeEach(async () => {
    ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const coords = ensemble.coords as [Coord<unknown>, Coord<unknown>, Coord<unknown>]
    ;[, b, c] = coords
    operator = new Operator(coords[0])
  })

  afterEach(() => ensemble[Symbol.asyncDispose]())

  const wait = <T>(promise: Promise<T>): Promise<T> => ensemble.until(promise)

  /**
   * Fails one job permanently for each entry of `errors`: job 0 with the first message, job 1 with the second, and so
   * on.
   */
  async function fail(coord: Coord<unknown>, errors: readonly string[], ids: readonly string[] = []): Promise<void> {
    const mails = coord.jobs<Mail>('mails')
    const worker = await wait(
      mails.work((mail: Mail, run: JobRun) => {
        run.retryInMs = Number.POSITIVE_INFINITY
        throw new Error(errors[mail.customer])
      }),
    )
    worker.on('failed', () => {})
    for (const [customer] of errors.entries()) {
      const job = await wait(mails.submit({ customer }, ids[customer] === undefined ? {} : { id: ids[customer] }))
      await assert.rejects(wait(job.result()), { code: 'COORD_JOB_FAILED' })
      await ensemble.advance(1000)
    }
    await wait(worker.close())
    await wait(operator.sync())
  }

  it('finds a job by its value, and reports when and why it failed', async () => {
    await fail(b, ['no mailbox', 'no mailbox', 'timeout'])
    const named = await wait(operator.jobsNamed('mails', { ...shown, search: '"CUSTOMER":1' }))
    assert.deepEqual(
      named.failures.map(({ value, error, member, pid }) => [value, error, member, pid]),
      [['{"customer":1}', 'Error: no mailbox', b.member.name, b.recipeContext().pid]],
    )
    const [{ id, at } = { id: '', at: 0 }] = named.failures
    const job = await wait(operator.job('mails', id, shown))
    assert.deepEqual([job.state, job.endedAt, job.value, job.worker], ['failed', at, '{"customer":1}', b.member.name])
    assert.ok(at - (job.submittedAt ?? 0) >= 0 && at - (job.submittedAt ?? 0) < 1000)
    assert.deepEqual(
      job.attempts.map(({ first, last, error, lastAt }) => [first, last, error, lastAt]),
      [[1, 1, 'Error: no mailbox', at]],
    )
    assert.match(job.stack ?? '', /^Error: no mailbox\n +at .*jobs\.test\.ts/)
    const [part] = (await wait(operator.jobsNamed('mails', { values: 8, search: '1}' }))).failures
    assert.equal(part?.value, '…":1}')
    await assert.rejects(wait(operator.job('mails', 'none')), { code: 'COORD_NO_NODE' })
  })

  it('neither returns nor searches job values unless values are explicitly requested', async () => {
    await fail(b, ['no mailbox'])
    const { failures } = await wait(operator.jobsNamed('mails'))
    assert.deepEqual([failures.length, failures[0]?.value], [1, undefined])
    assert.equal((await wait(operator.jobsNamed('mails', { search: 'customer' }))).found, 0)
    assert.equal((await wait(operator.retryJobs('mails', { search: 'customer' }))).changed, 0)
    assert.equal((await wait(operator.job('mails', failures[0]?.id ?? ''))).value, undefined)
  })

  it('paginates failed jobs newest first, and groups them by error', async () => {
    await fail(b, ['timeout', 'no mailbox', 'timeout', 'timeout'], ['d', 'b', 'c', 'a'])
    const pages = [
      await wait(operator.jobsNamed('mails', { limit: 3 })),
      await wait(operator.jobsNamed('mails', { limit: 3, from: 3 })),
    ]
    assert.deepEqual(
      pages.map(({ failures, found }) => [failures.map(({ id }) => id), found]),
      [
        [['a', 'c', 'b'], 4],
        [['d'], 4],
      ],
    )
    const atOf = (id: string): number | undefined =>
      pages.flatMap(({ failures }) => failures).find((one) => one.id === id)?.at
    assert.deepEqual(pages[0]?.errors, [
      { error: 'Error: timeout', count: 3, since: atOf('d'), until: atOf('a') },
      { error: 'Error: no mailbox', count: 1, since: atOf('b'), until: atOf('b') },
    ])
    const since = { since: atOf('b'), until: atOf('c') }
    const between = await wait(operator.jobsNamed('mails', since))
    assert.deepEqual(
      between.failures.map(({ id }) => id),
      ['c', 'b'],
    )
    assert.equal((await wait(operator.jobsNamed('mails', { ...since, error: 'MAILBOX' }))).found, 1)
  })

  it('lists running jobs with their processes, longest-running first', async () => {
    const reports = b.jobs<number>('reports')
    const forever = (): Promise<void> => new Promise(() => {})
    // All workers have the same name, like processes that share a member.
    for (const coord of [b, c]) await wait(coord.jobs('reports').work(forever, { name: 'shared', capacity: 1 }))
    const [first, second] = [await wait(reports.submit(1)), await wait(reports.submit(2))]
    await ensemble.advance(1000)
    await wait(operator.sync())
    const { runs } = await wait(operator.jobsNamed('reports', shown))
    assert.deepEqual(
      runs.map(({ id, value, worker }) => [id, value, worker]),
      [
        [first.id, '1', 'shared'],
        [second.id, '2', 'shared'],
      ],
    )
    assert.deepEqual(new Set(runs.map(({ member }) => member)), new Set([b.member.name, c.member.name]))
    const { run, state } = await wait(operator.job('reports', second.id))
    assert.deepEqual([state, run?.member, run?.pid], ['running', runs[1]?.member, runs[1]?.pid])
  })

  it('reports why each job is waiting', async () => {
    const mails = b.jobs<string>('mails')
    const whyOf = async (id: string): Promise<string | undefined> => {
      await wait(operator.sync())
      const { next } = await wait(operator.job('mails', id))
      const { waits } = await wait(operator.jobsNamed('mails'))
      assert.equal(waits.find((one) => one.id === id)?.why, next?.why)
      return next?.why
    }
    await wait(mails.submit('later', { id: 'later', delayMs: day }))
    await wait(mails.submit('now', { id: 'now', group: 'a' }))
    assert.match((await whyOf('now')) ?? '', /has no workers/)
    await wait(mails.pause())
    assert.match((await whyOf('now')) ?? '', /paused/)
    assert.match((await whyOf('later')) ?? '', /delayed/)
    await wait(mails.resume())
    const run = (mail: string): Promise<void> => {
      if (mail === 'wrong') throw new Error('wrong')
      return new Promise(() => {})
    }
    const limits = { runningMaxPerGroup: 1, capacity: 2 }
    const worker = await wait(mails.work(run, limits))
    worker.on('failed', () => {})
    await wait(mails.submit('too', { id: 'too', group: 'a' }))
    assert.match((await whyOf('too')) ?? '', /runningMaxPerGroup \(1\)/)
    await wait(mails.job('now').cancel())
    await wait(mails.submit('now', { id: 'now', group: 'a' }))
    assert.match((await whyOf('now')) ?? '', /cancelled job with the same id/)
    await wait(mails.submit('wrong', { id: 'wrong', group: 'b' }))
    await ensemble.advance(100)
    assert.match((await whyOf('wrong')) ?? '', /backoff/)
    await wait(mails.submit('other', { id: 'other', group: 'c' }))
    await wait(mails.submit('last', { id: 'last', group: 'd' }))
    assert.match((await whyOf('last')) ?? '', /all workers are busy/)
    await wait(c.jobs<string>('mails').work(run, { runningMax: 2 }))
    assert.match((await whyOf('last')) ?? '', /runningMax \(2\)/)
  })

  it('retries the failed jobs that match a filter in batches, with few writes', async () => {
    const mails = b.jobs<Mail>('mails')
    const worker = await wait(
      mails.work(
        ({ customer }: Mail, run: JobRun) => {
          run.retryInMs = Number.POSITIVE_INFINITY
          throw new Error(customer % 2 === 0 ? 'even' : 'odd')
        },
        { capacity: 100 },
      ),
    )
    worker.on('failed', () => {})
    const jobs = Array.from({ length: 240 }, (_, customer) =>
      mails.submit({ customer }, customer === 1 ? { id: 'of its own' } : {}),
    )
    for (const job of await wait(Promise.all(jobs))) await wait(job.result().catch(() => {}))
    await wait(worker.close())
    await wait(mails.pause())
    const counts = async (): Promise<readonly number[]> => {
      await wait(b.sync())
      const { waiting, failed } = await wait(mails.counts())
      return [waiting, failed]
    }
    await wait(operator.sync())
    const before = BigInt(operator.overview().lastZxid)
    const part = await wait(operator.retryJobs('mails', { error: 'odd', reason: 'the server is back' }))
    assert.ok(part.after !== undefined && part.changed > 50 && part.changed < 150)
    assert.deepEqual(await counts(), [part.changed, 240 - part.changed])
    let changed = 0
    for (let next = part; next.after !== undefined; changed += next.changed)
      next = await wait(operator.retryJobs('mails', { error: 'odd', after: next.after }))
    assert.equal(part.changed + changed, 120)
    assert.equal((await wait(operator.jobAction('mails', 'retry'))).changed, 120)
    assert.deepEqual(await counts(), [240, 0])
    // The count includes writes for the session, the audit records and the log clock.
    assert.ok(BigInt(operator.overview().lastZxid) - before < 60n)
    const retries = (await wait(operator.recentChanges())).filter(({ action }) => action === 'retry')
    assert.deepEqual(
      retries.map(({ reason }) => reason),
      [undefined, 'the server is back'],
    )
    // A malformed filter must not match all jobs.
    for (const wrong of [{ since: Number.NaN }, { error: 5 }, { until: '2026-03-29' }])
      await assert.rejects(wait(operator.retryJobs('mails', wrong as object)), TypeError)
  })

  it('retries jobs with their original ACL', async () => {
    const acl = [{ scheme: 'digest', id: 'ann:x', permissions: 'cdrwa' }]
    await fail(b, ['no mailbox'])
    await wait(b.setAcl('/jobs/mails/failed', acl))
    // Empty parent nodes are eventually removed, so simulate that here.
    await wait(b.delete('/jobs/mails/items').catch(() => {}))
    await wait(operator.retryJobs('mails'))
    await wait(operator.sync())
    const [name = ''] = (await wait(operator.children('/jobs/mails/items'))).children.map((one) => one.name)
    assert.deepEqual((await wait(operator.node(`/jobs/mails/items/${name}`))).acl?.[0]?.id, 'ann:x')
  })
})

describe('grouping job failures by error (errorSums)', () => {
  it('starts a new group when failures with the same error are more than an hour apart', () => {
    const hour = 3_600_000
    const at = (time: number, error: string) => ({ at: time, error })
    const failures = [at(5 * hour, 'timeout'), at(0, 'timeout'), at(hour, 'timeout'), at(hour, 'no mailbox')]
    assert.deepEqual(errorSums(failures), [
      { error: 'timeout', count: 2, since: 0, until: hour },
      { error: 'no mailbox', count: 1, since: hour, until: hour },
      { error: 'timeout', count: 1, since: 5 * hour, until: 5 * hour },
    ])
  })
})

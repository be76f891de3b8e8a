/** Concurrent calls on a job queue must share log entries, and still succeed or fail one by one. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { bucketOf } from '../../../lib/core/jobs/records/kept-ids.ts'
import type { Coord, JobRun } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const codeOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: { code: string }) => error.code)

async function countEntries(coord: Coord<unknown>, act: () => Promise<unknown>): Promise<number> {
  const mark = async (): Promise<bigint> =>
    (await coord.createWithStat('/mark-', 0, { mode: 'persistent-sequential' })).stat.czxid
  const before = await mark()
  await act()
  return Number((await mark()) - before) - 1
}

const start = () => createTestEnsemble({ size: 1, valueEncoding: 'json' })

describe('concurrent cancellations', () => {
  afterEach(() => mock.restoreAll())

  it('share log entries and reads', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    await ensemble.until(Promise.all(range(250).map((at) => mails.submit(at, { id: `${at}` }))))
    const reads = mock.method(coord.recipeContext().session, 'exists')
    const cancel = () => Promise.all(range(240).map((at) => mails.job(`${at}`).cancel()))
    assert.equal(await ensemble.until(countEntries(coord, cancel)), 3)
    assert.equal(reads.mock.callCount(), 3)
    assert.equal((await ensemble.until(mails.counts())).waiting, 10)
  })

  it('fail one by one', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    for (const id of ['a', 'hidden', 'b', 'aborted']) await ensemble.until(mails.submit(1, { id }))
    await ensemble.until(
      coord.setAcl('/jobs/mails/items/hidden', [{ scheme: 'world', id: 'anyone', permissions: 'a' }]),
    )
    const aborting = new AbortController()
    const calls = ['a', 'hidden', 'x'.repeat(20_000), 'b'].map((id) => mails.job(id).cancel())
    calls.push(mails.job('aborted').cancel({ signal: aborting.signal }))
    aborting.abort()
    const [a, hidden, long, b, aborted] = await ensemble.until(Promise.all(calls.map(codeOf)))
    assert.deepEqual([a, hidden, b, aborted], [undefined, 'COORD_NO_AUTH', undefined, 'ABORT_ERR'])
    assert.match(String(long), /^COORD_/)
    assert.deepEqual((await ensemble.until(coord.getChildren('/jobs/mails/items'))).children, ['aborted', 'hidden'])
  })

  it('keep their order with events', async () => {
    await using ensemble = await start()
    const job = await ensemble.until(ensemble.coords[0].jobs('mails').submit(1))
    const calls = [job.send('early'), job.send('large', 'x'.repeat(9000)), job.cancel(), job.send('late')]
    assert.deepEqual(await ensemble.until(Promise.all(calls.map(codeOf))), [true, true, undefined, 'COORD_NO_NODE'])
  })

  it('wake each job and parent once, and leave no history behind', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs<string>('mails')
    const children = new Map<string, string>()
    const send = async (kind: string, run: JobRun): Promise<unknown> => {
      if (kind === 'parent') return codeOf(run.child('child', mails, `of ${run.id}`))
      children.set(kind, run.id)
      return [await run.waitFor('a'), await run.waitFor('b')]
    }
    await ensemble.until(mails.work(send, { capacity: 10 }))
    const ids = ['approved', 'orphaned', 'cancelled']
    const parents = await ensemble.until(Promise.all(ids.map((id) => mails.submit('parent', { id }))))
    const late = await ensemble.until(mails.submit('late', { delayMs: 60_000 }))
    await ensemble.advance(5000)
    const childOf = (id: string) => mails.job(children.get(`of ${id}`) as string)
    const calls = (): Promise<unknown>[] => [
      ...ids.flatMap((id) => [childOf(id).send('b', 2), childOf(id).send('a', 1), childOf(id).send('a', 3)]),
      late.send('a'),
      ...[late, childOf('orphaned'), childOf('cancelled'), mails.job('cancelled')].map((job) => job.cancel()),
    ]
    await ensemble.until(Promise.all(calls()))
    const results = await ensemble.until(Promise.all(parents.map((job) => codeOf(job.result()))))
    assert.deepEqual(results, [[1, 2], 'COORD_STEP_FAILED', 'COORD_JOB_FAILED'])
    assert.equal((await ensemble.until(coord.exists('/jobs/mails/steps')))?.numChildren ?? 0, 0)
  })
})

describe('the progress reports of concurrent jobs', () => {
  /** Runs 20 jobs with 5 reports each, and resolves with the number of entries. */
  async function runReporting(coord: Coord<unknown>): Promise<number> {
    const mails = coord.jobs<number>('mails')
    const send = async (value: number, run: JobRun): Promise<unknown> => {
      for (const at of range(5)) await run.report([value, at])
      return (await mails.job(run.id).status())?.report
    }
    await mails.work(send, { capacity: 20 })
    return countEntries(coord, () =>
      Promise.all(range(20).map(async (at) => assert.deepEqual(await (await mails.submit(at)).result(), [at, 4]))),
    )
  }

  it('share log entries', async () => {
    await using ensemble = await start()
    const entries = await ensemble.until(runReporting(ensemble.coords[0]))
    assert.ok(entries <= 8, `${entries} entries`)
  })

  it('share log entries although two workers of a process take turns', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    const runs: JobRun[][] = [[], []]
    const keep = (own: JobRun[]) => (_: unknown, run: JobRun) => ensemble.sleep(own.push(run) + 5000)
    for (const own of runs) await ensemble.until(mails.work(keep(own), { capacity: 10 }))
    await ensemble.until(Promise.all(range(20).map((at) => mails.submit(at))))
    await ensemble.advance(1000)
    const report = () => Promise.all(range(20).map(async (at) => runs[at % 2]?.[at >> 1]?.report(at)))
    assert.equal(await ensemble.until(countEntries(coord, report)), 2)
    await ensemble.advance(5000)
  })

  it('do not wait through an outage', async () => {
    const options = { valueEncoding: 'json', requestTimeoutMs: 1000, sessionTimeoutMs: 60_000 } as const
    await using ensemble = await createTestEnsemble({ size: 3, ...options })
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    const codes: unknown[] = []
    const send = async (delayMs: number, run: JobRun): Promise<void> => {
      await ensemble.sleep(1000 + delayMs)
      // This job's outcome is sent again until the outage ends.
      if (delayMs !== 100) codes.push(await codeOf(run.report(1)))
    }
    await ensemble.until(mails.work(send, { capacity: 5 }))
    await ensemble.until(Promise.all([0, 100, 200, 2500].map((ms) => mails.submit(ms))))
    await ensemble.advance(500)
    ensemble.partition([coord], ensemble.coords.slice(1))
    await ensemble.advance(5000)
    assert.match(codes.join(), /^COORD_\w+,COORD_\w+,COORD_\w+$/)
    ensemble.heal()
  })

  for (const sinceMs of [100, 3000, 7000])
    it(`fail no later than a plain write, behind a batch that is sent ${sinceMs} ms into an outage`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', sessionTimeoutMs: 60_000 })
      const [coord] = ensemble.coords
      const mails = coord.jobs<number>('mails')
      const runs: JobRun[] = []
      const send = (_: number, run: JobRun): Promise<void> => ensemble.sleep(runs.push(run) * 50_000)
      await ensemble.until(mails.work(send))
      await ensemble.until(mails.submit(1))
      await ensemble.advance(500)
      ensemble.partition([coord], ensemble.coords.slice(1))
      await ensemble.advance(sinceMs)
      const batch = codeOf(mails.submit(2))
      await ensemble.advance(100)
      const failedAt = (call: Promise<unknown>): Promise<number> => assert.rejects(call).then(() => ensemble.now)
      const calls = [failedAt((runs[0] as JobRun).report(1)), failedAt(coord.setData('/', 1)), batch] as const
      const [report, write] = await ensemble.until(Promise.all(calls))
      assert.ok(report <= write, `the report failed ${report - write} ms later`)
      ensemble.heal()
    })

  it('are rejected one by one for a quota, an ACL, their size or a lost assignment', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs<string>('mails')
    const worker = mails.work(
      async (kind, run) => {
        if (kind === 'denied') await coord.setAcl(run.path, [{ scheme: 'world', id: 'anyone', permissions: 'r' }])
        await ensemble.sleep(100)
        if (kind === 'lost') coord.delete(run.path).catch(assert.fail)
        const bytes = { quota: 60_000, huge: 2_000_000 }[kind] ?? 1
        codes[kind] ??= (await codeOf(run.report('x'.repeat(bytes)))) ?? 'written'
      },
      { capacity: 5 },
    )
    const codes: Record<string, unknown> = {}
    await ensemble.until(worker)
    await ensemble.until(coord.setQuota('/jobs', { hardBytes: 50_000 }))
    await ensemble.until(Promise.all(['plain', 'quota', 'denied', 'huge', 'lost'].map((kind) => mails.submit(kind))))
    await ensemble.advance(1000)
    assert.deepEqual(codes, {
      plain: 'written',
      quota: 'COORD_QUOTA_EXCEEDED',
      denied: 'COORD_NO_AUTH',
      huge: 'COORD_TOO_LARGE',
      lost: 'COORD_LOCK_LOST',
    })
  })
})

describe('delayed jobs', () => {
  it('start on an idle worker in the order of their due times, however close those are', async () => {
    await using ensemble = await start()
    const mails = ensemble.coords[0].jobs<number>('mails')
    const started: number[] = []
    await ensemble.until(mails.work((ms) => void started.push(ms), { capacity: 10 }))
    await ensemble.until(Promise.all([109, 106, 103, 100].map((ms) => mails.submit(ms, { delayMs: ms }))))
    await ensemble.advance(1000)
    assert.deepEqual(started, [100, 103, 106, 109])
  })

  it('start on a worker without steps, while a job with steps waits for the busy one', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    await ensemble.until(mails.work((ms) => ensemble.sleep(ms)))
    await ensemble.until(mails.submit(5000))
    await ensemble.until(mails.submit(0).then((job) => job.send('approval')))
    // A worker behind the ZooKeeper gateway registers like this.
    await ensemble.until(
      coord.multi([
        { type: 'create', path: '/jobs/mails/inbox/plain' },
        {
          type: 'create',
          path: '/jobs/mails/workers/plain',
          data: { takesJobs: true, capacity: 1 },
          mode: 'ephemeral',
        },
      ]),
    )
    await ensemble.until(mails.submit(0, { id: 'urgent', delayMs: 100, priority: -1 }))
    await ensemble.advance(1000)
    assert.deepEqual((await ensemble.until(coord.getChildren('/jobs/mails/inbox/plain'))).children, ['urgent'])
    await ensemble.advance(5000)
  })

  it('take no entries while all workers are busy, and start once one is free', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    await ensemble.until(mails.work((ms) => ensemble.sleep(ms)))
    await ensemble.until(mails.submit(5000))
    await ensemble.until(Promise.all(range(20).map((at) => mails.submit(0, { delayMs: 100 * at }))))
    await ensemble.until(mails.submit(0, { delayMs: 8000 }))
    assert.equal(await ensemble.until(countEntries(coord, () => ensemble.sleep(3000))), 0)
    await ensemble.advance(6000)
    assert.deepEqual(await ensemble.until(mails.counts()), { waiting: 0, running: 0, failed: 0 })
  })
})

describe('a burst of submissions', () => {
  it('takes one entry for 250 jobs, and omits the aborted ones', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    await ensemble.until(mails.submit(0))
    const submit = (): Promise<unknown> => {
      const aborting = new AbortController()
      const calls = range(1500).map((at) => mails.submit(at, { signal: at % 3 === 0 ? aborting.signal : undefined }))
      aborting.abort()
      return Promise.allSettled(calls)
    }
    assert.equal(await ensemble.until(countEntries(coord, submit)), 4)
    assert.equal((await ensemble.until(mails.counts())).waiting, 1001)
  })

  it('lets each kept id of a node expire in its own time', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    const other = range(100_000).find((at) => bucketOf(`${at}`) === bucketOf('first'))
    const isNew = async (id: string): Promise<unknown> => {
      const job = await mails.submit(1, { id, idKeptMs: 10_000 })
      await mails.job(id).cancel()
      return job.isNew
    }
    await ensemble.until(isNew('first'))
    await ensemble.advance(6000)
    await ensemble.until(isNew(`${other}`))
    // An import or export makes one write for each version.
    assert.equal((await ensemble.until(coord.exists(`/jobs/mails/taken/${bucketOf('first')}`)))?.version, 0)
    assert.equal(await ensemble.until(isNew('first')), false)
    await ensemble.advance(6000)
    assert.deepEqual([await ensemble.until(isNew(`${other}`)), await ensemble.until(isNew('first'))], [false, true])
    await ensemble.advance(12_000)
    assert.equal(await ensemble.until(coord.exists(`/jobs/mails/taken/${bucketOf('first')}`)), undefined)
  })
})

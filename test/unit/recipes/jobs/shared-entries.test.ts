/** Concurrent calls on a job queue must share log entries, and still succeed or fail one by one. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { bucketOf } from '../../../../lib/core/jobs/records/kept-ids.ts'
import { type Coord, type JobRun, joinEnsemble } from '../../../../lib/index.ts'
import { createTestEnsemble } from '../../../../lib/testing/index.ts'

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

  it('are ordinary writes at feature level 11', async () => {
    await using coord = await joinEnsemble({ compatibleWith: '0.13.0', valueEncoding: 'json' })
    assert.ok((await runReporting(coord)) > 100)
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

describe('jobs that become due shortly after each other', () => {
  it('start together, never early and at most 10 ms late', async () => {
    await using ensemble = await start()
    const [coord] = ensemble.coords
    const mails = coord.jobs<number>('mails')
    const lateMs = new Map<number, number>()
    const { clock } = coord.recipeContext()
    let submittedAt = 0
    await ensemble.until(mails.work((ms) => void lateMs.set(ms, clock.now() - submittedAt - ms), { capacity: 100 }))
    const runAll = async (): Promise<void> => {
      submittedAt = clock.now()
      await Promise.all([...range(100).map((at) => 100 + at), 503].map((ms) => mails.submit(ms, { delayMs: ms })))
      await ensemble.sleep(1000)
    }
    const entries = await ensemble.until(countEntries(coord, runAll))
    assert.ok(entries <= 30, `${entries} entries`)
    assert.equal(lateMs.size, 101)
    // The first job shows how long the submission and a start take.
    const lagMs = lateMs.get(100) as number
    assert.ok(Math.abs((lateMs.get(503) as number) - lagMs) < 1)
    assert.deepEqual(
      [...lateMs].filter(([, ms]) => ms < 0 || ms > lagMs + 10),
      [],
    )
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

  it('rewrites the node of a kept id, and each of its ids expires in its own time', async () => {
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
    assert.equal((await ensemble.until(coord.exists(`/jobs/mails/taken/${bucketOf('first')}`)))?.version, 1)
    assert.equal(await ensemble.until(isNew('first')), false)
    await ensemble.advance(6000)
    assert.deepEqual([await ensemble.until(isNew(`${other}`)), await ensemble.until(isNew('first'))], [false, true])
    await ensemble.advance(12_000)
    assert.equal(await ensemble.until(coord.exists(`/jobs/mails/taken/${bucketOf('first')}`)), undefined)
  })
})

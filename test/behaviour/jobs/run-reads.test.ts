/** A run must not read nodes whose content it already knows. On a socket, each such read costs a round trip. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { Coord, JobRun } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

/** Returns a function that lists the paths matching `pattern` that the coord has read since this call. */
function watchReads(coord: Coord<unknown>, pattern: RegExp): () => readonly string[] {
  const { session } = coord.recipeContext()
  const methods = [mock.method(session, 'getData'), mock.method(session, 'exists')]
  return () =>
    methods
      .flatMap((method) => method.mock.calls.map((call) => `${call.arguments[0]}`))
      .filter((path) => pattern.test(path))
}

describe('the reads of a run', () => {
  afterEach(() => mock.restoreAll())

  it('do not include the assignment when a job reports its progress', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    await ensemble.until(
      mails.work(async (_, run) => {
        for (const percent of [10, 50, 90]) await run.report(percent)
        await ensemble.sleep(60_000)
      }),
    )
    const reads = watchReads(coord, /\/inbox\/.+\/ann$/)
    const job = await ensemble.until(mails.submit(1, { id: 'ann' }))
    await ensemble.advance(1000)
    assert.deepEqual(reads(), [])
    assert.equal((await ensemble.until(job.status()))?.report, 90)
  })

  it('let a report keep the fields that others have added to the assignment', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const mails = coord.jobs('mails')
    await ensemble.until(
      mails.work(async (_, run) => {
        await run.report(1)
        await coord.setData(run.path, { ...Object((await coord.getData(run.path)).data), added: true })
        await run.report(2)
        await run.report(3)
        const { added, report } = Object((await coord.getData(run.path)).data)
        return [added, report]
      }),
    )
    const job = await ensemble.until(mails.submit(1))
    assert.deepEqual(await ensemble.until(job.result()), [true, 3])
  })

  it('do not include the empty history of a child job, which still receives an early event', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const [orders, mails] = [coord.jobs('orders'), coord.jobs<string>('mails')]
    const send = async (kind: string, run: JobRun): Promise<unknown> => {
      if (kind === 'plain') return 'sent'
      await mails.job(run.id).send('approval', 'approved')
      return run.waitFor('approval')
    }
    await ensemble.until(mails.work(send))
    await ensemble.until(orders.work((kind, run) => run.child('mail', mails, String(kind))))
    const reads = watchReads(coord, /\/mails\/(steps|items)\//)
    assert.equal(await ensemble.until(orders.submit('plain').then((job) => job.result())), 'sent')
    assert.deepEqual(reads(), [])
    assert.equal(await ensemble.until(orders.submit('waiting').then((job) => job.result())), 'approved')
  })

  for (const [reports, expected] of [
    [0, 0],
    [5, 2],
  ] as const)
    it(`look for the report of a task ${expected} times if it reports ${reports} times`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
      const [coord] = ensemble.coords
      const tasks = coord.workers('/imports')
      await ensemble.until(
        tasks.work(async (_, run) => {
          for (let count = 0; count < reports; count += 1) await run.report(count)
        }),
      )
      const reads = watchReads(coord, /\/report$/)
      await ensemble.until(tasks.submit(1))
      await ensemble.advance(1000)
      assert.equal(reads().length, expected)
      assert.deepEqual((await ensemble.until(tasks.status())).tasks, [])
    })
})

describe('a progress report whose event arrives after the run has ended', () => {
  afterEach(() => mock.restoreAll())

  it('does not start the job again', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const { session } = coord.recipeContext()
    const openStream = session.openStream.bind(session)
    // A stream lags behind the session's replies, for example while it waits for a pull.
    const lagging: typeof openStream = (request, listener) => {
      let delivered = Promise.resolve()
      const onEvents: typeof listener.onEvents = (events, through) => {
        for (const event of events)
          delivered = delivered.then(() => ensemble.sleep(100)).then(() => listener.onEvents([event], through))
      }
      return openStream(request, { ...listener, onEvents })
    }
    mock.method(session, 'openStream', lagging)
    const mails = coord.jobs('mails')
    let runs = 0
    const worker = await ensemble.until(
      mails.work(async (_, run) => {
        runs += 1
        await run.report(50)
        run.retryInMs = 60_000
        throw new Error('down')
      }),
    )
    worker.on('failed', () => {})
    await ensemble.until(mails.submit(1))
    await ensemble.advance(5000)
    assert.equal(runs, 1)
  })
})

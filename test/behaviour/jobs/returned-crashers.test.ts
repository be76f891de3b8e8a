/** A worker that returns a job has not shown that the job is harmless, so the job keeps its count of crashes. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord, JobRun } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { collectWarnings } from '../../support/warnings.ts'

type Ensemble = Awaited<ReturnType<typeof open>>
type Interlude = (ensemble: Ensemble, coord: Coord<unknown>) => Promise<unknown>

const open = () => createTestEnsemble({ size: 1, seed: 1, durable: true, valueEncoding: 'json' })
const untilAborted = (_value: unknown, { signal }: JobRun) => once(signal, 'abort')

/** Returns how long the job waits after its third crash, if `interlude` follows the second. */
async function waitAfterThirdCrash(interlude: Interlude): Promise<number> {
  using _ = collectWarnings()
  await using ensemble = await open()
  let [coord] = ensemble.coords
  await ensemble.until(coord.jobs('exports').submit('all', { id: 'all' }))
  let waitedMs = 0
  for (let crashes = 0; crashes <= 3; crashes += 1) {
    if (crashes === 2) await interlude(ensemble, coord)
    const since = ensemble.now
    const started = new Promise((resolve) => {
      void coord.jobs('exports').work((_value, run) => new Promise(() => resolve(run.report('started'))))
    })
    await ensemble.until(started, 600_000)
    waitedMs = ensemble.now - since
    coord = await ensemble.restart(coord)
  }
  return waitedMs
}

const shutDownAfter =
  (ms: number): Interlude =>
  async (ensemble, coord) => {
    await ensemble.advance(30_000)
    const worker = await ensemble.until(coord.jobs('exports').work(untilAborted, { graceMs: 100 }))
    await ensemble.advance(ms)
    await ensemble.until(worker.close())
  }

const interludes: Record<string, Interlude> = {
  'a shutdown has cut a run short': shutDownAfter(1000),

  async 'a worker has closed before starting it'(ensemble, coord) {
    const jobs = coord.jobs('exports')
    await ensemble.until(jobs.pause())
    const worker = await ensemble.until(jobs.work(untilAborted, { graceMs: 0 }))
    await ensemble.advance(30_000)
    await ensemble.until(Promise.all([jobs.resume(), worker.close()]))
  },

  async 'a worker that keeps failing has declined it'(ensemble, coord) {
    const jobs = coord.jobs('exports')
    await ensemble.until(jobs.submit('long', { id: 'long' }))
    const busy = await ensemble.until(jobs.work(untilAborted, { capacity: 1, graceMs: 100 }))
    const broken = await ensemble.until(
      jobs.work((_value, run) => {
        run.retryInMs = Number.POSITIVE_INFINITY
        throw new Error('no database')
      }),
    )
    broken.on('failed', () => {})
    for (let count = 0; count < 10; count += 1) await ensemble.until(jobs.submit(count))
    const isDeclined = async () => Object((await coord.getData('/jobs/exports/items/all/run')).data).isDeclined
    const end = ensemble.now + 30_000
    while (!(await ensemble.until(isDeclined()))) {
      assert.ok(ensemble.now < end, 'the job was not declined')
      await ensemble.advance(100)
    }
    await ensemble.until(Promise.all([broken.close(), busy.close(), jobs.job('long').cancel()]))
  },
}

describe('a job that keeps crashing its process @slow', () => {
  for (const [name, interlude] of Object.entries(interludes))
    it(`waits for minutes after the third crash, although ${name}`, async () => {
      const waitedMs = await waitAfterThirdCrash(interlude)
      assert.ok(waitedMs > 120_000, `it ran again after ${waitedMs} ms`)
    })

  it('starts a new count after a run that has lasted a minute', async () => {
    assert.ok((await waitAfterThirdCrash(shutDownAfter(61_000))) < 60_000)
  })
})

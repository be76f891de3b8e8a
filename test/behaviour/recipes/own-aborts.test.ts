/** A schedule or singleton without a `failed` listener warns of its failures, but not of being stopped. */
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type Coord, type Held, setWarningHandler } from '../../../lib/index.ts'
import { runJob } from '../../../lib/recipes/schedules/schedule-run.ts'
import { instead } from '../../support/instead.ts'
import { createTestEnsemble } from '../modes/mode.ts'

type Work = (holder: Pick<Held, 'signal'>) => unknown

const recipes: Readonly<Record<string, (coord: Coord, work: Work) => unknown>> = {
  schedule: (coord, work) => coord.schedule('report', { everyMs: 1000 }, work),
  singleton: (coord, work) => coord.singleton('feed', work),
}

const untilAborted = (signal: AbortSignal): Promise<unknown> => once(new EventEmitter(), 'never', { signal })
const bareAbortError = (): Error => Object.assign(new Error('aborted'), { code: 'ABORT_ERR' })
const timeOut = (): Promise<unknown> => untilAborted(AbortSignal.abort(new DOMException('too late', 'TimeoutError')))

const shutdown = AbortSignal.abort(new Error('shutting down'))

const works: readonly (readonly [title: string, warns: boolean, work: Work])[] = [
  ['its own timeout', true, timeOut],
  ['a new error in each run', true, () => untilAborted(AbortSignal.abort(new Error('too slow')))],
  ['a shutdown with an error', false, () => untilAborted(shutdown)],
  ['a shutdown whose reason is a string', false, () => untilAborted(AbortSignal.abort('SIGTERM'))],
  ['an abort without a cause', false, () => Promise.reject(bareAbortError())],
  ['a plain abort()', false, () => untilAborted(AbortSignal.abort())],
  ['the end of its term', false, ({ signal }) => untilAborted(signal).catch(() => Promise.reject(bareAbortError()))],
]

describe('a function that rejects with an AbortError @slow', () => {
  afterEach(() => setWarningHandler(undefined))

  for (const [recipe, start] of Object.entries(recipes))
    for (const [title, warns, work] of works)
      it(`${warns ? 'warns' : 'does not warn'} after ${title} in a ${recipe}`, async () => {
        const codes = new Set<string>()
        setWarningHandler(({ code }) => codes.add(code))
        await using ensemble = await createTestEnsemble({ size: 1 })
        let starts = 0
        start(ensemble.coords[0], (holder) => {
          starts += 1
          return work(holder)
        })
        await ensemble.advance(1500)
        ensemble.expireSession(ensemble.coords[0])
        await ensemble.advance(15_000)
        assert.ok(starts >= 2)
        assert.equal(codes.has('COORD_WARN_UNHANDLED_FAILURE'), warns)
      })

  it("does not warn if a singleton's cleanup times out after its term has ended", async () => {
    const codes = new Set<string>()
    setWarningHandler(({ code }) => codes.add(code))
    await using ensemble = await createTestEnsemble({ size: 1 })
    let starts = 0
    ensemble.coords[0].singleton('feed', ({ signal }) => {
      starts += 1
      return untilAborted(signal).catch(timeOut)
    })
    await ensemble.advance(1500)
    ensemble.expireSession(ensemble.coords[0])
    await ensemble.advance(15_000)
    assert.deepEqual([starts, codes.has('COORD_WARN_UNHANDLED_FAILURE')], [2, false])
  })

  it('fails with COORD_TIMEOUT if a scheduled run notices its timeout before the timer', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const term = await ensemble.until(ensemble.coords[0].lock('/term'))
    let now = 0
    const clock = instead(ensemble.coords[0].recipeContext().clock, { now: () => now })
    const run = runJob(
      { clock, term, token: 1n, scheduledAt: new Date(0), timeoutMs: 100 },
      () => {},
      (firing) => {
        now = 200
        firing.assertHeld()
      },
    )
    await assert.rejects(run, { code: 'COORD_TIMEOUT' })
  })
})

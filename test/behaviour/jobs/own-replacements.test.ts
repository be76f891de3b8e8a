/** A job's own replacement does nothing once another caller has cancelled or replaced the job. */
import assert from 'node:assert/strict'
import { AsyncResource } from 'node:async_hooks'
import type { JobRun, Jobs } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { testWith } from '../../support/with-fixture.ts'
import { jobsWith } from './jobs-with.ts'

const open = () => createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: 1 })
const test = testWith(open)
type Ensemble = Awaited<ReturnType<typeof open>>
type Queues = [Jobs<unknown>, Jobs<unknown>, Jobs<unknown>]

const backends = {
  dispatcher: ({ coords }: Ensemble) => coords.map((coord) => coord.jobs('mails')) as Queues,
  'elected master': ({ coords }: Ensemble) => coords.map((coord) => jobsWith(coord, { level: 0 })) as Queues,
}
const next = { id: 'x', replace: true, delayMs: 5000 }
const outbox = AsyncResource.bind((call: () => Promise<unknown>) => call())

type Round = (run: JobRun, slow: () => Promise<void>, queues: Queues) => Promise<unknown>
const rounds: Record<string, Round> = {
  'its function': (_, slow, [jobs]) => slow().then(() => jobs.submit('own', next)),
  'another client': (_, slow, [, , jobs]) => slow().then(() => jobs.submit('own', next)),
  'a callback queue with its signal': ({ signal }, slow, [jobs]) =>
    slow().then(() => outbox(() => jobs.submit('own', { ...next, signal }))),
  'a call that it does not await': (_, slow, [jobs]) => slow().then(() => void jobs.submit('own', next)),
  'a step': (run, slow, [jobs]) =>
    run.step('renew', () => slow().then(() => void jobs.submit('own', next).catch(() => {}))),
}

for (const [backend, queuesOf] of Object.entries(backends))
  describe(`a job's own replacement, with the ${backend} @slow`, () => {
    for (const [source, round] of Object.entries(rounds)) {
      if (source === 'a step' && backend !== 'dispatcher') continue
      for (const change of ['cancellation', 'edit'])
        test(`from ${source} undoes no ${change}, whenever that arrives`, async (ensemble) => {
          using _ = collectWarnings()
          const queues = queuesOf(ensemble)
          const [jobs, web] = queues
          let onStart = (): void => {}
          let values: unknown[] = []
          const work = async (value: unknown, run: JobRun) => {
            values.push(value)
            if (value !== 'first') return
            onStart()
            await round(run, () => ensemble.sleep(100), queues)
          }
          await ensemble.until(jobs.work(work))
          for (const ms of [50, ...Array.from({ length: 24 }, (_, at) => 88 + at)]) {
            const changed = new Promise<void>((resolve) => {
              onStart = resolve
            })
              .then(() => ensemble.sleep(ms))
              .then<unknown>(() => (change === 'edit' ? web.submit('edited', next) : web.job('x').cancel()))
            values = []
            await ensemble.until(Promise.all([web.submit('first', { id: 'x' }), changed]))
            await ensemble.advance(8000)
            assert.deepEqual(values, change === 'edit' ? ['first', 'edited'] : ['first'], `after ${ms} ms`)
          }
        })
    }

    const lastRounds: Record<string, (jobs: Jobs<unknown>) => unknown> = {
      'is not awaited': (jobs) => void jobs.submit('last', next),
      'is not awaited before the last attempt fails': (jobs) => {
        void jobs.submit('last', next)
        throw new Error('the feed is down')
      },
      'follows another': (jobs) => jobs.submit('early', next).then(() => jobs.submit('last', next)),
      'runs beside another': (jobs) => Promise.all([jobs.submit('early', next), jobs.submit('last', next)]),
      'follows its own cancellation': (jobs) =>
        jobs
          .job('x')
          .cancel()
          .then(() => jobs.submit('last', next)),
    }
    for (const [title, round] of Object.entries(lastRounds))
      test(`takes effect if it ${title}`, async (ensemble) => {
        using _ = collectWarnings()
        const [jobs] = queuesOf(ensemble)
        const values: unknown[] = []
        const work = async (value: unknown) => void (values.push(value) === 1 && (await round(jobs)))
        await ensemble.until(jobs.work(work, { attempts: 1 }))
        await ensemble.until(jobs.submit('first', { id: 'x' }))
        await ensemble.advance(20_000)
        assert.deepEqual(values, ['first', 'last'])
      })

    const abortedCalls: Record<string, (jobs: Jobs<unknown>, signal: AbortSignal) => Promise<unknown>> = {
      replacement: (jobs, signal) => jobs.submit('early', { ...next, signal }),
      cancellation: (jobs, signal) => jobs.job('x').cancel({ signal }),
    }
    for (const [title, call] of Object.entries(abortedCalls))
      for (const isCancelled of title === 'replacement' ? [false, true] : [false])
        test(`${isCancelled ? 'undoes no cancellation' : 'takes effect'} after an aborted ${title}`, async (ensemble) => {
          using _ = collectWarnings()
          const [jobs, web] = queuesOf(ensemble)
          let values: unknown[] = []
          let abortMs = 0
          const work = async (value: unknown) => {
            if (values.push(value) > 1) return
            const stop = new AbortController()
            await Promise.allSettled([call(jobs, stop.signal), ensemble.sleep(abortMs).then(() => stop.abort())])
            await ensemble.sleep(100)
            if (isCancelled) await outbox(() => web.job('x').cancel())
            await jobs.submit('last', next)
          }
          await ensemble.until(jobs.work(work))
          for (; abortMs < 10; abortMs += 1) {
            values = []
            await ensemble.until(web.submit('first', { id: 'x' }))
            await ensemble.advance(8000)
            assert.deepEqual(values, isCancelled ? ['first'] : ['first', 'last'], `after ${abortMs} ms`)
          }
        })

    test('takes effect after its last attempt has timed out', async (ensemble) => {
      using _ = collectWarnings()
      const [jobs] = queuesOf(ensemble)
      const values: unknown[] = []
      const work = async (value: unknown) => {
        if (values.push(value) === 1) await ensemble.sleep(50_000).then(() => jobs.submit('last', next))
      }
      await ensemble.until(jobs.work(work, { attempts: 1, timeoutMs: 1000 }))
      await ensemble.until(jobs.submit('first', { id: 'x' }))
      await ensemble.advance(60_000)
      assert.deepEqual(values, ['first', 'last'])
    })

    test('resolves with isNew: false if it is late, and the run goes on', async (ensemble) => {
      const [jobs, web] = queuesOf(ensemble)
      const seen: unknown[] = []
      const work = async (value: unknown) => {
        seen.push(value)
        if (value === 'first') seen.push((await ensemble.sleep(1000).then(() => jobs.submit('own', next))).isNew)
      }
      await ensemble.until(jobs.work(work))
      await ensemble.until(web.submit('first', { id: 'x' }))
      await ensemble.advance(500)
      await ensemble.until(web.submit('edited', next))
      await ensemble.advance(20_000)
      assert.deepEqual(seen, ['first', false, 'edited'])
    })
  })

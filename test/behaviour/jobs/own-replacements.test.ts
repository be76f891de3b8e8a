/** A job's own replacement does nothing once another caller has cancelled or replaced the job. */
import assert from 'node:assert/strict'
import { AsyncResource } from 'node:async_hooks'
import type { JobRun, Jobs, JobWorkOptions } from '../../../lib/recipes/index.ts'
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

/** Makes a call whose signal aborts after `ms` or, with 0, before anything is sent. Resolves with whether it succeeded. */
function within(ensemble: Ensemble, ms: number, call: (signal: AbortSignal) => Promise<unknown>): Promise<boolean> {
  const stop = new AbortController()
  const called = call(stop.signal)
  if (ms === 0) stop.abort()
  else void ensemble.sleep(ms).then(() => stop.abort())
  return called.then(
    () => true,
    () => false,
  )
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

    type Replace = (value: string, abortMs: number) => Promise<boolean>

    /** Runs `round` once for each abort time up to 9 ms, and checks the values with which the job runs. */
    async function checkRounds(
      ensemble: Ensemble,
      expected: readonly string[],
      round: (abortMs: number, replace: Replace, queues: Queues) => Promise<unknown>,
      options: JobWorkOptions = {},
    ): Promise<void> {
      using _ = collectWarnings()
      const queues = queuesOf(ensemble)
      const [jobs, web] = queues
      const replace: Replace = (value, ms) => within(ensemble, ms, (signal) => jobs.submit(value, { ...next, signal }))
      let values: unknown[] = []
      let abortMs = 0
      const work = async (value: unknown) => void (values.push(value) === 1 && (await round(abortMs, replace, queues)))
      await ensemble.until(jobs.work(work, options))
      for (; abortMs < 10; abortMs += 1) {
        values = []
        await ensemble.until(web.submit('first', { id: 'x' }))
        await ensemble.advance(options.timeoutMs === undefined ? 8000 : 60_000)
        assert.deepEqual(values, expected, `after ${abortMs} ms`)
      }
    }

    for (const isEdited of [false, true])
      test(`${isEdited ? 'undoes no edit' : 'takes effect'} after several aborted replacements`, (ensemble) =>
        checkRounds(ensemble, ['first', isEdited ? 'edited' : 'last'], async (abortMs, replace, [jobs, web]) => {
          for (const ms of [0, abortMs, 0, 2 * abortMs, 3 * abortMs]) await replace('early', ms)
          if (isEdited) await outbox(() => web.submit('edited', next))
          await jobs.submit('last', next)
        }))

    test('takes effect although the time limit of one call is too short to try every key', (ensemble) =>
      checkRounds(ensemble, ['first', 'last'], async (abortMs, replace) => {
        for (let call = 0; call < 40; call += 1) await replace('early', 0)
        await replace('early', abortMs)
        for (let call = 0; call < 40; call += 1) if (await replace('last', 50)) return
      }))

    test('undoes no edit after an aborted cancellation', (ensemble) =>
      checkRounds(ensemble, ['first', 'edited'], async (abortMs, _, [jobs, web]) => {
        const isConfirmed = await within(ensemble, abortMs, (signal) => jobs.job('x').cancel({ signal }))
        await ensemble.sleep(100)
        await outbox(() => web.submit('edited', next))
        // After a confirmed cancellation, the run has no job, and its submission is an ordinary edit.
        if (!isConfirmed) await jobs.submit('last', next)
      }))

    test('takes effect after an aborted cancellation and an aborted replacement', (ensemble) =>
      checkRounds(ensemble, ['first', 'last'], async (abortMs, replace, [jobs]) => {
        await within(ensemble, 1, (signal) => jobs.job('x').cancel({ signal }))
        await ensemble.sleep(100)
        await replace('early', 2 * abortMs)
        await jobs.submit('last', next)
      }))

    test('takes effect after its last attempt has timed out and a replacement was aborted', (ensemble) =>
      checkRounds(
        ensemble,
        ['first', 'last'],
        async (abortMs, replace, [jobs]) => {
          await ensemble.sleep(50_000)
          await replace('early', 2 * abortMs)
          await jobs.submit('last', next)
        },
        { attempts: 1, timeoutMs: 1000 },
      ))

    if (backend === 'dispatcher')
      for (const source of ['its function', 'a step'])
        test(`from ${source} keeps only the unread event after several aborted replacements`, async (ensemble) => {
          using _ = collectWarnings()
          const [jobs, web] = queuesOf(ensemble)
          let seen: unknown[] = []
          let abortMs = 0
          const renew = async () => {
            for (const ms of [0, abortMs, 0])
              await within(ensemble, ms, (signal) => jobs.submit('early', { ...next, signal }))
            await jobs.submit('last', next)
          }
          const work = async (value: unknown, run: JobRun) => {
            if (value === 'first') {
              await run.waitFor('read')
              await (source === 'a step' ? run.step('renew', renew) : renew())
              return
            }
            const read = await run.waitFor('read', { timeoutMs: 100 }).catch(() => undefined)
            seen = [value, read, await run.waitFor('unread')]
          }
          await ensemble.until(jobs.work(work))
          for (; abortMs < 10; abortMs += 1) {
            seen = []
            const job = await ensemble.until(web.submit('first', { id: 'x' }))
            for (const name of ['unread', 'read']) await ensemble.until(job.send(name, name))
            await ensemble.advance(20_000)
            assert.deepEqual(seen, ['last', undefined, 'unread'], `after ${abortMs} ms`)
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

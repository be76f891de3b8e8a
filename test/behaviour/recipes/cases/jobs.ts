/** Test cases for every backend of job queues, shared by all stages. */
import assert from 'node:assert/strict'
import { jobs, type SubmitJobOptions, type Worker } from '../../../../lib/recipes/index.ts'
import { testWith } from '../../../support/with-fixture.ts'
import { aborted } from '../fixture.ts'
import type { OpenStage, Stage } from '../stage.ts'

const failed = { code: 'COORD_JOB_FAILED' }
const expectFailures = <T>(worker: Worker<T>) => worker.on('failed', () => {})

export function jobsBackendCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 2, valueEncoding: 'json' }), 'clients')

  describe('a job queue', () => {
    test("returns many jobs' results from another client", async (stage, [a, b]) => {
      await stage.until(b.jobs<number, number>('sums').work((value) => value * 2, { capacity: 4 }))
      const values = Array.from({ length: 20 }, (_, index) => index)
      const submitted = await stage.until(Promise.all(values.map((value) => a.jobs('sums').submit(value))))
      assert.deepEqual(
        await stage.until(Promise.all(submitted.map((job) => job.result()))),
        values.map((value) => value * 2),
      )
    })

    test('ignores a second job with an id, unless it is a replacement', async (stage, [client]) => {
      const mails = client.jobs<string, string>('mails')
      const submit = async (...args: Parameters<typeof mails.submit>) =>
        (await stage.until(mails.submit(...args))).isNew
      const kept = { id: 'kept', idKeptMs: 600_000 }
      assert.deepEqual([await submit('first', { id: 'ann' }), await submit('second', { id: 'ann' })], [true, false])
      assert.equal((await stage.until(mails.job('ann').status()))?.value, 'first')
      assert.deepEqual([await submit('third', { id: 'ann', replace: true }), await submit('once', kept)], [false, true])
      await stage.until(mails.work((value) => value))
      assert.equal(await stage.until(mails.job('ann').result()), 'third')
      assert.equal(await stage.until(mails.job('kept').result()), 'once')
      assert.deepEqual([await submit('again', { id: 'ann' }), await submit('twice', kept)], [true, false])
    })

    test('counts and lists its jobs, and shows their reports', async (stage, [client]) => {
      const mails = client.jobs<string>('mails')
      assert.deepEqual(await stage.until(mails.counts()), { waiting: 0, running: 0, failed: 0 })
      for (const id of ['a', 'b', 'c', 'd']) await stage.until(mails.submit(id, { id }))
      await stage.until(
        mails
          .work(
            async (value, run) => {
              if (value === 'a') throw new Error('no address')
              await run.report('half')
              await aborted(run.signal)
            },
            { attempts: 1, capacity: 1, graceMs: 0 },
          )
          .then(expectFailures),
      )
      await stage.within(500, async () => {
        assert.deepEqual(await stage.until(mails.counts()), { waiting: 2, running: 1, failed: 1 })
        assert.equal((await stage.until(mails.job('b').status()))?.report, 'half')
      })
      const listed: string[] = []
      for (const state of ['failed', 'running', 'waiting'] as const)
        listed.push((await stage.until(mails.list(state))).map(({ id }) => id).join())
      assert.deepEqual(listed, ['a', 'b', 'c,d'])
    })

    test('starts no job between pause() and resume()', async (stage, [a, b]) => {
      const mails = a.jobs<string>('mails')
      const ran: string[] = []
      for (const _ of [1, 2]) await stage.until(mails.pause({ reason: 'outage' }))
      await stage.until(b.jobs<string>('mails').work((value) => void ran.push(value)))
      const job = await stage.until(mails.submit('ann'))
      await stage.quiet(1000)
      assert.equal(ran.length, 0)
      await stage.until(mails.resume())
      await stage.until(job.result())
      assert.deepEqual(ran, ['ann'])
    })

    test('cancels a waiting job and aborts a running job', async (stage, [a, b]) => {
      const mails = a.jobs<string>('mails')
      const [running, waiting] = [await stage.until(mails.submit('ann')), await stage.until(mails.submit('bob'))]
      const events: string[] = []
      await stage.until(
        b.jobs<string>('mails').work(
          async (value, run) => {
            events.push(`started ${value}`)
            await aborted(run.signal)
            events.push(`aborted ${value}`)
          },
          { capacity: 1 },
        ),
      )
      await stage.within(500, () => assert.deepEqual(events, ['started ann']))
      for (const job of [waiting, running]) {
        await stage.until(job.cancel())
        await assert.rejects(stage.until(job.result()), { ...failed, message: /cancelled/ })
      }
      await stage.within(500, () => assert.deepEqual(events, ['started ann', 'aborted ann']))
    })

    test('retries a failed attempt by itself, and a dead letter on request', async (stage, [client]) => {
      const mails = client.jobs<string, number>('mails')
      let runs = 0
      await stage.until(
        mails
          .work(
            (_, run) => {
              run.retryInMs = 1
              if (++runs < 4) throw new Error('no address')
              return runs
            },
            { attempts: 2 },
          )
          .then(expectFailures),
      )
      const job = await stage.until(mails.submit('ann', { id: 'ann' }))
      await assert.rejects(stage.until(job.result()), { ...failed, message: /no address/ })
      assert.equal(runs, 2)
      await stage.until(job.retry())
      assert.equal(await stage.until(job.result()), 4)
      await assert.rejects(stage.until(job.retry()), { code: 'COORD_NO_NODE' })
    })

    test('gives the job of a closed worker to another worker', async (stage, [a, b]) => {
      let hasStarted = false
      const first = await stage.until(
        a.jobs('mails').work(
          async (_, run) => {
            hasStarted = true
            await aborted(run.signal)
            run.signal.throwIfAborted()
          },
          { graceMs: 0 },
        ),
      )
      const job = await stage.until(a.jobs('mails').submit('ann'))
      await stage.within(500, () => assert.ok(hasStarted))
      await stage.until(b.jobs('mails').work((_, run) => run.failures))
      await stage.until(first.close())
      assert.equal(await stage.until(job.result()), 0)
    })

    test('is the same in a namespace, an opened session and a recipe function', async (stage, [client]) => {
      const shop = client.namespace('/shop')
      const session = await stage.until(shop.openSession())
      await stage.until(jobs(session, 'mails').work((value) => `sent to ${String(value)}`))
      for (const mails of [shop.jobs('mails'), jobs(shop, 'mails'), jobs(session, 'mails')])
        assert.equal(await stage.until((await stage.until(mails.submit('ann'))).result()), 'sent to ann')
    })
  })

  describe('jobs with one id that fail permanently', () => {
    const large = 'x'.repeat(900_000)

    /** Lets a job fail for each month. After `repair()`, a job succeeds with its value's first word. */
    async function failAll(stage: Stage<2, unknown>, months: readonly string[], options: SubmitJobOptions = {}) {
      const invoices = stage.clients[0].jobs<string, string>('invoices')
      const nameOf = (value: string | undefined) => value?.split(' ')[0] ?? ''
      let isBroken = true
      const send = (value: string) => (isBroken ? assert.fail(`no address in ${nameOf(value)}`) : nameOf(value))
      const worker = expectFailures(await stage.until(invoices.work(send, { attempts: 1 })))
      const handles = []
      for (const month of months) {
        const job = await stage.until(invoices.submit(month, { id: 'ann', ...options }))
        await assert.rejects(stage.until(job.result()), failed)
        handles.push(job)
      }
      const left = async () => (await stage.until(invoices.list('failed'))).map(({ value }) => nameOf(value)).sort()
      const repair = () => {
        isBroken = false
      }
      return { invoices, worker, handles, left, repair }
    }

    test('keep a dead letter each, which is retried under the original id', async (stage) => {
      const { invoices, left, repair } = await failAll(stage, [`March ${large}`, `April ${large}`])
      assert.deepEqual(await left(), ['April', 'March'])
      const [latest = '', earlier = ''] = (await stage.until(invoices.failed())).map(({ id }) => id)
      assert.match(`${latest} ${earlier}`, /^ann ann~[\da-f]{32}$/)
      await assert.rejects(stage.until(invoices.job('ann').result()), { message: /April/ })
      repair()
      await stage.until(invoices.job(earlier).retry())
      assert.equal(await stage.until(invoices.job('ann').result()), 'March')
      assert.deepEqual(await left(), ['April'])
    })

    test('are told apart by the handles from submit', async (stage) => {
      const { handles, left, repair } = await failAll(stage, ['March', 'April', 'May'])
      const [march, april] = handles
      assert.ok(march !== undefined && april !== undefined)
      await assert.rejects(stage.until(march.result()), { message: /March/ })
      await stage.until(april.cancel())
      await assert.rejects(stage.until(april.retry()), { code: 'COORD_NO_NODE' })
      assert.deepEqual(await left(), ['March', 'May'])
      repair()
      await stage.until(march.retry())
      assert.deepEqual([await stage.until(march.result()), await left()], ['March', ['May']])
    })

    test('are retried by their id, the latest first', async (stage) => {
      const { invoices, repair } = await failAll(stage, ['March', 'April', 'May'])
      repair()
      for (const month of ['May', 'April', 'March']) {
        await stage.until(invoices.job('ann').retry())
        assert.equal(await stage.until(invoices.job('ann').result()), month)
      }
    })

    test('are all removed by cancelling their id', async (stage) => {
      const { invoices, left } = await failAll(stage, Array(13).fill('March'))
      await assert.rejects(stage.until((await stage.until(invoices.submit('April', { id: 'ann~x' }))).result()), failed)
      assert.equal((await left()).length, 14)
      await stage.until(invoices.job('ann').cancel())
      assert.deepEqual(await left(), ['April'])
    })

    test('leave one dead letter if they are replacements', async (stage) => {
      const { left } = await failAll(stage, ['March', 'April', 'May'], { replace: true })
      assert.deepEqual(await left(), ['May'])
    })

    test('leave one dead letter if a schedule submits them', async (stage) => {
      const { invoices, worker, left } = await failAll(stage, [])
      let failures = 0
      worker.on('failed', () => failures++)
      const schedule = invoices.schedule('feed', { everyMs: 200 }, 'poll')
      await stage.within(2000, () => assert.ok(failures >= 3))
      await stage.until(schedule.close())
      assert.deepEqual(await left(), ['poll'])
    })

    for (const permissions of ['rwa', 'wa'])
      test(`keep the earlier dead letter and its ACL (${permissions})`, async (stage, [client]) => {
        const { invoices } = await failAll(stage, ['March'])
        const folder = '/jobs/invoices/failed'
        const acl = [{ scheme: 'world', id: 'anyone', permissions }]
        await stage.until(client.setAcl(`${folder}/ann`, acl))
        await stage.until(invoices.submit('April', { id: 'ann' }))
        await stage.within(500, async () => assert.equal((await stage.until(invoices.counts())).failed, 2))
        const found = []
        for (const name of (await stage.until(client.getChildren(folder))).children) {
          const [entry] = (await stage.until(client.getAcl(`${folder}/${name}`))).acl
          await stage.until(client.setAcl(`${folder}/${name}`, [{ scheme: 'world', id: 'anyone', permissions: 'ra' }]))
          found.push(`${(await stage.until(invoices.job(name).status()))?.value} ${entry?.permissions}`)
        }
        assert.deepEqual(found.sort(), ['April cdrwa', `March ${permissions}`])
      })
  })
}

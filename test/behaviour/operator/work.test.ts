/** The operator's view of recipes anywhere in the tree, and the actions on them. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Operator, type PartOptions, type WorkAction } from '../../../lib/operator/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

describe('the operator API for queues, schedules and tasks', () => {
  let ensemble: TestEnsemble
  let operator: Operator
  let a: Coord<unknown>
  let b: Coord<unknown>
  let c: Coord<unknown>

  beforeEach(async () => {
    ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    ;[a, b, c] = ensemble.coords as [Coord<unknown>, Coord<unknown>, Coord<unknown>]
    operator = new Operator(a)
  })

  afterEach(() => ensemble[Symbol.asyncDispose]())

  it('lists a page of the recipes of one kind, even beyond 1,000 siblings @slow', async () => {
    const names = Array.from({ length: 1050 }, (_, index) => `/shelves/${1000 + index}`)
    await ensemble.until(Promise.all(names.map((name) => a.queue(name).put(1))))
    const list = async (part: PartOptions) => {
      const { found, queues } = await ensemble.until(operator.work({ page: { kind: 'queue', ...part, limit: 2 } }))
      return [found, ...queues.map(({ path }) => path)]
    }
    assert.deepEqual(await list({ from: 1049 }), [1050, '/shelves/2049'])
    assert.deepEqual(await list({ search: 'S/204' }), [1050, '/shelves/2040', '/shelves/2041'])
  })

  it('lists queue items with their consumers and attempt counts', async () => {
    const mails = b.queue('/shop/mails')
    for (const mail of ['ann', 'bob', 'cid']) await ensemble.until(mails.put(mail))
    await ensemble.until(mails.put('dora', { delayMs: 60_000 }))
    await ensemble.until(mails.take())
    // The item's consumer crashes.
    await ensemble.until(b.session.close())
    const next = await ensemble.until(mails.take())
    await ensemble.until(a.sync())
    const { queues, total } = await ensemble.until(operator.work())
    assert.equal(total, 1)
    const [queue] = queues
    assert.deepEqual([queue?.path, queue?.waiting, queue?.taken, queue?.delayed], ['/shop/mails', 2, 1, 1])
    assert.deepEqual(
      queue?.items.map(({ id, state, attempts, member }) => [id === next.id, state, attempts, member]),
      [
        [true, 'taken', 2, b.member.name],
        [false, 'waiting', 0, undefined],
        [false, 'waiting', 0, undefined],
        [false, 'delayed', 0, undefined],
      ],
    )
    assert.equal(queue?.oldestAt, queue?.items[0]?.at)
    await ensemble.until(next.done())
  })

  it('reports the age of the oldest queue item, even if it was delayed or has a lower priority @slow', async () => {
    const mails = b.priorityQueue('/mails')
    const queueNow = async () => {
      await ensemble.until(a.sync())
      const { queues } = await ensemble.until(operator.work({ limit: 3 }))
      const [{ waiting, delayed, oldestAt = Number.NaN } = { waiting: 0, delayed: 0 }] = queues
      return { counts: [waiting, delayed], ageMs: operator.overview().at - oldestAt }
    }
    await ensemble.until(mails.put('later', { delayMs: 30_000, priority: 7 }))
    assert.deepEqual(await queueNow(), { counts: [0, 1], ageMs: Number.NaN })
    await ensemble.advance(60_000)
    const { counts, ageMs } = await queueNow()
    assert.deepEqual([counts, ageMs > 20_000 && ageMs < 40_000], [[1, 0], true])
    await ensemble.until(mails.put('patient', { priority: 9 }))
    await ensemble.advance(60_000)
    for (let count = 0; count < 5; count += 1) await ensemble.until(mails.put('urgent', { priority: 1 }))
    const item = await ensemble.until(mails.take())
    const { ageMs: patientMs } = await queueNow()
    assert.ok(patientMs > 50_000)
    await ensemble.until(item.done())
  })

  it('reports the age of the oldest waiting job even if the queue holds many delayed jobs @slow', async () => {
    const mails = b.jobs<object>('mails')
    await ensemble.until(mails.pause())
    const delayed = { delayMs: 86_400_000 }
    for (let customer = 0; customer < 130; customer += 1) await ensemble.until(mails.submit({ customer }, delayed))
    await ensemble.until(mails.submit({ customer: 0 }, { ...delayed, id: 'a reminder' }))
    const oldestAt = async (): Promise<number> => {
      await ensemble.until(a.sync())
      const [all] = await ensemble.until(operator.jobs())
      assert.equal((await ensemble.until(operator.work())).jobs[0]?.oldestAt, all?.oldestAt)
      return (all?.oldestAt ?? 0) - operator.overview().at
    }
    assert.ok((await oldestAt()) > 40_000_000)
    await ensemble.until(mails.submit({ customer: 1 }, { group: 'late', priority: 9 }))
    await ensemble.advance(60_000)
    assert.ok((await oldestAt()) < -50_000)
    await ensemble.until(mails.submit({ customer: 1 }, { id: 'a reminder', replace: true }))
    assert.ok((await oldestAt()) < -50_000)
  })

  it('lists the recent runs and the next run of each schedule @slow', async () => {
    const schedule = b.schedule('report', '0 3 * * *', () => {}, { timeZone: 'Europe/Berlin' })
    const often = b.namespace('/shop').schedule('often', { everyMs: 60_000 }, () => {
      throw new Error('no disk')
    })
    often.on('failed', () => {})
    await ensemble.advance(130_000)
    await ensemble.until(a.sync())
    const { schedules } = await ensemble.until(operator.work())
    const [nightly, other] = schedules
    assert.deepEqual(
      [nightly?.path, nightly?.times, nightly?.leader?.name, nightly?.firings],
      ['/schedule/report', '0 3 * * * Europe/Berlin', b.member.name, []],
    )
    const next = new Date(nightly?.nextAt ?? 0)
    assert.equal(next.toLocaleTimeString('en-GB', { timeZone: 'Europe/Berlin' }), '03:00:00')
    assert.equal(other?.path, '/shop/schedule/often')
    assert.deepEqual(
      other?.firings.map(({ outcome, error }) => [outcome, error]),
      Array(2).fill(['failed', 'Error: no disk']),
    )
    assert.equal(other?.nextAt, Date.parse(other?.firings[1]?.scheduledAt ?? '') + 60_000)
    assert.deepEqual([schedule.isLeader, nightly?.others, other?.others], [true, 0, 0])
  })

  it('lists service instances, configuration revisions, and running and failed tasks', async () => {
    const reports = b.workers<number>('/reports', { attempts: 1 })
    const worker = await ensemble.until(
      reports.work(
        async (task) => {
          if (task === 2) throw new Error('no such month')
          await ensemble.sleep(1_000_000)
        },
        { capacity: 2, name: 'printer' },
      ),
    )
    worker.on('failed', () => {})
    for (const month of [1, 2]) await ensemble.until(reports.submit(month))
    await ensemble.until(c.services.register('billing', { url: 'http://10.0.0.5:8080' }))
    const limit = await ensemble.until(c.cache('/limit', { default: 1 }))
    await ensemble.until(limit.set(2))
    await ensemble.advance(2000)
    await ensemble.until(a.sync())
    const { workers, services, configurations, total, jobs } = await ensemble.until(operator.work())
    assert.deepEqual([total, jobs], [3, []])
    const [view] = workers
    assert.deepEqual([view?.path, view?.waiting, view?.running, view?.failed], ['/reports', 0, 1, 1])
    assert.deepEqual(
      view?.workers.map(({ name, capacity, tasks }) => [name, capacity, tasks]),
      [['printer', 2, 1]],
    )
    assert.deepEqual(
      view?.tasks.map(({ state, worker: by, error }) => [state, by, error]),
      [
        ['failed', undefined, 'Error: no such month'],
        ['running', 'printer', undefined],
      ],
    )
    const [instance] = services[0]?.instances ?? []
    assert.deepEqual(
      [services[0]?.name, instance?.url, instance?.draining, instance?.process.name],
      ['billing', 'http://10.0.0.5:8080', false, c.member.name],
    )
    assert.deepEqual(
      configurations.map(({ path, revisions }) => [path, revisions.map(({ number }) => number)]),
      [['/limit', [1]]],
    )
    assert.deepEqual((await ensemble.until(operator.work({ path: '/limit' }))).total, 1)
  })

  it('returns a listing marked as stale when there is no quorum', async () => {
    await ensemble.until(b.queue('/mails').put('ann'))
    await ensemble.until(b.jobs('mails').submit('ann'))
    await ensemble.until(a.sync())
    ensemble.crash(b)
    ensemble.crash(c)
    await ensemble.advance(10_000)
    const { stale, queues, jobs } = await ensemble.until(operator.work())
    assert.deepEqual([stale, queues[0]?.waiting, jobs[0]?.waiting], [true, 1, 1])
  })

  it('pauses a schedule and runs it on demand @slow', async () => {
    const fired: string[] = []
    b.schedule('report', { everyMs: 60_000 }, ({ scheduledAt }) => fired.push(scheduledAt.toISOString()))
    await ensemble.advance(61_000)
    assert.equal(fired.length, 1)
    const act = async (action: WorkAction, reason?: string) =>
      assert.equal((await ensemble.until(operator.workAction('/schedule/report', action, { reason }))).changed, 1)
    await act('pauseSchedule', 'the printer is broken')
    await ensemble.advance(180_000)
    assert.equal(fired.length, 1)
    const view = async () => (await ensemble.until(operator.work())).schedules[0]
    assert.deepEqual([(await view())?.paused?.reason, (await view())?.firings.length], ['the printer is broken', 1])
    await act('runSchedule')
    await ensemble.advance(11_000)
    assert.equal(fired.length, 2)
    await ensemble.advance(120_000)
    assert.equal(fired.length, 2)
    await act('resumeSchedule')
    await ensemble.advance(60_000)
    assert.equal(fired.length, 3)
    assert.equal(new Set(fired).size, 3)
  })

  it('stops a job schedule from submitting jobs while it is paused @slow', async () => {
    const mails = b.jobs('mails')
    mails.schedule('daily', { everyMs: 60_000 }, 'ann')
    await ensemble.advance(1000)
    const path = '/jobs/mails/schedules/daily'
    await ensemble.until(operator.workAction(path, 'pauseSchedule'))
    await ensemble.advance(120_000)
    assert.equal((await ensemble.until(mails.counts())).waiting, 0)
    await ensemble.until(operator.workAction(path, 'runSchedule'))
    await ensemble.advance(11_000)
    assert.equal((await ensemble.until(mails.counts())).waiting, 1)
  })

  it('supports remove, retry, cancel, drain and rollback actions @slow', async () => {
    const change = (path: string, action: WorkAction, id?: string): Promise<number> =>
      ensemble.until(operator.workAction(path, action, { id })).then(({ changed }) => changed)
    const mails = b.queue('/mails')
    const id = await ensemble.until(mails.put('ann'))
    assert.equal(await change('/mails', 'removeItem', id), 1)
    await assert.rejects(change('/mails', 'removeItem', id), { code: 'COORD_NO_NODE' })

    let isBroken = true
    const done: unknown[] = []
    const reports = b.workers('/reports', { attempts: 1 })
    const worker = await ensemble.until(
      reports.work((task) => {
        if (isBroken) throw new Error('no paper')
        done.push(task)
      }),
    )
    worker.on('failed', () => {})
    await ensemble.until(reports.submit('may'))
    const other = await ensemble.until(reports.submit('june'))
    await ensemble.advance(3000)
    assert.equal(await change('/reports', 'cancelTask', other.id), 1)
    isBroken = false
    assert.equal(await change('/reports', 'retryTask'), 1)
    await ensemble.advance(3000)
    assert.deepEqual(done, ['may'])
    await change('/reports', 'drainWorker', worker.id)
    await ensemble.until(reports.submit('july'))
    await ensemble.advance(3000)
    assert.deepEqual(done, ['may'])

    const registration = await ensemble.until(c.services.register('billing', { address: 'x', port: 1 }))
    const view = await ensemble.until(b.services.watch('billing'))
    await change('/services/billing', 'drainInstance', registration.id)
    // The instance keeps draining when its process updates the registration.
    await ensemble.until(registration.update({ weight: 2 }))
    await ensemble.advance(100)
    assert.deepEqual(
      view.instances.map(({ draining, weight }) => [draining, weight]),
      [[true, 2]],
    )

    const limit = await ensemble.until(c.cache('/limit', { default: 1 }))
    for (const value of [2, 3]) await ensemble.until(limit.set(value))
    await change('/limit', 'rollBack', '1')
    await ensemble.advance(100)
    assert.equal(limit.value, 2)
    await assert.rejects(change('/limit', 'rollBack', undefined), TypeError)
  })
})

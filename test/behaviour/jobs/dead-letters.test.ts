/** How long dead letters and kept ids stay, and how retries are spread. */
import assert from 'node:assert/strict'
import type { Jobs } from '../../../lib/recipes/index.ts'
import { busiest, failIfMarked, openHooks } from './group-fixture.ts'

const day = 86_400_000
const large = `${'x'.repeat(999_000)}!`

const failedIds = async (jobs: Jobs<string>): Promise<string> => (await jobs.failed()).map(({ id }) => id).join()
const failedValues = async (jobs: Jobs<string>): Promise<string> =>
  (await jobs.list('failed')).map(({ value }) => value).join()

describe('a dead letter', () => {
  it('can be retried after a month, unless its failedKeptMs has passed', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble } = queue
    await queue.work()
    await hooks.submit('!', { id: 'kept' })
    await hooks.submit('!', { id: 'personal', failedKeptMs: day })
    await queue.ran()
    await ensemble.skip(day - 60_000)
    assert.equal(await failedIds(hooks), 'kept,personal')
    await ensemble.skip(30 * day)
    assert.equal(await failedIds(hooks), 'kept')
    await hooks.job('kept').retry({ value: 'right' })
    assert.equal(await queue.ran(), 'right')
  })

  it('is removed after a week if the queue has too many, oldest first, unless it is ordered', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble } = queue
    await queue.work()
    await hooks.submit(large, { id: 'ordered', orderKey: 'a' })
    for (const id of 'mlkjihgfedcba') await hooks.submit(large, { id }).then(queue.ran)
    await ensemble.skip(7 * day - 60_000)
    assert.equal((await hooks.counts()).failed, 14)
    await ensemble.skip(day)
    await queue.ran()
    assert.equal(await failedIds(hooks), 'a,b,c,d,e,f,g,h,i,j,ordered')
    assert.equal(queue.coord.measurements.read().deadLettersRemoved, 3)
  })

  it('makes room for the backlog of another queue once it is a week old', async () => {
    await using queue = await openHooks({ memoryBudget: 12 * 2 ** 20 })
    const { hooks, ensemble } = queue
    await queue.work()
    await hooks.submit(large, { id: 'ordered', orderKey: 'a' })
    for (let n = 0; n < 6; n += 1) await hooks.submit(large).then(queue.ran)
    await ensemble.skip(8 * day)
    await hooks.submit(large, { id: 'young' }).then(queue.ran)
    assert.equal((await hooks.counts()).failed, 8)
    for (let n = 0; n < 60; n += 1) await queue.coord.jobs('mails').submit('x'.repeat(100_000))
    assert.equal(await failedIds(hooks), 'ordered,young')
  })

  for (const limits of [{ hardCount: 60 }, { hardBytes: 50_000 }])
    it(`does not use up a quota with ${Object.keys(limits).join()} once it is a week old`, async () => {
      await using queue = await openHooks()
      const { hooks, ensemble, coord } = queue
      await queue.work()
      await coord.setQuota('/jobs', limits)
      for (let n = 100; n < 200; n += 1) {
        await hooks.submit('!', { id: `${n}` })
        await queue.ran()
        await ensemble.skip(day)
      }
      const ids = (await failedIds(hooks)).split(',')
      assert.ok(ids.length > 14, `only ${ids.length} are left`)
      assert.deepEqual(
        ids,
        ids.map((_, n) => `${200 - ids.length + n}`),
      )
      assert.equal(coord.measurements.read().deadLettersRemoved, 100 - ids.length)
    })

  it('makes room in a full quota once it is a week old, for other queues and for other data', async () => {
    await using queue = await openHooks()
    const { ensemble, coord } = queue
    const shop = coord.namespace('/shop')
    const hooks = shop.jobs<string>('hooks')
    await queue.work(undefined, {}, hooks)
    await hooks.submit('!', { id: 'ordered', orderKey: 'a' })
    for (let n = 0; n < 40; n += 1) await hooks.submit('!')
    await queue.work()
    await queue.hooks.submit('!')
    await queue.ran()
    await shop.jobs('mails').submit('first')
    await coord.setQuota('/shop', { hardCount: 52 })
    await assert.rejects(shop.jobs('mails').submit('early'), { code: 'COORD_QUOTA_EXCEEDED' })
    assert.equal((await hooks.counts()).failed, 41)
    await ensemble.skip(8 * day)
    await shop.jobs('mails').submit('late')
    for (let n = 0; n < 38; n += 1) await shop.create(`/order-${n}`, 'x')
    assert.deepEqual([await failedIds(hooks), (await queue.hooks.counts()).failed], ['ordered', 1])
  })

  it('of a child gives its parent the result of a corrected value', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble, coord } = queue
    const mails = coord.jobs<string, string>('mails')
    await queue.work((value, run) => run.child('mail', mails, value))
    await queue.work((address) => failIfMarked(address) ?? `sent to ${address}`, {}, mails)
    const parent = await hooks.submit('ann!')
    await queue.ran()
    for (const value of ['anne!', 'anna']) {
      await mails.job(await failedIds(mails)).retry({ value })
      assert.equal(await queue.ran(), value)
    }
    await parent.retry()
    assert.equal(await ensemble.until(parent.result()), 'sent to anna')
    assert.equal(await coord.exists('/jobs/mails/steps').then((stat) => stat?.numChildren ?? 0), 0)
  })

  it('of a child is retried with its parent although it fills its group', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble, coord } = queue
    const mails = coord.jobs<string, string>('mails')
    await mails.setLimits({ sizeMaxPerGroup: 1 })
    let isUp = false
    await queue.work((value, run) => run.child('mail', mails, value, { group: 'shop' }))
    await queue.work(() => failIfMarked(isUp ? '' : '!') ?? 'sent', {}, mails)
    const parent = await hooks.submit('ann')
    await queue.ran()
    isUp = true
    await parent.retry()
    assert.equal(await ensemble.until(parent.result()), 'sent')
  })

  it('that was set aside can repeat a named step, and takes its steps with it when it is cancelled', async () => {
    await using queue = await openHooks()
    const { hooks, coord } = queue
    let isUp = false
    await queue.work(async (month, run) => {
      const sent = await run.step('send', () => failIfMarked(isUp ? '' : '!') ?? month).catch(() => '!')
      await run.step('log', () => {})
      return failIfMarked(sent) ?? sent
    })
    for (const month of ['March', 'April', 'May']) await hooks.submit(month, { id: 'ann' }).then(queue.ran)
    const [, march, april] = (await hooks.failed()).map(({ id }) => hooks.job(id))
    const countHistories = async (): Promise<number> => (await coord.getChildren('/jobs/hooks/steps')).children.length
    assert.equal(await countHistories(), 3)
    await april?.cancel()
    assert.equal(await countHistories(), 2)
    isUp = true
    await march?.retry({ step: 'send' })
    assert.equal(await march?.result(), 'March')
    assert.deepEqual([await countHistories(), await failedValues(hooks)], [1, 'May'])
  })

  it('keeps its value, time and steps when a later job with its id fails', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    const steps: string[] = []
    let isUp = false
    await queue.work(async (month, run) => {
      await run.step('render', () => steps.push(month))
      failIfMarked(isUp ? '' : '!')
      return month
    })
    const march = await hooks.submit('March', { id: 'customer-7' })
    await queue.ran()
    const before = await march.status()
    await hooks.submit('April', { id: 'customer-7' })
    await queue.ensemble.advance(120_000)
    const [april, aside] = await hooks.list('failed')
    assert.deepEqual([april?.value, aside?.value, aside?.finishedAt], ['April', 'March', before?.finishedAt])
    assert.deepEqual(await march.status(), before)
    const listed = hooks.job(aside?.id ?? '')
    assert.equal((await listed.steps()).length, 1)
    isUp = true
    await listed.retry()
    assert.deepEqual([await listed.result(), await march.result()], ['March', 'March'])
    assert.deepEqual([steps, await failedValues(hooks)], [['March', 'April'], 'April'])
  })

  it('does not make a later job with its id look failed, and can still be retried by that id', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble } = queue
    await queue.work()
    for (const value of ['xls!', 'cvs!', 'csv']) await hooks.submit(value, { id: 'export' }).then(queue.ran)
    assert.equal((await hooks.job('export').status())?.state, 'done')
    await ensemble.advance(120_000)
    assert.equal(await hooks.job('export').status(), undefined)
    assert.equal((await hooks.counts()).failed, 2)
    await hooks.job('export').retry()
    assert.equal(await queue.ran(), 'cvs!')
  })

  it('receives the result of its child after it was set aside', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble } = queue
    const children = queue.coord.jobs<string, string>('children')
    let isUp = false
    await queue.work(async (value, run) => {
      const child = run.child('child', children, value)
      await run.step('send', () => failIfMarked(isUp ? '' : '!'))
      return child
    })
    const first = await hooks.submit('first', { id: 'same' })
    await queue.ran()
    await hooks.submit('second', { id: 'same' })
    await queue.ran()
    await children.work((value) => `child of ${value}`)
    await queue.ran()
    isUp = true
    await first.retry()
    assert.equal(await ensemble.until(first.result()), 'child of first')
  })

  it('is removed with all others of its id by cancel(), and alone by the handle from submit', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    await queue.work()
    const jobs = []
    for (const id of [...Array(13).fill('ann'), 'ann~other']) {
      jobs.push(await hooks.submit('!', { id }))
      await queue.ran()
    }
    await jobs[0]?.cancel()
    assert.equal((await hooks.counts()).failed, 13)
    await hooks.job('ann').cancel()
    assert.equal(await failedIds(hooks), 'ann~other')
  })

  it('is replaced by that of a replacement or of a repeating job', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    await queue.work()
    for (const address of ['old!', 'new!']) await hooks.submit(address, { id: 'user', replace: true }).then(queue.ran)
    hooks.schedule('feed', { everyMs: 1000 }, 'poll!')
    await queue.ensemble.advance(10_500)
    assert.deepEqual(
      (await hooks.list('failed')).map(({ value }) => value),
      ['poll!', 'new!'],
    )
  })
})

describe('the default backoff of jobs', () => {
  for (const place of ['function', 'step'])
    it(`spreads the retries of a ${place} by a quarter in each direction`, async () => {
      await using queue = await openHooks()
      const { ensemble, hooks } = queue
      const failedAt = new Map<string, number>()
      const delays: number[] = []
      await queue.work(
        (value, run) => {
          const send = (): void => {
            if (failedAt.has(value)) delays.push(ensemble.now - (failedAt.get(value) ?? 0))
            else failIfMarked(failedAt.set(value, ensemble.now) && '!')
          }
          return place === 'step' ? run.step('send', send) : send()
        },
        { capacity: 100, attempts: 2 },
      )
      await Promise.all(Array.from({ length: 100 }, (_, n) => hooks.submit(`${n}`)))
      await ensemble.advance(2000)
      assert.equal(delays.filter((ms) => ms >= 750 && ms <= 1300).length, 100)
      assert.ok(busiest(delays, 100) < 50, `${busiest(delays, 100)} retries within 100 ms`)
    })
})

describe('kept ids', () => {
  it('share nodes, and each ends at its own time @slow', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble } = queue
    await queue.work(() => {}, { capacity: 100 })
    const ids = [...Array.from({ length: 6000 }, (_, n) => `event-${n}`), 'ü'.repeat(100)]
    const submitAll = async (): Promise<readonly unknown[]> => {
      const jobs = ids.map((id, n) => hooks.submit('x', { id, idKeptMs: n % 2 === 0 ? day : 3_600_000, keptMs: 1 }))
      return (await ensemble.until(Promise.all(jobs))).map(({ isNew }) => isNew)
    }
    await submitAll()
    await ensemble.advance(5000)
    assert.ok(((await queue.coord.exists('/jobs/hooks/taken'))?.numChildren ?? 0) <= 4097)
    await ensemble.skip(2 * 3_600_000)
    assert.deepEqual(
      await submitAll(),
      ids.map((_, n) => n % 2 === 1),
    )
  })

  it('cannot be reserved again by creating their node, as a client of the gateway does', async () => {
    await using queue = await openHooks()
    await queue.hooks.submit('x', { id: 'event', idKeptMs: day })
    const reserve = (id: string): Promise<unknown> => queue.coord.create(`/jobs/hooks/taken/${id}`, undefined)
    await assert.rejects(reserve('event'), { code: 'COORD_NODE_EXISTS' })
    await reserve('even')
    assert.equal((await queue.hooks.submit('x', { id: 'even', idKeptMs: day })).isNew, false)
  })
})

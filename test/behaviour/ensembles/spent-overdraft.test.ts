/** A member that accepts no further byte still assigns its work, and lets that work finish. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { isBudgetError } from '../../../lib/base/budget-error.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import { type Coord, type JobRun, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { released } from '../../released/build.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const MiB = 2 ** 20
const times = <T>(length: number, make: (index: number) => T) => Promise.all(Array.from({ length }, (_, n) => make(n)))

describe('a spent overdraft @slow', () => {
  let ensemble: TestEnsemble<1, unknown>
  let coord: Coord<unknown>
  const usedBytes = () => estimateSize((ensemble.members()[0] as Member).state).memory

  beforeEach(async () => {
    setWarningHandler(() => {})
    ensemble = await TestEnsemble.create<1, unknown>({ size: 1, valueEncoding: 'json', memoryBudget: 4 * MiB })
    coord = ensemble.coords[0]
  })
  afterEach(async () => {
    await ensemble[Symbol.asyncDispose]()
    setWarningHandler(undefined)
  })

  /** Lets a job lengthen messages until the budget, the reserve and the overdraft are used up. It then keeps running. */
  async function spend(): Promise<void> {
    const topics = await times(20, (n) => coord.topic(`/news/${n}`))
    await ensemble.until(Promise.all(topics.map((topic) => topic.publish(''))))
    const lengths = topics.map(() => 0)
    const spent = new AbortController()
    const work = async (_: unknown, run: JobRun) => {
      for (let more = 2 ** 18, n = 0; more >= 1; n = (n + 1) % topics.length) {
        try {
          await topics[n]?.publish('x'.repeat((lengths[n] as number) + more))
          lengths[n] = (lengths[n] as number) + more
        } catch (error) {
          assert.ok(isBudgetError(error))
          more /= 2
        }
      }
      spent.abort()
      await once(run.signal, 'abort')
    }
    await ensemble.until(coord.jobs('news').submit(0))
    await ensemble.until(Promise.all([once(spent.signal, 'abort'), coord.jobs('news').work(work)]))
    assert.ok(usedBytes() > 8 * MiB)
  }

  for (const isLate of [false, true])
    it(`drains tasks on a worker that starts ${isLate ? 'afterwards' : 'before'}`, async () => {
      const workers = coord.workers('/thumbnails')
      const open = new AbortController()
      const isOpen = once(open.signal, 'abort')
      const done = new Set()
      const start = () =>
        workers.work(async (n, run) => {
          await isOpen
          await run.report({ percent: 50 })
          if (n === 0 && run.attempt === 1) throw new Error('the first attempt fails')
          done.add(n)
        })
      await ensemble.until(times(20, (n) => workers.submit(n)))
      if (!isLate) await ensemble.until(start())
      await spend()
      if (isLate) await ensemble.until(start())
      open.abort()
      await ensemble.advance(60_000)
      assert.equal(done.size, 20)
    })

  it('moves entities to a process that starts afterwards', async () => {
    const join = (address: string) => coord.entities('/rooms', { address, load: () => address, unload: () => {} })
    const first = await ensemble.until(join('http://first'))
    await ensemble.advance(1000)
    await spend()
    const second = await ensemble.until(join('http://second'))
    await ensemble.until(first.drain())
    await ensemble.advance(5000)
    const owners = await ensemble.until(times(20, (n) => second.use(`${n}`, (room) => room)))
    assert.deepEqual(new Set(owners), new Set(['http://second']))
  })

  it('gets no room from workers that come and go, or from their assignments', async () => {
    const shards = coord.workers('/shards')
    await ensemble.until(shards.partition({ a: 0, b: 0, c: 0, d: 0 }))
    await spend()
    let starts = 0
    for (let deploy = 0; deploy < 6; deploy += 1) {
      const worker = await ensemble.until(
        shards.work((_, run) => once(run.signal, 'abort').then(() => starts++), { capacity: 4 }),
      )
      await ensemble.advance(1000)
      await ensemble.until(worker.close())
    }
    assert.equal(starts, 24)
    await assert.rejects(ensemble.until(coord.runOnce('migration', () => {})), (error) => isBudgetError(error))
  })

  it('runs a schedule', async () => {
    let runs = 0
    coord.schedule('cleanup', { everyMs: 60_000 }, () => void runs++)
    await ensemble.advance(1000)
    await spend()
    await ensemble.advance(200_000)
    assert.ok(runs >= 3, `${runs} runs`)
  })

  it('runs each firing once, and records how it ended', async () => {
    const fired: number[] = []
    const schedule = coord.schedule('cleanup', { everyMs: 60_000 }, ({ scheduledAt }) => {
      fired.push(scheduledAt.getTime())
      throw new Error('e'.repeat(200))
    })
    schedule.on('failed', () => {})
    await ensemble.advance(1000)
    await spend()
    await ensemble.advance(200_000)
    const history = await ensemble.until(schedule.history())
    assert.ok(fired.length >= 3, `${fired.length} runs`)
    assert.deepEqual(
      history.map(({ scheduledAt, outcome }) => [Date.parse(scheduledAt), outcome]),
      fired.map((at) => [at, 'failed']),
    )
  })

  it('runs a task no more often than its attempts allow', async () => {
    const workers = coord.workers('/thumbnails', { attempts: 2 })
    await ensemble.until(times(2, (n) => workers.submit(n)))
    await spend()
    const runs: unknown[] = []
    const work = (n: unknown) => {
      runs.push(n)
      if (n === 1) throw new Error('e'.repeat(5000))
    }
    const worker = await ensemble.until(workers.work(work))
    worker.on('failed', () => {})
    await ensemble.advance(200_000)
    assert.deepEqual(
      runs.map(Number).sort((a, b) => a - b),
      [0, 1, 1],
    )
  })

  it('grants no claim that it cannot store, and still knows the earlier ones', async () => {
    assert.equal(await ensemble.until(coord.claim('monday')), true)
    await spend()
    assert.equal(await ensemble.until(coord.claim('monday')), false)
    await assert.rejects(ensemble.until(coord.claim('tuesday')), (error) => isBudgetError(error))
  })

  for (const keptMs of [undefined, 3_600_000]) {
    it(`rejects runOnce before its function runs (keptMs: ${keptMs})`, async () => {
      const shop = coord.namespace('/shop')
      await ensemble.until(shop.runOnce('earlier', () => {}, { keptMs }))
      await spend()
      let runs = 0
      for (const target of [coord, shop, shop]) {
        const call = target.runOnce('migration', () => void runs++, { keptMs })
        await assert.rejects(ensemble.until(call), (error) => isBudgetError(error))
      }
      assert.equal(await ensemble.until(shop.runOnce('earlier', () => void runs++, { keptMs })), false)
      assert.equal(runs, 0)
    })

    it(`records a runOnce that has begun before, and lets others wait for it (keptMs: ${keptMs})`, async () => {
      const open = new AbortController()
      const isOpen = once(open.signal, 'abort')
      let runs = 0
      const migrate = () => coord.runOnce('migration', () => isOpen.then(() => runs++), { keptMs })
      const calls = [migrate()]
      await ensemble.advance(1000)
      await spend()
      calls.push(migrate())
      await ensemble.advance(1000)
      open.abort()
      assert.deepEqual([await ensemble.until(Promise.all(calls)), runs], [[true, false], 1])
    })
  }

  it('lets runOnce use the room that is left, and no more', async () => {
    await ensemble.until(coord.create('/ballast', 'b'.repeat(20_000)))
    await spend()
    await ensemble.until(coord.delete('/ballast'))
    let [runs, recorded] = [0, 0]
    for (let n = 0; n < 100; n += 1)
      await ensemble.until(coord.runOnce(`${n}`, () => void runs++)).then(
        () => recorded++,
        (error) => assert.ok(isBudgetError(error)),
      )
    assert.ok(runs === recorded && runs > 10 && runs < 50, `${recorded} of ${runs} runs are recorded`)
  })

  it('lets an operator pause a backlog, and raise its rate', async () => {
    const mails = coord.jobs('mails')
    await ensemble.until(mails.setLimits({ rate: { limit: 1, perMs: 3_600_000 } }))
    const jobs = await ensemble.until(times(5, (n) => mails.submit(n, { group: 'shop' })))
    await spend()
    for (const target of [mails, mails.group('shop')]) {
      await ensemble.until(target.pause())
      await ensemble.until(target.resume())
    }
    await ensemble.until(mails.setLimits({ rate: { limit: 1000, perMs: 3_600_000 } }))
    await ensemble.until(mails.work(() => {}))
    await ensemble.until(Promise.all(jobs.map((job) => job.result())))
    await assert.rejects(ensemble.until(coord.jobs('news').group('idle').pause()), (error) => isBudgetError(error))
  })

  it('finishes sleeping workflows, and runs each of their steps once', async () => {
    const campaigns = coord.jobs('campaigns')
    let sent = 0
    const work = async (_: unknown, run: JobRun) => {
      for (const day of [1, 2, 3]) {
        await run.sleep(`day ${day}`, 20_000)
        await run.step(`mail ${day}`, () => `${++sent}`.padEnd(2000))
      }
    }
    await ensemble.until(times(20, (n) => campaigns.submit(n)))
    await ensemble.until(campaigns.work(work))
    await ensemble.advance(1000)
    await spend()
    await ensemble.advance(90_000)
    assert.deepEqual([(await ensemble.until(campaigns.counts())).waiting, sent], [0, 60])
  })

  it('accepts the event that a workflow waits for, and no other', async () => {
    const orders = coord.jobs('orders')
    const job = await ensemble.until(orders.submit(0))
    await ensemble.until(orders.work(async (_, run) => typeof (await run.waitFor('paid'))))
    await ensemble.advance(1000)
    await spend()
    await assert.rejects(ensemble.until(job.send('viewed', 1)), (error) => isBudgetError(error))
    await ensemble.until(job.send('paid', 'r'.repeat(2000)))
    assert.equal(await ensemble.until(job.result()), 'string')
  })

  it('is in a snapshot that 0.14.0 and this release restore, also from each other', async () => {
    using folder = new TempFolder()
    const job = await ensemble.until(coord.jobs('mails').submit('hello'))
    await spend()
    const { data: message } = await ensemble.until(coord.getData('/news/0'))
    await (ensemble.members()[0] as Member).exportSnapshot(folder.at('spent'), {})
    const old = await released('0.14.0')
    for (const [join, from, to] of [
      [joinEnsemble, 'spent', 'again'],
      [old.joinEnsemble, 'spent', 'old'],
      [joinEnsemble, 'old', 'upgraded'],
    ] as const) {
      await using restored = await join({ restoreFrom: folder.at(from), storage: 'memory', valueEncoding: 'json' })
      await restored.exportSnapshot(folder.at(to))
      assert.deepEqual((await restored.getData('/news/0')).data, message)
      assert.equal(await restored.rateLimit('logins', { limit: 1, perMs: 1000 }).tryTake('ann'), true)
      await restored.create('/later', 'l'.repeat(10_000))
      const received = await new Promise((resolve, reject) => {
        restored
          .jobs('mails')
          .work((text, { id }) => resolve([id, text]))
          .catch(reject)
      })
      assert.deepEqual(received, [job.id, 'hello'])
    }
  })

  const render = (pages: number) => async (_: unknown, run: JobRun) => {
    for (let page = 0; page < pages; page += 1) await run.step(`page ${page}`, () => 'p'.repeat(50_000))
  }

  it('drains workflows that record large steps and never sleep', async () => {
    const reports = coord.jobs('reports')
    const jobs = await ensemble.until(times(20, (n) => reports.submit(n)))
    await spend()
    await ensemble.until(reports.work(render(8), { capacity: 5 }))
    await ensemble.until(Promise.all(jobs.map((job) => job.result())))
  })

  it('starts few workflows whose steps do not fit', async () => {
    const reports = coord.jobs('reports')
    await ensemble.until(times(30, (n) => reports.submit(n)))
    await spend()
    const before = usedBytes()
    await ensemble.until(reports.work(render(100), { capacity: 2 }))
    await ensemble.advance(50_000)
    assert.ok(usedBytes() < before + 3.5 * MiB, `${usedBytes() - before} more bytes`)
  })
})

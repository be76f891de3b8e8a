/** The rates and size limits of job queues, and the actions on a group. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { busiest, failIfMarked, type HooksFixture, openHooks } from './group-fixture.ts'

const times = <T>(count: number, make: (index: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, index) => make(index)))

describe('the rate of a job queue', () => {
  it('limits each group, and lets a waiting job occupy no worker', async () => {
    await using queue = await openHooks()
    const { hooks, starts } = queue
    await hooks.setLimits({ ratePerGroup: { limit: 2, perMs: 1000 } })
    await queue.work(() => {}, { capacity: 1 })
    const jobs = await times(10, () => hooks.submit('slow', { group: 'slow' }))
    await (await hooks.submit('other', { group: 'other' })).result()
    await Promise.all((await times(5, () => hooks.submit('free'))).map((job) => job.result()))
    assert.equal(starts.length, 8)
    assert.deepEqual((await jobs[9]?.status())?.blockedBy, { type: 'rate', group: 'slow' })
    await queue.ensemble.advance(4300)
    const slow = starts.filter(({ value }) => value === 'slow').map(({ at }) => at)
    assert.deepEqual([slow.length, busiest(slow, 1000)], [10, 2])
  })

  it('limits the whole queue, counts retries, and can be removed', async () => {
    await using queue = await openHooks()
    const { hooks, starts, ensemble } = queue
    await hooks.setLimits({ rate: { limit: 3, perMs: 2000 } })
    assert.deepEqual(await hooks.limits(), { rate: { limit: 3, perMs: 2000 } })
    await queue.work((_value, run) => failIfMarked(run.failures === 0 ? '!' : ''), { attempts: 2 })
    const jobs = await times(20, (n) => hooks.submit('x', { group: `${n}` }))
    await ensemble.advance(9000)
    assert.deepEqual(
      [
        starts.length,
        busiest(
          starts.map(({ at }) => at),
          2000,
        ),
      ],
      [15, 3],
    )
    assert.deepEqual((await jobs[19]?.status())?.blockedBy, { type: 'rate' })
    await hooks.setLimits({})
    await ensemble.advance(2000)
    assert.equal(starts.length, 40)
  })

  it("holds across a crash of the leader, and follows a group's own limit at once @slow", async () => {
    await using queue = await openHooks({ size: 3 })
    const { ensemble, starts } = queue
    const leader = ensemble.coords.find(({ member }) => member.role === 'leader') ?? assert.fail('there is no leader')
    const hooks = (ensemble.coords.find((coord) => coord !== leader) ?? assert.fail()).jobs<string>('hooks')
    await hooks.setLimits({ ratePerGroup: { limit: 5, perMs: 1000 } })
    for (const coord of ensemble.coords) await queue.work(() => {}, { attempts: 5 }, coord.jobs('hooks'))
    await times(300, () => hooks.submit('x', { group: 'shop' }))
    await ensemble.advance(3500)
    ensemble.crash(leader)
    await ensemble.advance(20_000)
    assert.equal(
      busiest(
        starts.map(({ at }) => at),
        1000,
      ),
      5,
    )
    await hooks.group('shop').setLimits({ rate: { limit: 20, perMs: 1000 } })
    const before = starts.length
    await ensemble.advance(5000)
    assert.equal(
      busiest(
        starts.map(({ at }) => at),
        1000,
      ),
      20,
    )
    assert.ok(starts.length - before >= 80, `${starts.length - before} starts`)
  })

  it('rejects invalid limits, and keeps the earlier ones', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    await hooks.setLimits({ sizeMaxPerGroup: 5 })
    const rates = [
      10,
      null,
      {},
      { limit: 0, perMs: 1 },
      { limit: 1.5, perMs: 1 },
      { limit: 1, perMs: '1' },
      { max: 1, duration: 1 },
    ]
    for (const limits of [undefined, null, { sizeMax: 1 }, { sizeMaxPerGroup: 0 }, ...rates.map((rate) => ({ rate }))])
      await assert.rejects(hooks.setLimits(limits as never), /^(Type|Range)Error/, JSON.stringify(limits))
    await assert.rejects(hooks.group('a').setLimits({ sizeMaxPerGroup: 1 } as never), TypeError)
    assert.deepEqual(await hooks.limits(), { sizeMaxPerGroup: 5 })
  })
})

describe('a workflow that polls in a loop', () => {
  /** Starts a worker, and returns the times of the polls. */
  async function startPolling(queue: HooksFixture): Promise<number[]> {
    const polls: number[] = []
    await queue.work(async (value, run) => {
      if (value === 'busy') run.retryAfter(60_000)
      for (let n = 0; ; n += 1) {
        await run.step(`poll ${n}`, () => polls.push(queue.ensemble.now))
        await run.sleep(`wait ${n}`, 200)
      }
    })
    await queue.hooks.submit('poll', { group: 'shop' })
    return polls
  }

  for (const limit of ['rate', 'ratePerGroup'])
    it(`obeys the ${limit}`, async () => {
      await using queue = await openHooks()
      await queue.hooks.setLimits({ [limit]: { limit: 1, perMs: 1000 } })
      const polls = await startPolling(queue)
      await queue.ensemble.advance(11_500)
      assert.deepEqual([polls.length, busiest(polls, 1000)], [12, 1])
    })

  for (const stop of ['pause', 'retryAfter'])
    it(`stops during its group's ${stop}`, async () => {
      await using queue = await openHooks()
      const { hooks, ensemble } = queue
      const polls = await startPolling(queue)
      await ensemble.advance(3000)
      if (stop === 'pause') await hooks.group('shop').pause()
      else await hooks.submit('busy', { group: 'shop' }).then((job) => queue.ran().then(() => job.cancel()))
      const count = polls.length
      await ensemble.advance(5000)
      assert.equal(polls.length, count)
      await hooks.group('shop').resume()
      await queue.ran()
      assert.ok(polls.length > count)
    })

  it('is not replayed because a paused group has jobs', async () => {
    await using queue = await openHooks()
    await queue.hooks.group('bank').pause()
    await queue.hooks.submit('x', { group: 'bank' })
    await startPolling(queue)
    await queue.ensemble.advance(3000)
    await queue.ran()
    assert.equal(await queue.ran(), '')
  })
})

describe('run.retryAfter()', () => {
  for (const place of ['function', 'step'])
    it(`in a ${place} holds the group without using up an attempt, until its time or resume()`, async () => {
      await using queue = await openHooks()
      const { hooks, ensemble } = queue
      let refusals = 2
      await queue.work(
        (value, run) => {
          const send = (): unknown => value === 'busy' && refusals-- > 0 && run.retryAfter(30_000)
          return place === 'step' ? run.step('send', send) : send()
        },
        { capacity: 1 },
      )
      const job = await hooks.submit('busy', { group: 'shop' })
      await hooks.submit('later', { group: 'shop' })
      await hooks.submit('other', { group: 'bank' })
      assert.equal(await queue.ran(), 'busy,other')
      const { blockedBy, dueAt = 0, submittedAt = 0, failures } = (await job.status()) ?? {}
      assert.deepEqual([blockedBy, failures], [{ type: 'retryAfter', group: 'shop', until: dueAt }, 0])
      assert.equal(Math.round((dueAt - submittedAt) / 1000), 30)
      assert.equal((await hooks.group('shop').status()).heldUntil, dueAt)
      await ensemble.advance(27_500)
      assert.equal(await queue.ran(), '')
      assert.equal(await queue.ran(), 'busy')
      await hooks.group('shop').resume()
      assert.equal(await queue.ran(), 'busy,later')
    })

  it('delays only the job if it has no group', async () => {
    await using queue = await openHooks()
    await queue.work((value, run) => value === 'busy' && run.retryAfter(3_600_000))
    const job = await queue.hooks.submit('busy')
    await queue.ran()
    await queue.hooks.submit('other')
    assert.equal(await queue.ran(), 'other')
    const { dueAt = 0, submittedAt = 0 } = (await job.status()) ?? {}
    assert.equal(Math.round((dueAt - submittedAt) / 1000), 3600)
  })

  for (const ms of [0, -1, Number.NaN, Number.POSITIVE_INFINITY, '1000'])
    it(`is an ordinary failure with ${ms}`, async () => {
      await using queue = await openHooks()
      await queue.work((_value, run) => run.retryAfter(ms as number))
      await assert.rejects((await queue.hooks.submit('x', { group: 'shop' })).result(), /needs a positive number/)
    })
})

describe('a group of jobs', () => {
  it('accepts exactly as many jobs as its size limit allows, from all processes', async () => {
    await using queue = await openHooks({ size: 3 })
    const { hooks, ensemble } = queue
    await hooks.setLimits({ sizeMaxPerGroup: 10 })
    await hooks.group('big').setLimits({ sizeMax: 20 })
    for (const [group, size] of [
      ['small', 10],
      ['big', 20],
    ] as const) {
      const submit = (n: number): Promise<unknown> =>
        (ensemble.coords[n % 3] ?? assert.fail()).jobs('hooks').submit('x', { group })
      const outcomes = await times(45, (n) =>
        submit(n).then(
          () => 'new',
          (error) => `${error.code} ${error.group}`,
        ),
      )
      assert.deepEqual(outcomes.sort(), [
        ...Array(45 - size).fill(`COORD_QUOTA_EXCEEDED ${group}`),
        ...Array(size).fill('new'),
      ])
    }
    await queue.work()
    await queue.ran()
    assert.equal((await hooks.submit('x', { group: 'small' })).isNew, true)
  })

  it('is paused, listed, retried and cancelled on its own', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    const [shop, gone] = [hooks.group('https://shop.example/in'), hooks.group('gone')]
    let isUp = false
    await queue.work(() => failIfMarked(isUp ? '' : '!'))
    const submitAll = async (round: number): Promise<void> => {
      for (const [id, group] of [
        [`s${round}`, shop.name],
        [`b${round}`, 'bank'],
        [`g${round}`, 'gone'],
      ] as const)
        await hooks.submit(id, { id, group })
    }
    await submitAll(1)
    await queue.ran()
    isUp = true
    for (const group of [shop, gone]) await group.pause({ reason: 'outage' })
    await submitAll(2)
    assert.equal(await queue.ran(), 'b2')
    assert.deepEqual(
      (await shop.list('failed')).map(({ id, group }) => [id, group]),
      [['s1', shop.name]],
    )
    assert.deepEqual(
      (await shop.list('waiting')).map(({ id, blockedBy }) => [id, blockedBy]),
      [['s2', { type: 'pause', group: shop.name }]],
    )
    assert.deepEqual(
      (await hooks.groups()).map(({ name, waiting, running, failed, paused }) => [
        name,
        waiting,
        running,
        failed,
        paused?.reason,
      ]),
      [
        ['bank', 0, 0, 1, undefined],
        ['gone', 1, 0, 1, 'outage'],
        [shop.name, 1, 0, 1, 'outage'],
      ],
    )
    assert.deepEqual(
      (await hooks.groups({ after: 'bank', limit: 1 })).map(({ name }) => name),
      ['gone'],
    )
    assert.deepEqual([await shop.retry(), await gone.cancel()], [1, 2])
    assert.equal(await queue.ran(), '')
    for (const group of [shop, gone]) await group.resume()
    assert.equal(await queue.ran(), 's2,s1')
    assert.deepEqual(
      (await hooks.groups()).map(({ name }) => name),
      ['bank'],
    )
  })

  it('does not count for the age of the oldest job while it or its queue is paused', async () => {
    await using queue = await openHooks()
    const { hooks, ensemble, coord } = queue
    const readAge = async (): Promise<number> => {
      await coord.measurements.refresh?.()
      return Math.round(coord.measurements.read().jobs[0]?.oldestSeconds ?? -1)
    }
    for (const group of ['shop', 'bank']) await hooks.submit('x', { group }).then(() => ensemble.advance(10_000))
    assert.equal(await readAge(), 20)
    await hooks.group('shop').pause()
    assert.equal(await readAge(), 10)
    await hooks.pause()
    assert.equal(await readAge(), 0)
  })

  it('starts none of its ordered jobs while it is being cancelled', async () => {
    await using queue = await openHooks()
    await queue.work()
    await times(450, (n) =>
      queue.hooks.submit(n === 0 ? 'first!' : 'later', { id: `${n}`, group: 'shop', orderKey: 'a' }),
    )
    await queue.ran()
    const group = queue.hooks.group('shop')
    const ids = [...(await group.list('waiting', { limit: 300 }))].map(({ id }) => id)
    ids.push(...(await group.list('waiting', { after: ids.at(-1), limit: 300 })).map(({ id }) => id))
    assert.deepEqual(ids, Array.from({ length: 449 }, (_, n) => `${n + 1}`).sort())
    assert.equal(await group.cancel(), 450)
    assert.equal(await queue.ran(), '')
  })

  it("reads none of the other groups' jobs", async () => {
    await using queue = await openHooks()
    await times(500, (n) => queue.hooks.submit('x', { group: n === 250 ? 'shop' : 'bank' }))
    const reads = mock.method(queue.coord.recipeContext().session, 'multiRead')
    const group = queue.hooks.group('shop')
    assert.deepEqual([(await group.list('waiting')).length, await group.retry(), await group.cancel()], [1, 0, 1])
    const count = reads.mock.calls.reduce((sum, call) => sum + (call.arguments[0]?.length ?? 0), 0)
    assert.ok(count > 0 && count < 10, `${count} nodes were read`)
  })

  it('can be paused and limited when its backlog has used up a quota', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    await hooks.submit('x', { group: 'shop' })
    await queue.coord.setQuota('/jobs/hooks', { hardCount: 1 })
    await hooks.group('shop').pause()
    await hooks.group('shop').setLimits({ sizeMax: 1 })
    await assert.rejects(hooks.group('idle').pause(), { code: 'COORD_QUOTA_EXCEEDED' })
  })

  it("is hidden from, and cannot be changed by, a session that the queue's ACL excludes", async () => {
    await using queue = await openHooks({ size: 3 })
    const [owner, stranger] = [queue.coord, queue.ensemble.coords[1]]
    await owner.addAuth('digest', 'ann:secret')
    const own = owner.jobs('private', { acl: CREATOR_ALL_ACL })
    await own.submit('x', { group: 'shop' })
    await own.group('shop').pause()
    await stranger?.sync()
    const jobs = stranger?.jobs('private') ?? assert.fail()
    const group = jobs.group('shop')
    const calls = [
      () => jobs.groups(),
      () => jobs.setLimits({ sizeMaxPerGroup: 1 }),
      () => group.list('waiting'),
      () => group.resume(),
      () => group.cancel(),
      () => jobs.group('bank').pause(),
    ]
    for (const call of calls) await assert.rejects(call, { code: 'COORD_NO_AUTH' }, String(call))
    assert.equal((await own.group('shop').status()).waiting, 1)
  })
})

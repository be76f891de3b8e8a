/** Jobs with an `orderKey`. */
import assert from 'node:assert/strict'
import { failIfMarked, openHooks } from './group-fixture.ts'

describe('jobs with an orderKey', () => {
  it('do not overtake a job that waits for its retry, whatever their priority', async () => {
    await using queue = await openHooks()
    await queue.work((value, run) => failIfMarked(run.failures === 0 ? value : ''), { attempts: 2 })
    await Promise.all(
      ['created!', 'paid', 'shipped'].map((value, n) => queue.hooks.submit(value, { orderKey: 'a', priority: -n })),
    )
    await queue.ensemble.advance(2000)
    assert.equal(await queue.ran(), 'created!,created!,paid,shipped')
  })

  it('wait behind a dead letter across a restart, while other keys and groups run', async () => {
    await using queue = await openHooks({ durable: true })
    const { ensemble, hooks } = queue
    await queue.work()
    for (const id of ['a1!', 'a2', 'b1!', 'b2', 'c1'])
      await ensemble.until(hooks.submit(id, { id, group: 'shop', orderKey: id.charAt(0) }))
    await ensemble.until(hooks.submit('other', { group: 'bank', orderKey: 'a' }))
    assert.equal(await queue.ran(), 'a1!,b1!,c1,other')
    ensemble.crash(queue.coord, { loseUnsynced: true })
    const restarted = (await ensemble.until(ensemble.restart(queue.coord))).jobs<string>('hooks')
    await queue.work(() => {}, {}, restarted)
    await ensemble.advance(60_000)
    assert.equal(await queue.ran(), '')
    assert.deepEqual((await restarted.job('a2').status())?.blockedBy, { type: 'job', id: 'a1!' })
    await ensemble.until(restarted.job('a1!').retry())
    assert.equal(await queue.ran(), 'a1!,a2')
    await ensemble.until(restarted.job('b1!').cancel())
    assert.equal(await queue.ran(), 'b2')
  })

  it('keep their order when a dead letter is corrected', async () => {
    await using queue = await openHooks()
    const keys = new Set<string>()
    await queue.work((value, run) => keys.add(run.key) && failIfMarked(value))
    const job = await queue.hooks.submit('wrong!', { id: 'first', orderKey: 'a' })
    await queue.hooks.submit('next', { orderKey: 'a' })
    assert.equal(await queue.ran(), 'wrong!')
    await job.retry({ value: 'still wrong!' })
    assert.equal(await queue.ran(), 'still wrong!')
    assert.equal((await job.status())?.value, 'still wrong!')
    await job.retry({ value: 'right' })
    assert.equal(await queue.ran(), 'right,next')
    assert.equal((await job.status())?.state, 'done')
    assert.equal(keys.size, 4)
  })

  it('wait until the function of a cancelled job has settled', async () => {
    await using queue = await openHooks()
    await queue.work((value) => value === 'slow' && queue.ensemble.sleep(2500))
    const job = await queue.hooks.submit('slow', { orderKey: 'a' })
    await queue.hooks.submit('next', { orderKey: 'a' })
    assert.equal(await queue.ran(), 'slow')
    await job.cancel()
    assert.equal(await queue.ran(), '')
    assert.equal(await queue.ran(), 'next')
  })

  it('wait for a workflow that sleeps, and for a cancelled job that has reported its progress', async () => {
    await using queue = await openHooks()
    await queue.work(async (value, run) => {
      if (value === 'sleeps') await run.sleep('wait', 1500)
      if (value === 'slow') await run.report(50).then(() => queue.ensemble.sleep(2000))
    })
    for (const id of ['sleeps', 'slow', 'next']) await queue.hooks.submit(id, { id, orderKey: 'a' })
    assert.deepEqual([await queue.ran(), await queue.ran()], ['sleeps', 'sleeps,slow'])
    await queue.hooks.job('slow').cancel()
    assert.deepEqual([await queue.ran(), await queue.ran()], ['', 'next'])
  })

  it('deliver the result of a corrected value to the handle from submit', async () => {
    await using queue = await openHooks()
    await queue.work((value) => failIfMarked(value) ?? value)
    for (const id of [undefined, 'own']) {
      const job = await queue.hooks.submit('wrong!', { id, orderKey: 'a' })
      await assert.rejects(job.result(), { code: 'COORD_JOB_FAILED' })
      await queue.hooks.job(job.id).retry({ value: 'right' })
      assert.equal(await queue.ensemble.until(job.result()), 'right')
    }
  })

  it('keep their id as dead letters, and cannot be replaced', async () => {
    await using queue = await openHooks()
    const { hooks } = queue
    await queue.work()
    for (const id of ['first!', 'second']) await hooks.submit(id, { id, orderKey: 'a' })
    await queue.ran()
    assert.equal((await hooks.submit('again', { id: 'first!', orderKey: 'a' })).isNew, false)
    for (const id of ['first!', 'second'])
      await assert.rejects(hooks.submit('other', { id, replace: true }), {
        code: 'COORD_BAD_ARGUMENTS',
        message: /orderKey/,
      })
    for (const options of [
      { id: 'x', replace: true },
      { failedKeptMs: 1000 },
      { orderKey: '' },
      { orderKey: 7 as never },
      { orderKey: undefined as never },
    ])
      await assert.rejects(hooks.submit('x', { orderKey: 'a', ...options }), TypeError)
    assert.equal(await queue.ran(), '')
  })

  it('do not take the turns of a group that arrives later', async () => {
    await using queue = await openHooks()
    await Promise.all(Array.from({ length: 20 }, () => queue.hooks.submit('big', { group: 'big', orderKey: 'a' })))
    await queue.work(() => queue.ensemble.sleep(400), { capacity: 1 })
    await queue.ran()
    await queue.hooks.submit('small', { group: 'small' })
    assert.match(await queue.ran(), /^(big,)?small/)
  })

  for (const [kind, count, bytes] of [
    ['10,000 jobs @slow', 10_000, 1],
    ['32 MiB', 34, 1_000_000],
  ] as const)
    for (const group of ['gone', undefined])
      it(`are rejected once their ${group === undefined ? 'key' : 'group'} has ${kind}`, async () => {
        await using queue = await openHooks()
        const submit = (options: object = {}): Promise<unknown> =>
          queue.ensemble.until(queue.hooks.submit('x'.repeat(bytes), { group, orderKey: 'a', ...options }))
        const submissions = Array.from({ length: count }, () =>
          queue.hooks.submit('x'.repeat(bytes), { group, orderKey: 'a' }),
        )
        await queue.ensemble.until(Promise.all(submissions))
        await assert.rejects(submit(), {
          code: 'COORD_QUOTA_EXCEEDED',
          message: group ? /group "gone"/ : /orderKey "a"/,
        })
        await submit(group === undefined ? { orderKey: 'b' } : { group: 'shop' })
        await queue.hooks.submit('x'.repeat(bytes), { group })
        if (group === undefined) return
        await queue.hooks.group(group).setLimits({ sizeMax: 20_000 })
        await submit()
      })

  it('of many blocked groups leave the last tenth of the queue to the others @slow', async () => {
    await using queue = await openHooks()
    const submit = (group: string): Promise<unknown> => queue.hooks.submit('x', { group, orderKey: 'a' })
    const fill = (group: string, length: number): Promise<unknown> =>
      queue.ensemble.until(Promise.all(Array.from({ length }, () => submit(group))))
    for (let index = 0; index < 10; index += 1) await fill(`blocked ${index}`, 9000)
    await assert.rejects(submit('blocked 0'), { code: 'COORD_QUOTA_EXCEEDED', group: 'blocked 0' })
    await fill('shop', 910)
    await assert.rejects(submit('shop'), { message: /is full \(909 jobs\)/ })
    await submit('bank')
    await queue.hooks.group('shop').setLimits({ sizeMax: 2000 })
    await submit('shop')
  })

  it('of other groups keep running when a blocked group has filled the memory budget', async () => {
    await using queue = await openHooks({ memoryBudget: 16 * 2 ** 20 })
    const submit = (value: string, group: string): Promise<unknown> =>
      queue.hooks.submit(value, { group, orderKey: 'a' })
    await queue.work()
    await submit('first!', 'gone')
    const fill = async (): Promise<void> => {
      for (;;) await submit('x'.repeat(100_000), 'gone')
    }
    await assert.rejects(fill, { code: 'COORD_QUOTA_EXCEEDED', message: /memoryBudget/ })
    for (const value of ['created', 'paid']) await submit(value, 'shop')
    assert.equal(await queue.ran(), 'first!,created,paid')
    await assert.rejects(submit('x', 'gone'), { code: 'COORD_QUOTA_EXCEEDED' })
  })
})

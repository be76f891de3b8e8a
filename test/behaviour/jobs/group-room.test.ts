/** How the groups of a queue share its places, and when a job waits for one. */
import assert from 'node:assert/strict'
import { ignoring } from '../../../lib/base/errors.ts'
import type { GroupEntry } from '../../../lib/core/jobs/index-reads.ts'
import { type JobRun, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'

const times = <T>(length: number, make: (index: number) => T) => Promise.all(Array.from({ length }, (_, n) => make(n)))

describe('the room of a job group', () => {
  let ensemble: TestEnsemble<1, unknown>
  const jobs = (name: string) => ensemble.coords[0].jobs<number>(name)

  beforeEach(async () => {
    setWarningHandler(() => {})
    ensemble = await TestEnsemble.create<1, unknown>({ size: 1, valueEncoding: 'json' })
  })
  afterEach(async () => {
    await ensemble[Symbol.asyncDispose]()
    setWarningHandler(undefined)
  })

  const adders: Record<string, (n: number, run: JobRun) => Promise<unknown>> = {
    submit: (n: number) => jobs('hooks').submit(n, { group: 'acme', orderKey: 'all' }),
    'run.child': (n: number, run: JobRun) => run.child(`${n}`, jobs('hooks'), n, { group: 'acme' }),
  }
  for (const [name, add] of Object.entries(adders))
    it(`lets ${name} in a job wait while the group drains`, async () => {
      const delivered: number[] = []
      await ensemble.until(jobs('hooks').setLimits({ sizeMaxPerGroup: 3 }))
      await ensemble.until(jobs('hooks').work((n) => ensemble.sleep(200).then(() => void delivered.push(n))))
      const work = async (_: unknown, run: JobRun) => void (await times(20, (n) => add(n, run)))
      await ensemble.until(jobs('imports').work(work, { attempts: 1 }))
      await ensemble.until((await ensemble.until(jobs('imports').submit(0))).result(), 60_000)
      await ensemble.advance(5000)
      assert.deepEqual(
        delivered.toSorted((a, b) => a - b),
        await times(20, (n) => n),
      )
    })

  it('rejects at once behind a dead letter or a pause, and after five minutes of a standstill', async () => {
    const hooks = jobs('hooks')
    await ensemble.until(hooks.setLimits({ sizeMaxPerGroup: 2 }))
    await ensemble.until(hooks.group('paused').pause())
    const worker = await ensemble.until(hooks.work(() => Promise.reject(new Error('status 500')), { attempts: 1 }))
    worker.on('failed', () => {})
    const submit = (group: string) =>
      hooks.submit(0, { group, orderKey: 'all', ...(group === 'idle' && { delayMs: 1e9 }) })
    const rejected: string[] = []
    await ensemble.until(
      jobs('events').work(async () => {
        for (const group of ['broken', 'paused', 'idle'])
          for (let n = 0; n < 4; n += 1) await submit(group).catch((error) => rejected.push(error.group))
      }),
    )
    await ensemble.until(jobs('events').submit(0))
    await ensemble.advance(5000)
    assert.deepEqual(rejected, ['broken', 'broken', 'paused', 'paused'])
    await ensemble.advance(310_000)
    assert.deepEqual(rejected.slice(4), ['idle', 'idle'])
  })

  it('rejects at once in the queue of the calling job, whose runs could all be waiting', async () => {
    const pages = jobs('pages')
    await ensemble.until(pages.setLimits({ sizeMaxPerGroup: 2 }))
    const visited: number[] = []
    const crawl = async (page: number): Promise<void> => {
      visited.push(page)
      if (page < 5)
        await times(3, () => pages.submit(page + 1, { group: 'host' }).catch(ignoring('COORD_QUOTA_EXCEEDED')))
    }
    await ensemble.until(pages.work(crawl))
    await ensemble.until(pages.submit(0, { group: 'host' }))
    await ensemble.advance(1000)
    assert.deepEqual(visited, [0, 1, 2, 3, 4, 5])
  })

  describe('that a job waits for', () => {
    const submit = (n: number, signal?: AbortSignal) => jobs('hooks').submit(n, { group: 'acme', signal })
    const deliver = (delivered: number[] = []) =>
      ensemble.until(jobs('hooks').work((n) => ensemble.sleep(200).then(() => void delivered.push(n))))

    beforeEach(async () => {
      await ensemble.until(jobs('hooks').setLimits({ sizeMaxPerGroup: 1 }))
      await ensemble.until(submit(0))
    })

    it("is reported as full when the call's signal aborts", async () => {
      const skip = new AbortController()
      const fanOut = () => times(2, (n) => submit(n, skip.signal).catch(({ code, group }) => `${code} ${group}`))
      await ensemble.until(jobs('events').work(fanOut))
      const event = await ensemble.until(jobs('events').submit(0))
      await ensemble.advance(1000)
      skip.abort()
      assert.deepEqual(await ensemble.until(event.result()), await times(2, () => 'COORD_QUOTA_EXCEEDED acme'))
    })

    for (const [name, add] of Object.entries(adders))
      it(`costs no attempt if the worker closes during ${name}`, async () => {
        const work = () => jobs('imports').work(async (n, run) => void (await add(n, run)), { attempts: 1 })
        const worker = await ensemble.until(work())
        const job = await ensemble.until(jobs('imports').submit(1))
        await ensemble.advance(1000)
        await ensemble.until(worker.close())
        const delivered: number[] = []
        await ensemble.until(work())
        await deliver(delivered)
        await ensemble.until(job.result())
        await ensemble.advance(1000)
        assert.deepEqual(delivered, [0, 1])
      })

    it('gets no further jobs from a job that was cancelled', async () => {
      await ensemble.until(jobs('imports').work(() => times(5, submit)))
      const job = await ensemble.until(jobs('imports').submit(0))
      await ensemble.advance(10_000)
      await ensemble.until(Promise.all([jobs('hooks').setLimits({}), job.cancel()]))
      await ensemble.advance(5000)
      assert.equal((await ensemble.until(jobs('hooks').counts())).waiting, 1)
    })

    it('is waited for again once it has recovered from a standstill', async () => {
      const work = async (): Promise<void> => {
        for (const n of [1, 2, 3]) await submit(n)
      }
      await ensemble.until(jobs('imports').work(work, { attempts: 1 }))
      const run = async () => ensemble.until((await ensemble.until(jobs('imports').submit(0))).result(), 400_000)
      await assert.rejects(run(), /is full/)
      const delivered: number[] = []
      await deliver(delivered)
      await ensemble.advance(1000)
      await run()
      await ensemble.advance(1000)
      assert.deepEqual(delivered, [0, 1, 2, 3])
    })
  })

  it('applies the size limit to a replacement that changes its group', async () => {
    const hooks = jobs('hooks')
    const save = (id: string, group: string) => ensemble.until(hooks.submit(0, { id, group, replace: true }))
    await ensemble.until(hooks.setLimits({ sizeMaxPerGroup: 1 }))
    await save('a', 'north')
    await save('b', 'south')
    await save('a', 'north')
    await assert.rejects(save('b', 'north'), { code: 'COORD_QUOTA_EXCEEDED', group: 'north' })
  })

  it('keeps the last tenth of a queue for small groups, whatever their dead letters @slow', async () => {
    const hooks = jobs('hooks')
    const submit = (count: number, group: string) =>
      ensemble.until(
        times(count, () =>
          hooks.submit(0, { group }).then(
            () => 1,
            () => 0,
          ),
        ),
      )
    const worker = await ensemble.until(
      hooks.work(() => Promise.reject(new Error('no')), { attempts: 1, capacity: 250 }),
    )
    worker.on('failed', () => {})
    await submit(1000, 'shop')
    await ensemble.advance(5000)
    await ensemble.until(worker.close())
    let accepted = 0
    for (let round = 0; round < 91; round += 1) accepted += (await submit(1000, 'newsletter')).filter(Boolean).length
    assert.equal(accepted, 90_000)
    assert.equal((await submit(1000, 'shop')).filter(Boolean).length, 910)
    await assert.rejects(ensemble.until(hooks.group('shop').retry()), {
      code: 'COORD_QUOTA_EXCEEDED',
      message: /the job's group has used up its share/,
    })
  })

  it('lists a page of groups, or of the jobs of one, without visiting the others', async () => {
    const hooks = jobs('hooks')
    const nameOf = (n: number) => `g${String(n).padStart(4, '0')}`
    await ensemble.until(times(2000, (n) => hooks.submit(0, { group: nameOf(2 * n) })))
    await ensemble.until(times(2000, (n) => hooks.submit(0, { group: 'large', id: nameOf(n) })))
    const read = (view: 'groups' | 'items', names: string[]) => {
      const { tree, deciders, clockMs } = (ensemble.members()[0] as Member).state
      const request = { type: 'getJobIndex', path: '/jobs/hooks', view, names, after: nameOf(10), limit: 3 } as const
      return deciders.jobs.read(tree, clockMs, request, () => true)
    }
    read('groups', [])
    read('items', ['large'])
    await ensemble.until(hooks.group(nameOf(11)).pause())
    await ensemble.until(hooks.group(nameOf(12)).pause())
    await ensemble.until(hooks.submit(0, { group: nameOf(13) }))
    await ensemble.until(hooks.job(nameOf(12)).cancel())
    const [groups, items] = [read('groups', []), read('items', ['large'])]
    assert.deepEqual(
      groups.page?.entries.map((entry) => (entry as GroupEntry).name),
      [11, 12, 13].map(nameOf),
    )
    assert.deepEqual(items.page?.entries, [11, 13, 14].map(nameOf))
    assert.ok(groups.visited + items.visited < 30, `${groups.visited} and ${items.visited} names`)
  })
})

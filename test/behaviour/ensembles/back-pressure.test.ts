/** What operators see of work that a budget holds up, and the waits that need the reserve. */
import assert from 'node:assert/strict'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { jobsNamed } from '../../../lib/operator/job-lists.ts'
import { remarkOnRun } from '../../../lib/operator/run-text.ts'
import { workOf } from '../../../lib/operator/work.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const MiB = 2 ** 20
const options = { size: 1, valueEncoding: 'json', memoryBudget: 2 * MiB } as const
const value = 'x'.repeat(50_000)

/** Writes until the budget rejects, and returns the number of accepted writes. */
async function fill(write: (index: number) => Promise<unknown>): Promise<number> {
  let count = 0
  const writeAll = async (): Promise<void> => {
    for (; count < 200; count++) await write(count)
  }
  await assert.rejects(writeAll, { code: 'COORD_QUOTA_EXCEEDED' })
  return count
}

const kinds = {
  job: {
    open: (coord: Coord<unknown>, name: string) => coord.jobs(name),
    runs: async (coord: Coord<unknown>, name: string) => (await jobsNamed(contextOf(coord), name)).runs,
  },
  task: {
    open: (coord: Coord<unknown>, name: string) => coord.workers(`/${name}`),
    runs: async (coord: Coord<unknown>) => (await workOf(contextOf(coord), {}, () => ({}))).workers[0]?.tasks ?? [],
  },
}

describe('back-pressure @slow', () => {
  let warnings: string[] = []
  beforeEach(() => {
    warnings = []
    setWarningHandler(({ code, message }) => void (code === 'COORD_WARN_RETRYING' && warnings.push(message)))
  })
  afterEach(() => setWarningHandler(undefined))

  for (const [kind, { open, runs }] of Object.entries(kinds)) {
    for (const closed of ['worker', 'client'] as const)
      it(`lets a waiting ${kind} handle its rejection and finish when its ${closed} closes`, async () => {
        await using ensemble = await createTestEnsemble({ ...options, size: 3 })
        const [coord, other] = ensemble.coords
        await open(coord, 'orders').submit(1)
        await ensemble.until(fill(() => coord.jobs('mails').submit(value)))
        const outcomes: unknown[] = []
        const worker = await open(coord, 'orders').work(async () => {
          await coord
            .jobs('mails')
            .submit(value)
            .catch(({ code }) => outcomes.push(code))
        })
        await ensemble.advance(3200)
        await ensemble.until((closed === 'worker' ? worker : coord).close())
        await ensemble.until(open(other, 'orders').work(() => void outcomes.push('repeated')))
        await ensemble.advance(20_000)
        assert.deepEqual(outcomes, ['COORD_QUOTA_EXCEEDED'])
      })

    it(`shows the queue for which a ${kind} waits, warns once, and applies timeoutMs after the wait`, async () => {
      await using ensemble = await createTestEnsemble(options)
      const [coord] = ensemble.coords
      const mails = coord.jobs('mails')
      const signals: AbortSignal[] = []
      const produce = async (_: unknown, { signal }: { signal: AbortSignal }): Promise<void> => {
        if (signals.push(signal) > 1) return
        for (let count = 0; count < 50; count++) await mails.submit(value)
        await new Promise((resolve) => signal.addEventListener('abort', resolve))
      }
      const worker = await open(coord, 'campaigns').work(produce, { timeoutMs: 15_000 })
      worker.on('failed', () => {})
      await open(coord, 'campaigns').submit(1)
      await ensemble.advance(30_000)
      assert.deepEqual((await runs(coord, 'campaigns')).map(remarkOnRun), ['waits for room in /jobs/mails'])
      assert.equal(warnings.length, 1)
      assert.match(warnings.join(), /campaigns waits for room in \/jobs\/mails.*start workers/)

      await mails.work(() => {})
      await ensemble.advance(10_000)
      assert.deepEqual((await runs(coord, 'campaigns')).map(remarkOnRun), [undefined])
      assert.equal(signals[0]?.aborted, false)
      await ensemble.advance(10_000)
      assert.equal(signals[0]?.aborted, true)
    })

    it(`leaves half of the reserve when a ${kind} keeps adding to its own queue`, async () => {
      await using ensemble = await createTestEnsemble(options)
      const [coord] = ensemble.coords
      const queue = open(coord, 'pages')
      let usedBytes = 0
      const crawl = async (page: unknown): Promise<void> => {
        if (page !== 'root') return
        await fill(() => queue.submit(value))
        usedBytes = coord.measurements.read().memory?.usedBytes ?? 0
      }
      await queue.work(crawl, { capacity: 1 })
      await queue.submit('root')
      await ensemble.advance(40_000)
      assert.ok(usedBytes > 2.4 * MiB && usedBytes < 2.7 * MiB, `${usedBytes} bytes`)
    })
  }

  it('drains two full queues that feed each other', async () => {
    await using ensemble = await createTestEnsemble({ ...options, memoryBudget: 4 * MiB })
    const [a, b] = [ensemble.coords[0].jobs('a'), ensemble.coords[0].jobs('b')]
    const accepted = await fill((index) => (index % 2 === 0 ? a : b).submit(value))
    let runs = 0
    const feed = (next: typeof a) => async (job: unknown) => {
      runs += 1
      if (job === value) await next.submit(value.repeat(2), { priority: -1 })
    }
    await Promise.all([a.work(feed(b), { capacity: 1 }), b.work(feed(a), { capacity: 1 })])
    await ensemble.advance(20_000)
    assert.equal(runs, 2 * accepted)
  })

  it('warns a producer that retries for five minutes while nothing leaves its queue', async () => {
    await using ensemble = await createTestEnsemble(options)
    const queue = ensemble.coords[0].queue('/orders')
    for (let tries = 0; tries < 3; tries++) {
      assert.deepEqual(warnings, [])
      await ensemble.until(fill(() => queue.put(value)))
      await ensemble.advance(151_000)
    }
    assert.match(warnings.join(), /^\/orders keeps rejecting new items.*Start workers/)
  })

  for (const [ending, count] of [
    ['release', 1],
    ['hold', 1],
    ['done', 0],
  ] as const)
    it(`emits ${count} warnings when a consumer's rejected write is followed by ${ending}`, async () => {
      await using ensemble = await createTestEnsemble(options)
      const [coord] = ensemble.coords
      await coord.queue('/orders').put(1)
      const item = await coord.queue('/orders').take()
      await ensemble.until(fill((index) => coord.keyValue('receipts').set(`${index}`, value)))
      if (ending !== 'hold') await item[ending]()
      await ensemble.advance(61_000)
      assert.equal(warnings.length, count)
      for (const warning of warnings) assert.match(warning, /consumer of \/orders.*raise the limit/)
    })
})

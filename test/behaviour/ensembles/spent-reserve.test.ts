/** A member whose budget and reserve are used up stops growing, and still drains its queues and grants locks. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { isBudgetError } from '../../../lib/base/budget-error.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import { type Coord, type CoordError, digestId, type JobRun, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'

const MiB = 2 ** 20
const memoryBudget = 4 * MiB
const large = 'x'.repeat(50_000)
const times = <T>(length: number, make: (index: number) => T) => Promise.all(Array.from({ length }, (_, n) => make(n)))
const aclOf = (team: string, length: number) => [
  { scheme: 'world', id: 'anyone', permissions: 'cdrwa' },
  ...Array.from({ length }, (_, n) => ({ scheme: 'digest', id: digestId(`${team}-${n}`, 'pw'), permissions: 'r' })),
]

/** Prepares some data, and returns a write that adds to it. The write is repeated this often. */
type Leak = readonly [count: number, prepare: (coord: Coord<unknown>) => Promise<(n: number) => Promise<unknown>>]

interface Subscription {
  readonly month: number
  readonly invoices: string
}

const leaks: Record<string, Leak> = {
  'large ephemeral nodes': [300, async (coord) => (n) => coord.create(`/${n}`, large, { mode: 'ephemeral' })],
  'small ephemeral nodes': [15_000, async (coord) => (n) => coord.create(`/${n}`, 1, { mode: 'ephemeral' })],
  containers: [15_000, async (coord) => (n) => coord.create(`/${n}`, undefined, { mode: 'container' })],
  'members of a group': [300, async (coord) => () => coord.group('/users').join(large)],
  'overwrites of ephemeral nodes': [
    300,
    async (coord) => {
      await times(300, (n) => coord.create(`/${n}`, 1, { mode: 'ephemeral' }))
      return (n) => coord.setData(`/${n}`, large)
    },
  ],
  messages: [
    300,
    async (coord) => {
      await times(300, (n) => coord.topic(`/users/${n}`).publish(1))
      return (n) => coord.topic(`/users/${n}`).publish(large)
    },
  ],
  ACLs: [
    500,
    async (coord) => {
      await times(500, (n) => coord.create(`/${n}`))
      return (n) => coord.setAcl(`/${n}`, aclOf(`${n}`, 200))
    },
  ],
  replacements: [
    300,
    async (coord) => {
      const save = (n: number, text: string) => coord.jobs('documents').submit(text, { id: `${n}`, replace: true })
      await times(300, (n) => save(n, ''))
      return (n) => save(n, large)
    },
  ],
  events: [
    300,
    async (coord) => {
      const jobs = await times(300, (n) => coord.jobs('orders').submit(n))
      return async (n) => jobs[n]?.send('paid', large)
    },
  ],
  'transactions that also delete a node': [
    300,
    async (coord) => {
      await times(300, (n) => coord.create(`/old-${n}`))
      return (n) =>
        coord.multi([
          { type: 'delete', path: `/old-${n}` },
          { type: 'create', path: `/new-${n}`, data: large },
        ])
    },
  ],
}

describe('a spent reserve @slow', () => {
  let ensemble: TestEnsemble<1, unknown>
  let coord: Coord<unknown>
  const usedBytes = () => estimateSize((ensemble.members()[0] as Member).state).memory

  beforeEach(async () => {
    setWarningHandler(() => {})
    ensemble = await TestEnsemble.create<1, unknown>({ size: 1, valueEncoding: 'json', memoryBudget })
    coord = ensemble.coords[0]
  })
  afterEach(async () => {
    await ensemble[Symbol.asyncDispose]()
    setWarningHandler(undefined)
  })

  /** Lets imports use up the budget and the reserve. Returns the function that frees the room. */
  async function spend(): Promise<() => Promise<void>> {
    const imports = coord.jobs<number>('imports')
    await ensemble.until(coord.create('/records'))
    await ensemble.until(times(60, (n) => imports.submit(n)))
    const store = async (n: number) => void (await coord.create(`/records/${n}`, 'r'.repeat(120_000)))
    const importer = await ensemble.until(imports.work(store))
    await ensemble.advance(5000)
    assert.ok(usedBytes() > memoryBudget + MiB)
    return async () => {
      await ensemble.until(importer.close())
      await ensemble.until(coord.delete('/records', { recursive: true }))
    }
  }

  for (const [name, [count, prepare]] of Object.entries(leaks))
    it(`stops ${name}, and the same session still drains its queues and takes locks`, async () => {
      const [jobs, queue] = [coord.jobs<number>('mails'), coord.queue('/items')]
      const submitted = await ensemble.until(times(20, (n) => jobs.submit(n)))
      await ensemble.until(times(20, (n) => queue.put(n)))
      const write = await ensemble.until(prepare(coord))
      const atOnce = Math.ceil(count / 300)
      let rejected = 0
      const note = (error: CoordError) => {
        assert.equal(error.code, 'COORD_QUOTA_EXCEEDED')
        rejected += 1
      }
      for (let start = 0; start < count && rejected < 50; start += atOnce)
        await ensemble.until(times(atOnce, (n) => write(start + n).catch(note)))
      assert.ok(
        rejected > 0 && usedBytes() < memoryBudget + 5 * MiB,
        `${usedBytes()} bytes after ${rejected} rejections`,
      )
      await ensemble.until(jobs.work((n) => coord.withLock(`/locks/${n}`, () => n), { capacity: 5 }))
      await ensemble.until(Promise.all(submitted.map((job) => job.result())), 600_000)
      await ensemble.until(times(20, async () => (await queue.take()).done()))
      await ensemble.until(coord.semaphore('/permits', 2).acquire())
    })

  it('stops the values of many keys from growing to 512 bytes each', async () => {
    const store = coord.keyValue('flags')
    await ensemble.until(times(6000, (n) => store.set(`${n}`, 1)))
    await spend()
    const before = usedBytes()
    const results = await ensemble.until(times(6000, (n) => store.set(`${n}`, 'v'.repeat(500)).catch((error) => error)))
    assert.ok(results.filter((result) => isBudgetError(result)).length > 3500, `${usedBytes() - before} more bytes`)
    await ensemble.until(store.set('0', 1))
  })

  it('lets a consumer hold 1,500 items, and access be revoked', async () => {
    const queue = coord.queue('/items')
    await ensemble.until(coord.create('/team', undefined, { acl: aclOf('team', 20) }))
    await ensemble.until(times(1500, (n) => queue.put(n)))
    await spend()
    const items = []
    while (items.length < 1500) items.push(await ensemble.until(queue.take()))
    await ensemble.until(coord.setAcl('/team', aclOf('team', 19)))
    await ensemble.until(Promise.all(items.map((item) => item.done())))
  })

  const handlers: Record<string, (text: string, count: number, run: JobRun) => Promise<unknown>> = {
    publish: (text) => coord.topic('/news').publish(text),
    'enlarge another job': (_, count) =>
      coord.jobs('digests').submit('line\n'.repeat(200 + count), { id: 'daily', replace: true }),
    'record a large step': (text, _, run) => run.step('render', () => text.repeat(2)),
  }
  for (const [name, handle] of Object.entries(handlers))
    it(`drains jobs that ${name}`, async () => {
      const edits = coord.jobs<string>('edits')
      await ensemble.until(coord.topic('/news').publish('hello'))
      await ensemble.until(coord.jobs('digests').submit('', { id: 'daily' }))
      for (let n = 0; n < 200; n += 1) await ensemble.until(edits.submit('e'.repeat(13_000 + ((n * 37) % 2000))))
      await spend()
      const handled: unknown[] = []
      await ensemble.until(
        edits.work((text, run) => handle(text, handled.length, run).then(() => void handled.push(0))),
      )
      for (let minute = 0; minute < 3 && handled.length < 200; minute += 1) await ensemble.advance(60_000)
      assert.equal(handled.length, 200)
    })

  it('postpones a workflow whose steps do not fit, without using up an attempt', async () => {
    const reports = coord.jobs('reports')
    const job = await ensemble.until(reports.submit(0))
    const free = await spend()
    const before = usedBytes()
    const work = async (_: unknown, run: JobRun) => {
      for (let page = 0; page < 90; page += 1) await run.step(`page ${page}`, () => large)
      return 'done'
    }
    await ensemble.until(reports.work(work, { attempts: 1 }))
    await ensemble.advance(60_000)
    assert.equal((await ensemble.until(reports.counts())).waiting, 1)
    assert.ok(usedBytes() < before + 4.3 * MiB)
    await free()
    assert.equal(await ensemble.until(job.result(), 600_000), 'done')
  })

  it('keeps the event of a workflow that replaces itself with a larger value', async () => {
    const subscriptions = coord.jobs<Subscription>('subscriptions')
    const received: unknown[] = []
    const due = new AbortController()
    const isDue = once(due.signal, 'abort')
    const work = async ({ month, invoices }: Subscription, run: JobRun) => {
      if (month === 2) return void received.push(await run.waitFor('cancel'))
      await run.step('renew', async () => {
        await isDue
        await subscriptions.submit({ month: 2, invoices: invoices.repeat(2) }, { id: run.id, replace: true })
      })
    }
    await ensemble.until(subscriptions.work(work, { attempts: 1 }))
    const job = await ensemble.until(subscriptions.submit({ month: 1, invoices: 'i'.repeat(1000) }, { id: 'ann' }))
    await ensemble.advance(1000)
    await ensemble.until(job.send('cancel', 'by Ann'))
    const free = await spend()
    due.abort()
    await ensemble.advance(60_000)
    await free()
    await ensemble.advance(120_000)
    assert.deepEqual(received, ['by Ann'])
  })
})

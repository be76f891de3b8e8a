/** How readers handle records that their recipe did not write. */
import assert from 'node:assert/strict'
import { joinEnsemble } from 'embedded-coord'
import { Operator } from '../../../lib/operator/operator.ts'
import { allJobs } from '../../../lib/overviews/job-queues.ts'
import { ownerIn } from '../../../lib/recipes/common/holder-data.ts'
import type { Stat } from '../../../lib/recipes/common/nodes.ts'
import { scheduleIn } from '../../../lib/recipes/schedules/schedule-record.ts'
import { timesNamed } from '../../../lib/recipes/schedules/schedule-times.ts'
import { assignmentOf, workerOf } from '../../../lib/recipes/workers/workers-tree.ts'

const bytesOf = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
const iso = '2026-01-01T00:00:00.000Z'
const firing = { scheduledAt: iso, startedAt: iso, by: 'a', outcome: 'done' }
const record = { through: 1, firings: [firing], open: [[0, 1]], settled: 1, times: 'every 1000 ms', zone: 'UTC' }

/** Schedule records that each violate one validation rule. */
const broken: Readonly<Record<string, unknown>> = {
  'not an object': 5,
  'a time beyond the year 9999': { ...record, through: 1e20 },
  'a negative time': { ...record, through: -1 },
  'a numeric `times` field': { ...record, times: 60_000 },
  'a very long cron expression': { ...record, times: `${'1,'.repeat(1000)}1 * * * *` },
  'an array as the time zone': { ...record, zone: ['UTC'] },
  'no run history': { ...record, firings: undefined },
  'a null entry in the run history': { ...record, firings: [null] },
  'a run with an invalid date': { ...record, firings: [{ ...firing, scheduledAt: 'yesterday' }] },
  'a run history with 1,000 entries': { ...record, firings: Array.from({ length: 1000 }, () => firing) },
  'a time range with only one bound': { ...record, open: [[0]] },
  'too many time ranges': { ...record, open: Array.from({ length: 100_000 }, () => [0, 1]) },
  'a pause with a non-numeric time': { ...record, paused: { since: 'ever' } },
  'a string in the numeric `settled` field': { ...record, settled: 'soon' },
}

describe('schedule record parsing', () => {
  it('accepts the current format and the 0.1.0 format', () => {
    assert.deepEqual(scheduleIn(bytesOf(record)), record)
    assert.ok(scheduleIn(bytesOf({ through: 1, firings: [] })))
  })

  for (const [name, content] of Object.entries(broken))
    it(`rejects an invalid record: ${name}`, () => assert.equal(scheduleIn(bytesOf(content)), undefined))

  it('returns undefined for an out-of-range interval', () => {
    for (const text of ['every 0 ms', `every ${'9'.repeat(30)} ms`])
      assert.equal(timesNamed(text, undefined), undefined)
  })
})

describe('worker record parsing', () => {
  // Released versions can store any JSON value as the name, and any integer as the capacity.
  for (const name of [5, true, null, ['a'], { a: 1 }])
    it(`accepts ${JSON.stringify(name)} as the worker name`, () => {
      const stat = { czxid: 1n, mzxid: 1n, version: 0, mtime: 0 } as Stat
      const worker = workerOf(bytesOf({ name, capacity: Number.MAX_VALUE, isDraining: false }), stat)
      assert.deepEqual([worker.capacity, worker.isDraining], [Number.MAX_VALUE, false])
      const assignment = assignmentOf(bytesOf({ name, error: 'no', attempt: 5, failures: 3, free: true }), stat)
      assert.deepEqual([assignment.failures, assignment.error, assignment.name], [3, 'no', worker.name])
    })
})

describe('Operator.work()', () => {
  it('lists all readable recipes even if some records are invalid', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    await coord.queue('/orders').put(1)
    for (const [index, content] of Object.values(broken).entries()) {
      await coord.create(`/shop/schedule/${index}`, undefined, { mode: 'container', parents: true })
      await coord.create(`/shop/schedule/${index}/record`, content)
    }
    const odd = [null, 5, 'text', [], { attempt: 'x', error: { a: 1 }, name: {}, pid: 1e99, capacity: [], meta: 5 }]
    for (const [index, content] of odd.entries()) {
      const name = `${'0'.repeat(31)}${index}`
      const create = (path: string): Promise<unknown> =>
        coord.create(`/odd/${index}${path}`, content, {
          parents: true,
          mode: path.endsWith(name) ? 'ephemeral' : 'persistent',
        })
      await coord.namespace(`/odd/${index}`).jobs('mail').submit(1)
      for (const path of [`/w/workers/${name}`, `/w/inbox/${name}/k-1`, '/w/failed/k-1', '/w/tasks/k-1'])
        await create(path)
      for (const path of [`/services/api/${name}`, '/c/.history/r-0000000001', '/c/.rollout']) await create(path)
      for (const path of ['/jobs/mail/items/j-1', '/jobs/mail/failed/j-2', '/jobs/mail/paused']) await create(path)
    }
    const work = await new Operator(coord as never).work()
    assert.deepEqual(
      work.queues.map(({ path }) => path),
      ['/orders'],
    )
    for (const list of [work.workers, work.services, work.configurations, work.jobs])
      assert.equal(list.length, odd.length)
    assert.equal(work.schedules.length, Object.keys(broken).length)
    assert.ok(
      work.schedules.every(({ times, nextAt, firings }) => times === undefined && !nextAt && firings.length === 0),
    )
    for (const { tasks } of work.workers)
      for (const { attempts, error } of tasks) assert.ok(Number.isSafeInteger(attempts) && typeof error !== 'object')
  })
})

describe('Operator.work() with over 1,000 queues under one path @slow', () => {
  it('still lists the queues under other paths', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    const paths = Array.from({ length: 1010 }, (_, user) => `/a-shop/mails/${user}`)
    const folders = [...paths, '/orders', '/stock/returns'].map((path) => `${path}/items/i-0000000001`)
    await Promise.all(folders.map((path) => coord.create(path, 1, { parents: true })))
    const { total, queues } = await new Operator(coord as never).work()
    assert.deepEqual([total, queues.length], [1012, 1000])
    assert.deepEqual(
      queues.slice(-2).map(({ path }) => path),
      ['/orders', '/stock/returns'],
    )
  })
})

describe('job queue metrics', () => {
  it('include queues from every namespace even if one namespace exceeds the limit on reported queues', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    const job = `${JSON.stringify({ key: 'a'.repeat(32) })}\n`
    for (let user = 0; user < 30; user += 1)
      await coord.create(`/shop/jobs/mails-${user}/items/1`, job, { parents: true })
    await coord.create('/stock/jobs/orders/items/1', job, { parents: true })
    await coord.create('/jobs/reports/items/1', job, { parents: true })
    const names = (await allJobs(coord.recipeContext(), 10)).map(({ name }) => name)
    assert.equal(names.length, 12)
    assert.deepEqual([names[0], names[6]], ['reports', '/stock/jobs/orders'])
  })
})

describe('lock owner record parsing', () => {
  it('truncates a long name and ignores an invalid pid', () => {
    const { name = '', pid } = ownerIn(bytesOf({ name: 'x'.repeat(10_000), pid: 1.5 }))
    assert.deepEqual([name.length, pid], [256, undefined])
  })
})

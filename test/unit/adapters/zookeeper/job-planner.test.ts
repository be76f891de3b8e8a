/** The writes that the planners for jobs and tasks compute from changes to the tree. */
import assert from 'node:assert/strict'
import { JobPlanner } from '../../../../adapters/zookeeper/recipes/job-planner.ts'
import { toJson } from '../../../../lib/recipes/common/json.ts'
import type { MirrorChange, MirrorNode } from '../../../../lib/recipes/common/mirror.ts'
import { jobsPathsOf, withRecord } from '../../../../lib/recipes/jobs/jobs-tree.ts'
import type { Times } from '../../../../lib/recipes/workers/master.ts'
import { TaskPlanner } from '../../../../lib/recipes/workers/task-planner.ts'
import { pathsOf, workerRecord } from '../../../../lib/recipes/workers/workers-tree.ts'

const there = (path: string, zxid: bigint, data: Uint8Array = toJson({})): MirrorChange => {
  const stat = { czxid: zxid, mzxid: zxid, version: 0, ctime: 0, mtime: 0 } as MirrorNode['stat']
  return { path: `/all/${path}`, before: undefined, after: { data, stat } }
}
const gone = (path: string): MirrorChange => ({ path: `/all/${path}`, before: undefined, after: undefined })
const worker = (id: string, zxid: bigint, capacity = 5): MirrorChange[] => [
  there(`inbox/${id}`, zxid),
  there(`workers/${id}`, zxid, workerRecord({ name: id, capacity, isDraining: false })),
]

type Master = Pick<JobPlanner, 'next' | 'take'>
const jobs = (): JobPlanner =>
  new JobPlanner(jobsPathsOf('/all'), {
    runningMax: Number.POSITIVE_INFINITY,
    runningMaxPerGroup: Number.POSITIVE_INFINITY,
  })
const timesAt = (now: number): Times => ({ now, wall: now, begun: 0n })
const written = (orders: Pick<TaskPlanner | JobPlanner, 'next'>, now = 0): string[] =>
  orders
    .next(200, timesAt(now))
    .flatMap(({ operations }) => operations.map(({ type, path }) => `${type} ${path.slice('/all/'.length)}`))

describe('the client-side job assignment planner', () => {
  it("issues no writes when it sees a worker's node deleted before that worker's assignment nodes", () => {
    const tasks = new TaskPlanner(pathsOf('/all'), 'balanced', 10)
    const all: readonly [Master, string][] = [
      [jobs(), 'items'],
      [tasks as unknown as Master, 'tasks'],
    ]
    for (const [orders, folder] of all) {
      orders.take([...worker('w', 1n), there(`${folder}/x`, 2n), there('inbox/w/x', 3n)])
      written(orders)
      orders.take([gone('inbox/w'), gone('workers/w'), gone(`${folder}/x`), gone('inbox/w/x')])
      assert.deepEqual(written(orders), [], folder)
    }
  })

  it('does not reassign a job that is still assigned to a worker', () => {
    const orders = jobs()
    orders.take([...worker('v', 1n), ...worker('w', 2n), there('items/x', 6n), there('items/x/run', 7n)])
    orders.take([there('inbox/w/x', 7n), there('inbox/v/x', 4n)])
    written(orders)
    orders.take([gone('inbox/v/x')])
    assert.deepEqual(written(orders), [])
  })

  it('revokes the assignment of a cancelled job even if the worker reports progress concurrently', () => {
    const orders = jobs()
    orders.take([...worker('w', 1n), there('inbox/w/x', 3n, toJson({ attempt: 1, report: 'half' }))])
    const [order] = orders.next(200, timesAt(0))
    const data = toJson({ attempt: 1, revoked: true })
    assert.deepEqual(order?.operations, [{ type: 'setData', path: '/all/inbox/w/x', data }])
  })

  it('keeps each batch of writes within the transaction size limit', () => {
    const orders = jobs()
    const record = (error: string): Uint8Array => toJson({ attempt: 1, failures: 1, error, of: 0 })
    orders.take(worker('w', 1n, 1_000))
    for (let job = 0; job < 100; job += 1)
      orders.take([there(`items/${job}`, 2n), there(`items/${job}/run`, 3n, record('\u0001'.repeat(1000)))])
    let bytes = 0
    for (const { operations } of orders.next(200, timesAt(0)))
      for (const operation of operations) bytes += 'data' in operation ? (operation.data?.length ?? 0) : 0
    assert.ok(bytes > 100_000 && bytes < 1_000_000, `${bytes}`)
  })

  it('drops the timers of delayed jobs that are cancelled or changed before they are due', () => {
    const orders = jobs()
    const item = (delayMs: number, group: string): Uint8Array => withRecord({ key: 'k', delayMs, group }, undefined)
    for (let job = 0; job < 300; job += 1) {
      orders.take([there(`items/${job}`, BigInt(job + 1), item(86_400_000, 'a'))])
      written(orders)
      orders.take([gone(`items/${job}`)])
      written(orders)
    }
    assert.equal(orders.nextMs(0), undefined)
  })
})

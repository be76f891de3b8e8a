/**
 * What an uncontended call waits for: commits on a follower of three, and round trips from a remote client. On a real
 * network these counts are its latency, which no benchmark over loopback shows.
 */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { allJobs } from '../../../lib/overviews/job-queues.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { listRecursively, printTree } from '../../support/tree-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

/** `id` differs in each call. */
type Call = (client: Client, id: string) => Promise<unknown>

const costs: Readonly<Record<string, readonly [commits: number, roundTrips: number, Call]>> = {
  setData: [1, 1, (c) => c.setData('/node', 1)],
  'create with parents': [1, 1, (c, id) => c.create(`/deep/${id}/a`, 1, { parents: true })],
  lock: [1, 1, (c) => c.lock('/node')],
  'lock on a new path': [1, 1, (c, id) => c.lock(`/orders/${id}`)],
  'lock on a new path in a namespace': [1, 1, (c, id) => c.namespace('/app').lock(`/${id}/a`)],
  'withLock on a new path': [2, 2, (c, id) => c.withLock(`/users/${id}`, () => {})],
  'lockAll of two new paths': [2, 2, (c, id) => c.lockAll([`/from/${id}`, `/to/${id}`])],
  'semaphore.acquire': [1, 1, (c) => c.semaphore('/pool', 5).acquire()],
  'semaphore.acquire on a new path': [1, 1, (c, id) => c.semaphore(`/pools/${id}`, 5).acquire()],
  'semaphore.tryAcquire': [1, 2, (c) => c.semaphore('/pool', 5).tryAcquire()],
  runOnce: [3, 5, (c, id) => c.runOnce(id, () => {})],
  claim: [1, 1, (c, id) => c.claim(id)],
  'counter.add': [1, 1, (c) => c.counter('/counter').add()],
  'counter.add on a new path': [1, 1, (c, id) => c.counter(`/counters/${id}`).add()],
  'keyValue.add': [1, 1, (c) => c.keyValue('store').add('key', 1)],
  'rateLimit.tryTake': [1, 1, (c) => c.rateLimit('limit', { limit: 100, perMs: 1000 }).tryTake('key')],
  'topic.publish on a new path': [1, 1, (c, id) => c.topic(`/rooms/${id}`).publish(1)],
  'queue.put': [1, 1, (c) => c.queue('/queue').put(1)],
  'queue.take': [1, 1, (c) => c.queue('/queue').take()],
  'priorityQueue.take': [1, 1, (c) => c.priorityQueue('/urgent').take()],
  'jobs.submit': [1, 1, (c) => c.jobs('idle').submit(1)],
  'jobs.counts': [0, 1, (c) => c.jobs('idle').counts()],
  'job.cancel': [1, 1, (c, id) => c.jobs('idle').job(id).cancel()],
}

/** Returns the duration of each row's second call, in round trips. */
async function measure(client: Client, time: Pick<VirtualFleet, 'now' | 'sleep'>): Promise<Record<string, number>> {
  await client.create('/node', 0)
  for (const item of [1, 2, 3])
    await Promise.all([client.queue('/queue').put(item), client.priorityQueue('/urgent').put(item)])
  const counts: Record<string, number> = {}
  for (const [name, [, , call]] of Object.entries(costs))
    for (const id of ['first', 'second']) {
      await time.sleep(4 * oneWayMs)
      const since = time.now
      const result = await call(client, id)
      counts[name] = Math.round((time.now - since) / (2 * oneWayMs))
      await (result as { release?(): Promise<void> } | undefined)?.release?.()
    }
  return counts
}

const column = (index: 0 | 1): Record<string, number> =>
  Object.fromEntries(Object.entries(costs).map(([name, row]) => [name, row[index]]))

describe('each call waits for a fixed number of', () => {
  it('commits', async () => {
    await using ensemble = await createTestEnsemble({
      size: 3,
      durable: true,
      networkDelayMs: oneWayMs,
      valueEncoding: 'json',
    })
    const follower = ensemble.coords.find(({ member }) => member.role === 'follower') as Client
    assert.deepEqual(await ensemble.until(measure(follower, ensemble)), column(0))
  })

  it('round trips', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
    const { client } = fleet.connect<unknown>({ valueEncoding: 'json' })
    assert.deepEqual(await fleet.until(measure(client, fleet)), column(1))
  })
})

/** Prepares a call on the items with these names. */
type BulkCall = (client: Client, names: readonly string[]) => Promise<() => Promise<unknown>>

const valuesOf = (keys: readonly string[], value?: number) => Object.fromEntries(keys.map((key) => [key, value]))

const publishing =
  (keyOf: (name: string) => string): BulkCall =>
  async (client, names) => {
    const config = await client.treeCache('/c')
    return () => config.publish(valuesOf(names.map(keyOf), 1))
  }

const walking =
  (command: typeof printTree): BulkCall =>
  async (client, names) => {
    await Promise.all(names.map((name) => client.create(`/t/${name}/leaf`, 1, { parents: true })))
    return () => command(client, '/t')
  }

const bulkCosts: Readonly<Record<string, readonly [for10: number, for300: number, BulkCall]>> = {
  publish: [6, 9, publishing((name) => name)],
  'publish below a/b': [10, 12, publishing((name) => `a/b/${name}`)],
  'publish with a folder per key': [9, 15, publishing((name) => `${name}/a`)],
  'rollback of removed keys': [
    7,
    10,
    async (client, names) => {
      const config = await client.treeCache('/c')
      for (const value of [1, undefined]) await config.publish(valuesOf(names, value))
      return () => config.rollback(1)
    },
  ],
  completeRollOut: [
    4,
    7,
    async (client, names) => {
      const config = await client.treeCache('/c')
      await config.rollOut(valuesOf(names, 1), { percent: 50 })
      return () => config.completeRollOut()
    },
  ],
  'tree of folders': [6, 21, walking(printTree)],
  'ls --recursive': [4, 14, walking(listRecursively)],
  'registration.update': [
    1,
    1,
    async (client, names) => {
      const registration = await client.services.register('api', { url: 'http://10.0.0.5' })
      await registration.update({ weight: 2 })
      return () => registration.update({ meta: { names } })
    },
  ],
  'group.join': [
    6,
    7,
    async (client, names) => {
      await Promise.all(names.map((name) => client.create(`/g/${name}`, 1, { parents: true })))
      return () => client.group('/g').join()
    },
  ],
}

async function roundTripsOf(prepare: BulkCall, length: number): Promise<number> {
  await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
  const { client } = fleet.connect<unknown>({ valueEncoding: 'json' })
  const names = Array.from({ length }, (_, index) => `n${index}`)
  const call = await fleet.until(prepare(client, names))
  const since = fleet.now
  return await fleet.until(call().then(() => Math.round((fleet.now - since) / (2 * oneWayMs))))
}

describe('a call on many items waits for few round trips @slow', () => {
  for (const [name, [for10, for300, prepare]] of Object.entries(bulkCosts))
    it(name, async () =>
      assert.deepEqual([await roundTripsOf(prepare, 10), await roundTripsOf(prepare, 300)], [for10, for300]),
    )

  it('the overview of ten job queues', async () => {
    const prepare: BulkCall = async (client, names) => {
      await Promise.all(names.map((name) => client.jobs(name).submit(1)))
      return async () => assert.equal((await allJobs(client.recipeContext())).length, names.length)
    }
    assert.equal(await roundTripsOf(prepare, 10), 17)
  })
})

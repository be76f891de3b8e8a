/** Callers of semaphores and queues pass a waiter only if enough remains for it. */

import assert from 'node:assert/strict'
import type { Client, Coord, Lock } from '../../../lib/index.ts'
import { semaphore } from '../../../lib/recipes/index.ts'
import { type Paths, testOnPaths } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 10

const testAt = (paths: Paths) =>
  testOnPaths(paths, async () => {
    const fleet = await VirtualFleet.start({
      members: 1,
      delayMs: { min: oneWayMs, max: oneWayMs },
      join: { valueEncoding: 'json' },
    })
    const remote = fleet.connect<unknown>({ valueEncoding: 'json' })
    const { client } = remote
    await fleet.until(client.sync())
    const coord = fleet.machine.coord as Coord
    return { fleet, remote, client, coord, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
  })
const test = testAt('with commands')

const times = <T>(length: number, call: (index: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length }, (_, index) => call(index)))

describe('a semaphore of 3', () => {
  for (const [permits, expected] of [
    [3, 2],
    [1, 0],
  ] as const)
    test(`lets ${expected} callers pass a stalled waiter with ${permits} permits`, async ({ fleet, remote, coord }) => {
      const holders = await fleet.until(times(3, () => coord.semaphore('/s', 3).acquire()))
      remote.client
        .semaphore('/s', permits)
        .acquire()
        .catch(() => {})
      await fleet.advance(500)
      fleet.isolate(remote)
      await fleet.until(Promise.all(holders.map((lease) => lease.release())))
      const sessions = await fleet.until(times(5, () => coord.openSession()))
      let granted = 0
      for (const session of sessions)
        semaphore(session, '/s', 3)
          .acquire()
          .then(
            () => granted++,
            () => {},
          )
      await fleet.advance(500)
      assert.equal(granted, expected)
    })

  for (const [permits, expected] of [
    [3, 1],
    [1, 0],
    [2, 0],
  ] as const)
    test(`invites ${expected} waiters past a stalled waiter with ${permits} permits`, async ({
      fleet,
      remote,
      coord,
    }) => {
      const holder = await fleet.until(coord.openSession())
      await fleet.until(times(3, () => semaphore(holder, '/s', 3).acquire()))
      const pool = coord.semaphore('/s', 3)
      const first = pool.acquire()
      remote.client
        .semaphore('/s', permits)
        .acquire()
        .catch(() => {})
      await fleet.advance(500)
      let passed = 0
      times(2, () => pool.acquire().then(() => passed++)).catch(() => {})
      await fleet.advance(500)
      fleet.isolate(remote)
      await fleet.until(Promise.all([holder.close(), first]))
      await fleet.advance(500)
      assert.deepEqual([passed, await fleet.until(pool.tryAcquire())], [expected, undefined])
    })

  test("does not let tryAcquire overtake its session's acquire", async ({ fleet, client, coord }) => {
    for (const [index, caller] of [client, coord].entries()) {
      const pool = caller.semaphore(`/${index}`, 3)
      await fleet.until(times(2, () => pool.acquire()))
      const [lease, tried] = await fleet.until(Promise.all([pool.acquire(), pool.tryAcquire()]))
      assert.deepEqual([lease.held, tried], [true, undefined])
    }
  })
})

describe('thirty waiters of one session are served together and in order', () => {
  const limitMs = 20 * 2 * oneWayMs

  test('by a semaphore', async ({ fleet, client, coord }) => {
    await fleet.until(coord.semaphore('/s', 1).acquire())
    const waiting = times(30, () => client.semaphore('/s', 1).acquire())
    await fleet.advance(1000)
    await fleet.until(coord.semaphore('/s', 1).resize(31))
    const tokens = (await fleet.until(waiting, limitMs)).map(({ token }) => token)
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => Number(a - b)),
    )
  })

  for (const kind of ['queue', 'priorityQueue'] as const)
    test(`by a ${kind}`, async ({ fleet, client, coord }) => {
      const waiting = times(30, () => client[kind]('/q').take())
      await fleet.advance(1000)
      await fleet.until(times(30, (index) => coord[kind]('/q').put(index)))
      const values = (await fleet.until(waiting, limitMs)).map(({ value }) => value)
      assert.deepEqual(values, [...values.keys()])
    })
})

describe('a node that is watched before its handle is returned', () => {
  const takeItem = (client: Client): Promise<Lock> => client.queue('/q').take()
  // On ZooKeeper, the watch follows a round trip after the create.
  const takes = [
    ['/s/leases', (client: Client) => client.semaphore('/s', 3).acquire(), 0, 'with commands'],
    ['/q/items', takeItem, 2 * oneWayMs, 'without commands'],
    ['/q/items', takeItem, 0, 'with commands'],
  ] as const
  for (const [parent, take, watchedMs, paths] of takes)
    for (const afterMs of [0, watchedMs + oneWayMs - 1, watchedMs + oneWayMs + 1])
      testAt(paths)(
        `below ${parent} after ${watchedMs} ms, is lost one hop after a deletion at ${afterMs} ms`,
        async ({ fleet, client, coord }) => {
          await fleet.until(times(2, (index) => coord.queue('/q').put(index)).then(() => take(coord)))
          const created = new Promise<string>((resolve) => {
            void coord.addWatch(parent, 'persistent-recursive', ({ path }) => resolve(path as string))
          })
          const handles: Lock[] = []
          take(client).then(
            (handle) => handles.push(handle),
            () => {},
          )
          const path = await fleet.until(created)
          await fleet.advance(afterMs)
          await fleet.until(coord.delete(path))
          await fleet.advance(oneWayMs + 0.5)
          assert.ok(handles.every(({ held }) => !held))
          if (afterMs > 0) assert.equal(handles.length, 1)
        },
      )
})

describe('a take that follows an aborted take', () => {
  // The last abort comes just before a take would resolve.
  for (const [paths, stepMs] of [
    ['without commands', 2.5],
    ['with commands', 0.95],
  ] as const)
    testAt(paths)(`can be aborted during the cleanup, and keeps the order ${paths}`, async ({ fleet, client }) => {
      const queue = client.queue('/q')
      await fleet.until(times(20, (index) => queue.put(index)))
      for (let index = 0; index < 20; index += 1) {
        for (const ms of [stepMs * index, 1]) {
          const abort = new AbortController()
          const taken = queue.take({ signal: abort.signal }).catch(() => undefined)
          await fleet.advance(ms)
          abort.abort()
          assert.equal(await fleet.until(taken), undefined)
        }
        const item = await fleet.until(queue.take())
        assert.equal(item.value, index)
        await fleet.until(item.done())
      }
    })
})

describe('the concurrent takes of one session', () => {
  test('resolve in the order of the items, whatever their sizes', async ({ fleet, client }) => {
    const [queue, lengths] = [client.queue<string>('/q'), [1, 4095, 4094, 100_000, 2]]
    for (const length of lengths) await fleet.until(queue.put('x'.repeat(length)))
    const seen: number[] = []
    const take = async () => seen.push((await queue.take()).value.length)
    await fleet.until(take().then(() => times(4, take)))
    assert.deepEqual(seen, lengths)
  })
})

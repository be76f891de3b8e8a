/** A semaphore's waiters pass an earlier waiter that leaves permits unused, because its process has stopped. */
import assert from 'node:assert/strict'
import type { Coord, Lock } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'

async function start(permits: number, networkDelayMs = 1) {
  const ensemble = await createTestEnsemble({ size: 3, seed: 1, durable: true, networkDelayMs, syncMs: 2 })
  const [leader, stopping, other] = leaderFirst<Coord>(ensemble.coords)
  let orders = 0
  const take = (coord: Coord): Promise<Lock[]> =>
    Promise.all([coord.lock(`/orders/${orders++}`), coord.semaphore('/api', permits).acquire()])
  const release = (held: Lock[]): Promise<unknown> => Promise.all(held.map((lock) => lock.release()))
  await ensemble.until(take(other).then(release))
  /** Leaves waiter nodes of `stopping` in the wait queue, and no lease. */
  const stopWhileWaiting = async (fault: 'crash' | 'stall', calls = 1): Promise<{ resumed: Promise<unknown> }> => {
    const resumed = Promise.all(Array.from({ length: calls }, () => take(stopping)))
    resumed.catch(() => {})
    await ensemble.advance(1)
    if (fault === 'crash') ensemble.crash(stopping, { silently: true })
    else ensemble.pause(stopping, 3000)
    await ensemble.advance(20)
    assert.ok((await ensemble.until(leader.getChildren('/api/line'))).children.length >= calls)
    return { resumed }
  }
  const dispose = () => ensemble[Symbol.asyncDispose]()
  return { ensemble, leader, other, take, release, stopWhileWaiting, [Symbol.asyncDispose]: dispose }
}

describe('leases that are requested beside locks @slow', () => {
  for (const [fault, permits, gapMs, holdMs, calls] of [
    ['crash', 10, 16, 100, 1],
    ['stall', 4, 100, 150, 1],
    ['crash', 100, 200, 50, 10],
  ] as const)
    it(`do not wait for a ${fault} of another process, with ${permits} permits`, async () => {
      await using stage = await start(permits)
      const { ensemble, leader, other, take, release } = stage
      await stage.stopWhileWaiting(fault, calls)
      const request = async (coord: Coord): Promise<number> => {
        const began = ensemble.now
        const held = await take(coord)
        const waitedMs = ensemble.now - began
        await ensemble.sleep(holdMs)
        await release(held)
        return waitedMs
      }
      const requests: Promise<number>[] = []
      for (let round = 0; round * gapMs < 800; round += 1) {
        for (let call = 0; call < calls; call += 1) requests.push(request(round % 2 === 0 ? leader : other))
        await ensemble.advance(gapMs)
      }
      const longestMs = Math.max(...(await ensemble.until(Promise.all(requests))))
      assert.ok(longestMs < 300, `a request waited ${longestMs} ms`)
    })

  it("keep the stalled waiter's permit for it, and take a released one at once", async () => {
    await using stage = await start(2)
    const { ensemble, leader, other, take, release } = stage
    const { resumed } = await stage.stopWhileWaiting('stall')
    const first = await ensemble.until(take(leader), 300)
    const second = take(other)
    await ensemble.advance(1000)
    assert.equal((await ensemble.until(leader.getChildren('/api/leases'))).children.length, 1)
    await ensemble.until(release(first))
    await ensemble.until(second, 50)
    await ensemble.until(resumed, 3000)
  })

  it('reserve no permit for an earlier waiter that has left', async () => {
    await using stage = await start(2)
    const { ensemble, leader, other, take } = stage
    const controller = new AbortController()
    const held = await ensemble.until(Promise.all([1, 2].map(() => leader.semaphore('/api', 2).acquire())))
    const aborted = assert.rejects(leader.semaphore('/api', 2).acquire({ signal: controller.signal }))
    await ensemble.advance(20)
    await stage.stopWhileWaiting('crash')
    const taking = take(other)
    await ensemble.advance(20)
    controller.abort()
    await ensemble.until(Promise.all([aborted, stage.release(held)]))
    await ensemble.until(taking, 300)
  })
})

describe('the waiters of a contended semaphore @slow', () => {
  for (const [permits, callers, holdMs, delayMs, runMs, tasksMin] of [
    [64, 30, 10, 1, 200, 440],
    [64, 30, 500, 1, 2650, 300],
    [32, 12, 10, 40, 5000, 350],
  ] as const)
    it(`keep most permits busy with leases of ${holdMs} ms and links of ${delayMs} ms`, async () => {
      await using stage = await start(permits, delayMs)
      const { ensemble } = stage
      let [finished, isOver] = [0, false]
      const work = async (coord: Coord): Promise<void> => {
        while (!isOver) {
          const lease = await coord.semaphore('/api', permits).acquire()
          await ensemble.sleep(holdMs)
          await lease.release()
          finished += 1
        }
      }
      const workers = ensemble.coords.flatMap((coord) => Array.from({ length: callers }, () => work(coord)))
      await ensemble.advance(runMs)
      const count = finished
      isOver = true
      await ensemble.until(Promise.all(workers))
      assert.ok(count >= tasksMin, `${count} tasks finished`)
    })
})

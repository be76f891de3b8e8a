/** A released item keeps its place in the queue, unless it keeps failing. */

import assert from 'node:assert/strict'
import type { Coord, Queue } from '../../../lib/index.ts'
import { bothPaths, testOnPaths } from '../../support/without-commands.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

/** Puts the numbers 0 to 19, releases `bad` this many times, and returns the order in which the items were done. */
async function orderAfter(bad: number, releases: number): Promise<number[]> {
  await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  const updates = ensemble.coords[0].queue<number>('/updates')
  for (const value of inOrder) await ensemble.until(updates.put(value))
  const done: number[] = []
  while (done.length < inOrder.length) {
    const item = await ensemble.until(updates.take())
    const isBad = item.value === bad && item.failures < releases
    if (!isBad) done.push(item.value)
    await ensemble.until(isBad ? item.release() : item.done())
  }
  return done
}

const inOrder = Array.from({ length: 20 }, (_, index) => index)

describe('a released queue item', () => {
  for (const releases of [1, 9])
    it(`keeps its place after ${releases} failures`, async () => {
      assert.deepEqual(await orderAfter(3, releases), inOrder)
    })

  it('lets later items pass from its tenth failure', async () => {
    assert.deepEqual(await orderAfter(0, 10), [...inOrder.slice(1), 0])
  })

  it('keeps its place if the namespace that holds it closes', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    for (const value of inOrder) await ensemble.until(coord.queue('/app/updates').put(value))
    for (let reloads = 0; reloads < 2; reloads += 1) {
      const app = coord.namespace('/app')
      assert.equal((await ensemble.until(app.queue('/updates').take())).value, 0)
      await ensemble.until(app.close({ timeoutMs: 500 }))
    }
  })
})

for (const paths of bothPaths)
  describe(`an item that keeps failing, ${paths},`, () => {
    const test = testOnPaths(paths, async () => {
      const ensemble = await VirtualFleet.start({ members: 1, join: { valueEncoding: 'json' } })
      const coord = ensemble.machine.coord as Coord
      /** Takes `count` items, of which those with a negative value fail, and returns their values. */
      const consume = async (queue: Pick<Queue<number>, 'take'>, count: number): Promise<number[]> => {
        const values: number[] = []
        while (values.length < count) {
          const item = await ensemble.until(queue.take())
          values.push(item.value)
          await ensemble.until(item.value < 0 ? item.release() : item.done())
        }
        return values
      }
      const queue = coord.priorityQueue<number>('/q')
      const put = (priority: number, ...values: number[]) =>
        ensemble.until(Promise.all(values.map((value) => queue.put(value, { priority }))))
      return { ensemble, coord, queue, put, consume, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
    })
    const tenTimes = (value: number): number[] => Array.from({ length: 10 }, () => value)

    test("does not block a priority queue's only consumer", async ({ queue, put, consume }) => {
      await put(1, -1, -2, 1)
      await put(2, 2, 3)
      assert.deepEqual(await consume(queue, 23), [...tenTimes(-1), ...tenTimes(-2), 1, 2, 3])
      assert.deepEqual(await consume(queue, 4), [-1, -2, -1, -2])
    })

    test('does not hide a more urgent item', async ({ queue, put, consume }) => {
      await put(5, -1, 1, 2, 3)
      assert.deepEqual(await consume(queue, 11), [...tenTimes(-1), 1])
      await put(0, 9)
      assert.deepEqual(await consume(queue, 3), [9, 2, 3])
    })

    test('is found by tryTake if no other item is free', async ({ ensemble, queue, put, consume }) => {
      await put(5, -1)
      await consume(queue, 10)
      assert.equal((await ensemble.until(queue.tryTake()))?.failures, 10)
    })

    test('is tried again although later items remain @slow', async ({ queue, put, consume }) => {
      await put(5, -1, ...Array.from({ length: 1100 }, (_, index) => index))
      const values = await consume(queue, 1050)
      assert.ok(values.indexOf(-1, 10) > 10)
    })

    test('does not block a queue in which items keep becoming due', async ({ ensemble, coord, consume }) => {
      const queue = coord.queue<number>('/q')
      for (const value of [-1, ...inOrder]) await ensemble.until(queue.put(value, { delayMs: 1000 * (value + 2) }))
      const values: number[] = []
      while (values.length < 13) {
        await ensemble.advance(1000)
        values.push(...(await consume(queue, 1)))
      }
      assert.deepEqual(values, [...tenTimes(-1), 0, 1, 2])
    })
  })

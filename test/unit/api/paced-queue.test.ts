import assert from 'node:assert/strict'
import { PacedQueue } from '../../../lib/api/events/paced-queue.ts'
import { holdMsMax, TurnBudget } from '../../../lib/api/events/turn-budget.ts'
import { uncaughtDuring } from '../../support/uncaught.ts'
import { ManualClock } from '../runtime/manual-clock.ts'

/** Ends the current event-loop turn on the manual clock. */
async function endTurn(clock: ManualClock): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve))
  clock.endTurn()
}

describe('PacedQueue', () => {
  it('delivers items in order, spread over several event-loop turns', async () => {
    const clock = new ManualClock()
    const itemMs = holdMsMax / 100
    const taken: number[] = []
    const paced = new PacedQueue<number>(new TurnBudget(clock), (item) => {
      clock.time += itemMs
      taken.push(item)
      // Push an item during delivery, as when a reply frees capacity for a request that is answered immediately.
      if (item === 500) paced.push(1000)
      return true
    })
    for (let item = 0; item < 1000; item += 1) paced.push(item)
    let most = taken.length
    for (let turn = 1; taken.length <= 1000; turn += 1) {
      assert.ok(turn < 100)
      const before = taken.length
      await endTurn(clock)
      most = Math.max(most, taken.length - before)
    }
    assert.deepEqual(
      taken,
      Array.from({ length: 1001 }, (_, item) => item),
    )
    assert.ok(most < 200, `${most} in a turn`)
  })

  it('passes a partly processed item to the handler again before any later item', async () => {
    const clock = new ManualClock()
    const taken: string[] = []
    let steps = 0
    const paced = new PacedQueue<string>(new TurnBudget(clock), (item) => {
      clock.time += holdMsMax / 10
      steps += 1
      if (item === 'long' && steps < 500) return false
      taken.push(item)
      return true
    })
    for (const item of ['long', 'next']) paced.push(item)
    let count = 0
    for (; taken.length < 2; count += 1) await endTurn(clock)
    assert.deepEqual(taken, ['long', 'next'])
    assert.ok(count > 10, `${count} turns`)
  })

  it('drops an item whose handler throws, and continues with the next item', async () => {
    const clock = new ManualClock()
    const taken: string[] = []
    const paced = new PacedQueue<string>(new TurnBudget(clock), (item) => {
      if (item === 'broken') throw new Error('broken')
      taken.push(item)
      return true
    })
    const thrown = await uncaughtDuring(1, async () => {
      for (const item of ['first', 'broken', 'next']) paced.push(item)
      await endTurn(clock)
    })
    assert.deepEqual(taken, ['first', 'next'])
    assert.deepEqual(thrown.map(String), ['Error: broken'])
  })
})

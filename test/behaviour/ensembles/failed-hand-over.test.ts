import assert from 'node:assert/strict'
import { leaderFirst } from '../../support/coords.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('automatic leadership transfer to a better-connected voter @slow', () => {
  it('backs off after a failed attempt, so the ensemble keeps serving writes', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, durable: true, voters: 5 })
    await ensemble.advance(3000)
    const [leader, slow, cutOff, ...rest] = leaderFirst(ensemble.coords)
    await ensemble.until(leader.create('/a'))
    // Only `slow` reaches every member, and its disk hangs, so it never catches up.
    ensemble.partition([leader, ...rest], [cutOff])
    ensemble.slowDisk(slow, 600_000)
    const end = ensemble.now + 60_000
    let written = 0
    const write = async (): Promise<void> => {
      for (; ensemble.now < end; await ensemble.sleep(500)) {
        await leader.setData('/a', undefined)
        written += 1
      }
    }
    await ensemble.until(write(), 120_000)
    assert.ok(written > 90, `${written} of 120 writes`)
  })
})

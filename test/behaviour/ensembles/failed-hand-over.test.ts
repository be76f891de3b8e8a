import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { codeOf } from '../../support/outcomes.ts'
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

describe('a leadership transfer @slow', () => {
  // With these seeds, the successor reports that it has caught up after the second transfer has begun.
  for (const seed of [18, 21, 45])
    it(`makes the named voter the leader right after another transfer: seed ${seed}`, async () => {
      const networkDelayMs = { min: 1, max: 20 }
      await using ensemble = await createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs, syncMs: 2 })
      await ensemble.advance(1000)
      const caller = ensemble.coords[seed % 3] as Coord
      await ensemble.until(caller.transferLeadership())
      const others = ensemble.coords.filter(({ member }) => member.name !== caller.member.leader?.name)
      const wanted = (others[(seed >> 2) % others.length] as Coord).member
      await ensemble.until(caller.transferLeadership(wanted.name))
      await ensemble.advance(1000)
      assert.equal(wanted.role, 'leader')
    })

  for (const isNamed of [false, true])
    it(isNamed ? 'rejects if the named voter crashes' : 'chooses again if its own choice crashes', async () => {
      await using ensemble = await createTestEnsemble({ size: 5, seed: 1, durable: true, networkDelayMs: 1, syncMs: 2 })
      const [leader, ...others] = leaderFirst(ensemble.coords)
      const name = leader.member.members.findLast((member) => member.name !== leader.member.name)?.name
      const near = others.find(({ member }) => member.name === name) as Coord
      const distant = others.filter((coord) => coord !== near)
      for (const far of distant)
        for (const own of [leader, near]) {
          ensemble.delay(own, far, 35)
          ensemble.delay(far, own, 35)
        }
      await ensemble.until(leader.create('/first'))
      await ensemble.advance(5000)
      // The transfer waits for this write, which needs a distant voter.
      const write = leader.create('/last')
      await ensemble.advance(1)
      const transfer = codeOf(leader.transferLeadership(isNamed ? name : undefined))
      await ensemble.advance(20)
      ensemble.crash(near)
      assert.equal(await ensemble.until(transfer), isNamed ? 'COORD_TIMEOUT' : 'done')
      await ensemble.until(write)
      await ensemble.advance(1000)
      assert.equal(distant.filter(({ member }) => member.role === 'leader').length, isNamed ? 0 : 1)
    })
})

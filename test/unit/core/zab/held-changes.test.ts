/** Configuration changes that become due while the leader holds back its proposals. */
import assert from 'node:assert/strict'
import { settle } from '../../../simulation/core/run-seed.ts'
import type { SimMember } from '../../../simulation/core/sim-member.ts'
import { durable, serving, submitAt, writeAt } from '../../../simulation/core/stage.ts'

describe('a leader whose state is in doubt @slow', () => {
  it('does not queue the replacement of a failed voter in every turn', () => {
    const [world, leader] = serving(durable(3, 1), { seed: 1, seats: 3 })
    world.runFor(3000)
    writeAt(world, leader)
    const [wrong, gone] = world.members.slice(0, 3).filter((member) => member !== leader) as [SimMember, SimMember]
    gone.crash()
    world.runFor(100)
    wrong.diverge()
    submitAt(world, leader, 1)
    assert.ok(world.runFor(2500, () => leader.status?.health === 'doubtful'))
    world.runFor(2 * world.options.timing.seatFailedMs)
    gone.start()
    settle(world)
  })
})

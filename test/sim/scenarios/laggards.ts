/** Stories of a member that was down while the others wrote. */
import assert from 'node:assert/strict'
import type { CoreWorld, WorldOptions } from '../core-world.ts'
import { settle } from '../run-seed.ts'
import type { SimMember } from '../sim-member.ts'
import { durable, leaderAndOthers, worldOf, writeAt } from '../stage.ts'

interface Laggard {
  readonly leader: SimMember
  /** Down, and behind. */
  readonly member: SimMember
  readonly other: SimMember
}

export function laggard(world: CoreWorld, writes = 12): Laggard {
  const [leader, member, other] = leaderAndOthers(world)
  writeAt(world, other, 2)
  member.crash()
  writeAt(world, other, writes)
  return { leader, member, other }
}

const steps = 45

/** Repeats a story, each time crashing the member that `prepare` returns after one more of its steps. */
export function crashAtEachStep(
  mark: string,
  options: Partial<WorldOptions>,
  prepare: (world: CoreWorld) => SimMember = (world) => laggard(world).member,
): void {
  let reached = 0
  for (let step = 1; step <= steps; step += 1) {
    const world = worldOf(durable(3), { seed: step, isChoppy: true, ...options })
    const member = prepare(world)
    member.start()
    member.crashAfterSteps = step
    world.network.heal()
    world.runFor(2000, () => !member.isUp)
    member.crashAfterSteps = undefined
    member.start()
    settle(world)
    if (world.marks.has(mark)) reached += 1
  }
  assert.ok(reached > steps / 2, `${mark} was reached ${reached} times`)
}

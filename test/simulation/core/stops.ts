/** Stop hooks that race with each other and with changes of the leader, and the check that their turns end. */
import { stopReservedMs } from '../../../lib/base/stops.ts'
import type { MembershipOutcome } from '../../../lib/core/zab/membership/membership-request.ts'
import type { CoreWorld } from './core-world.ts'
import { type FaultEvent, healingMs } from './faults.ts'
import { Violation } from './invariants/invariant.ts'
import { isTrueQuorum } from './invariants/quorum.ts'
import type { Prng } from './prng.ts'

/** Adds bursts in which every member tries to reserve a stop, often just before or after the leader changes. */
export function addReservations(random: Prng, names: readonly string[], chaosMs: number, faults: FaultEvent[]): void {
  for (let at = random.real(500, 2000); at < chaosMs; at += random.exponential(1000)) {
    const spreadMs = random.pick([1, 20, 300])
    const soon = (): number => Math.round(at + random.real(0, spreadMs))
    for (const member of names) faults.push({ at: soon(), type: 'ask', member, request: { kind: 'reserveStop' } })
    if (random.chance(0.5)) faults.push({ at: soon(), type: 'stepDown', member: 'leader' })
    if (random.chance(0.3)) faults.push({ at: soon(), type: 'reset', between: ['leader', random.pick(names)] })
  }
  faults.sort((a, b) => a.at - b.at)
}

/** In a healed world, the old reservations end, and a voter gets its turn exactly if the others form a quorum. */
export function assertTurnsResume(world: CoreWorld): void {
  world.runFor(healingMs, () => !world.members.some(({ isAsking }) => isAsking))
  world.runFor(stopReservedMs + 2000)
  const stopping = new Set<string>()
  for (const member of world.random('network', 'stops').shuffled(world.running)) {
    const configurations = world.leader?.peer?.zab.configurations
    if (configurations?.isVoter(member.id) !== true) continue
    const stays = (id: string): boolean =>
      id !== member.id &&
      !stopping.has(id) &&
      world.running.some((other) => other.id === id && other.peer?.zab.preferredRole !== 'leaving')
    const isDue = isTrueQuorum(configurations.active, stays)
    const outcomes: MembershipOutcome[] = []
    member.ask({ kind: 'reserveStop' }, (outcome) => outcomes.push(outcome))
    world.runFor(healingMs, () => outcomes.length > 0)
    if (outcomes[0] === undefined || (outcomes[0].isReserved === true) !== isDue)
      throw new Violation('Liveness', `${member.name} tried to reserve a stop, and got ${JSON.stringify(outcomes[0])}`)
    if (isDue) stopping.add(member.id)
    world.mark(isDue ? 'stop.reserved' : 'stop.denied')
  }
}

/** While the voters stay the same, those that hold no reservation for a stop form a quorum. */

import { stopReservedMs } from '../../../../lib/base/stops.ts'
import type { Output } from '../../../../lib/core/output.ts'
import type { Peer } from '../../../../lib/core/peer.ts'
import type { Configuration } from '../../../../lib/core/zab/configuration.ts'
import type { CoreWorld } from '../core-world.ts'
import type { SimMember } from '../sim-member.ts'
import { type Invariant, Violation } from './invariant.ts'
import { isTrueQuorum } from './quorum.ts'

interface Reservation {
  readonly peer: Peer | undefined
  readonly at: number
  readonly voters: string
}

const votersOf = (active: readonly Configuration[]): string =>
  active.map(({ voters }) => voters.map(({ id }) => id).sort()).join(' | ')

export class StopsLeaveAQuorum implements Invariant {
  /** The leader's configurations when it last sent a reservation, by the id of the receiver. */
  readonly #granted = new Map<string, readonly Configuration[]>()
  readonly #held = new Map<SimMember, Reservation>()

  onOutput(world: CoreWorld, member: SimMember, output: Output): void {
    const zab = member.peer?.zab
    if (zab === undefined) return
    if (output.type === 'send' && output.message.type === 'membershipReply' && output.message.outcome.isReserved)
      this.#granted.set(output.to, zab.configurations.active)
    if (output.type !== 'membershipReply' || output.outcome.isReserved !== true) return
    const active = zab.role.name === 'leading' ? zab.configurations.active : (this.#granted.get(member.id) ?? [])
    const voters = votersOf(active)
    this.#held.set(member, { peer: member.peer, at: world.now, voters })
    // Clocks drift, so ignore the end of a reservation.
    const holders = [...this.#held]
      .filter(([{ isUp, peer }, held]) => isUp && peer === held.peer && held.voters === voters)
      .flatMap(([holder, { at }]) => (world.now - at < 0.9 * stopReservedMs ? holder : []))
    if (isTrueQuorum(active, (id) => !holders.some((holder) => holder.id === id))) return
    if (!active.some((configuration) => configuration.voters.some(({ id }) => id === member.id))) return
    throw new Violation('StopsLeaveAQuorum', `${holders.map(({ name }) => name).join(' and ')} may all stop`)
  }
}

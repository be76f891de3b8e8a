/**
 * A diverged member stops serving as soon as the divergence is detected, and no replica is diverged at the end of the
 * run. There are no false positives: without a divergence, every member stays sound.
 */
import type { CoreWorld } from '../core-world.ts'
import type { SimMember } from '../sim-member.ts'
import { type Invariant, Violation } from './invariant.ts'

export class ServesSoundState implements Invariant {
  /** The local time at which each member started serving a diverged state. */
  readonly #since = new Map<string, number>()

  onStep({ options, members }: CoreWorld, member: SimMember): void {
    const { health, reason, serving } = member.status ?? {}
    if (health !== 'sound' && serving === true) {
      throw new Violation('ServesSoundState', `${member.name} serves, and knows that its state is ${health}`)
    }
    if (health !== 'sound' && health !== undefined && members.every(({ mayDiverge }) => !mayDiverge)) {
      throw new Violation('ServesSoundState', `${member.name} is taken for ${health}: ${reason}`)
    }
    if (!member.mayDiverge) return
    if (!member.isDiverged || member.status?.serving !== true) {
      this.#since.delete(member.name)
      return
    }
    const since = this.#since.get(member.name) ?? member.runningMs
    this.#since.set(member.name, since)
    // Allow `syncLimitMs` for abandoning a silent leader, plus two ping rounds for a verdict and some slack.
    const { syncLimitMs, pingIntervalMs } = options.timing
    const servedMs = member.runningMs - since
    if (servedMs <= syncLimitMs + 6 * pingIntervalMs) return
    throw new Violation('ServesSoundState', `${member.name} serves a state of its own for ${servedMs.toFixed(0)} ms`)
  }

  onCrash(_world: CoreWorld, member: SimMember): void {
    this.#since.delete(member.name)
  }

  onEnd({ running }: CoreWorld): void {
    const diverged = running.find((member) => member.isDiverged)
    if (diverged !== undefined) throw new Violation('ServesSoundState', `${diverged.name} still has a state of its own`)
  }
}

/**
 * Detects whether processing an input may have changed the status that this member reports to its peers and to its own
 * process. The status of a serving member rarely changes, and rebuilding every status message just for comparison would
 * cost more than processing the input.
 */
import type { Input } from './input.ts'
import type { LoggedConfiguration } from './zab/configuration.ts'
import type { Epochs, MembershipState } from './zab/membership-state.ts'
import type { ReplicaHealth } from './zab/message.ts'
import { isServing, type Phase, phaseOf, type Role, termOf } from './zab/roles.ts'
import type { Zab } from './zab/zab.ts'

/**
 * The values from which a serving member builds its status messages. The messages can change only if one of these
 * values or the set of peer connections changes. The values are immutable, so they are compared by identity.
 */
interface AnnouncedState {
  readonly role: Role
  readonly phase: Phase | undefined
  readonly term: number | undefined
  readonly membershipState: MembershipState
  readonly epochs: Epochs
  readonly health: ReplicaHealth
  readonly configuration: LoggedConfiguration | undefined
  /** Together with the configuration, this determines the feature level that the member offers (features.ts). */
  readonly sharedLevel: number | undefined
}

export class Announced {
  /** The state when this member last announced its status, or undefined if the member was not serving at that time. */
  #last: AnnouncedState | undefined

  mayBeOutdated(zab: Zab, input: Input): boolean {
    const { role, membershipState, epochs, reportedHealth: health, configurations } = zab
    const last = this.#last
    return (
      last === undefined ||
      isAboutLinks(input) ||
      last.role !== role ||
      last.phase !== phaseOf(role) ||
      last.term !== termOf(role) ||
      last.membershipState !== membershipState ||
      last.epochs !== epochs ||
      last.health !== health ||
      last.configuration !== configurations.latest ||
      last.sharedLevel !== zab.options.sharedFeatureLevel?.()
    )
  }

  /** Records the current state as the baseline for detecting the next status change. */
  note(zab: Zab): void {
    const { role, membershipState, epochs, reportedHealth: health, configurations } = zab
    const current = { role, phase: phaseOf(role), term: termOf(role), membershipState, epochs, health }
    this.#last = isServing(role)
      ? { ...current, configuration: configurations.latest, sharedLevel: zab.options.sharedFeatureLevel?.() }
      : undefined
  }
}

/** Whether the input reports that a peer has connected, has disconnected or has announced its state. */
function isAboutLinks(input: Input): boolean {
  if (input.type !== 'message') return input.type === 'linkUp' || input.type === 'linkDown'
  return input.message.type === 'presence' || input.message.type === 'notification'
}

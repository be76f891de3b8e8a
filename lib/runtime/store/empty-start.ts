/**
 * Notices a voter that restarts with an empty store. The other voters hide the loss, so a volume that does not persist
 * would go unnoticed until a majority of them restart together.
 */
import type { MemberInfo } from '../../core/output.ts'
import type { MemberRecord } from '../../core/zab/configuration.ts'
import type { StartedCore } from '../core-start.ts'

export class EmptyStart {
  readonly #warn: (message: string) => void
  #beganEmpty = false

  constructor(warn: (message: string) => void) {
    this.#warn = warn
  }

  /** A damaged store has its own warning. A member in memory or with a bootstrap lease is not expected to keep its data. */
  onCoreStarted({ peer, opened }: StartedCore, shouldKeepData: boolean): void {
    this.#beganEmpty = shouldKeepData && opened.damage === undefined && peer.zab.membershipState.presence === 'blank'
  }

  /** Warns if the configuration still has a voter with this member's name and address, under another id. */
  onMembers(members: readonly MemberInfo[], { id, name, address }: MemberRecord): void {
    if (!this.#beganEmpty) return
    if (!members.some((one) => one.isVoter && one.id !== id && one.name === name && one.address === address)) return
    this.#beganEmpty = false
    this.#warn(
      `the voter ${name} has restarted with an empty store, and copies the data from the others. If you did not intend that, check that its directory is on a persistent volume`,
    )
  }
}

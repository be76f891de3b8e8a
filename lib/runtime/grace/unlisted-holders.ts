/**
 * The wait for lock holders that no holder file lists, because their member ran in another container or on another
 * machine. A new ensemble cannot tell its first start from a restart that has lost the state. If other machines can
 * reach it, it therefore grants no lock until their session leases must have ended:
 *
 * - Founders with an exposed transport wait before they bootstrap, so no other member has to.
 * - Otherwise all members run on one machine, and share its wall clock. A member that serves clients on other machines
 *   then waits while the ensemble is young.
 *
 * An ensemble with a bootstrap lease needs neither, because the lease makes it wait.
 */
import type { Peer } from '../../core/peer.ts'
import { isFounder } from '../../core/zab/membership/presence.ts'
import { awakeNow, setAwakeTimer } from '../../ports/awake-time.ts'
import { Deferred } from '../../system/deferred.ts'
import type { MemberOptions } from '../member-options.ts'
import type { GraceWait, GraceWaits } from './grace-waits.ts'

export type UnlistedHoldersOptions = Pick<
  MemberOptions,
  'clock' | 'storage' | 'transport' | 'lease' | 'sessionTimeoutMs'
>

/** The default session timeout. A longer wait would stall a deploy or a debugging session. */
const waitMsMax = 10_000

export class UnlistedHolders {
  readonly #options: UnlistedHoldersOptions
  readonly #waits: GraceWaits
  readonly #waitMs: number
  #core: { readonly peer: Peer; readonly startedAt: number } | undefined
  #servesOtherMachines = false
  #hasBegun = false
  #running: { readonly wait: GraceWait; readonly ended: Promise<void> } | undefined

  constructor(options: UnlistedHoldersOptions, waits: GraceWaits) {
    this.#options = options
    this.#waits = waits
    this.#waitMs = Math.min(options.sessionTimeoutMs ?? waitMsMax, waitMsMax)
  }

  /** The wait, while it runs. It suspends the member's sessions only once it is enforced. */
  get wait(): GraceWait | undefined {
    return this.#running?.wait
  }

  /** Resolves when the wait is not running. */
  async ended(): Promise<void> {
    await this.#running?.ended
  }

  /**
   * The longest session timeout that a client may request. Every restart of in-memory founders loses their state, and
   * the wait then follows their own timeout.
   */
  get clientTimeoutMaxMs(): number | undefined {
    const { storage, transport, lease, sessionTimeoutMs = waitMsMax } = this.#options
    const isReachable = transport?.exposed === true || this.#servesOtherMachines
    if (!isReachable || storage.durable || lease !== undefined) return undefined
    return this.#core !== undefined && isFounder(this.#core.peer.zab) ? sessionTimeoutMs : undefined
  }

  /**
   * The time to add to `joinTimeoutMs`, because a shorter timeout would end every start during the wait. It is 0 while
   * a founder is missing, because the join would then time out without the wait too.
   */
  get joinDelayMs(): number {
    if (!this.#hasBegun || this.#core === undefined) return 0
    const { options, self, links } = this.#core.peer.zab
    const present = [self, ...[...links.values()].map(({ peer }) => peer)].map(({ address }) => address)
    return options.founders.every((address) => present.includes(address)) ? this.#waitMs : 0
  }

  onCoreStarted(peer: Peer): void {
    this.#core = { peer, startedAt: awakeNow(this.#options.clock) }
    this.#begin()
    this.enforce()
  }

  onServerForOtherMachines(): void {
    this.#servesOtherMachines = true
    this.#begin()
  }

  /** Adds the running wait to the waits of the grace period. */
  enforce(): void {
    if (this.#running !== undefined) this.#waits.add(this.#running.wait)
  }

  close(): void {
    this.#core = undefined
    this.#running?.wait.cancel()
  }

  #begin(): void {
    const { clock, transport, lease } = this.#options
    if (this.#core === undefined || this.#running !== undefined || lease !== undefined) return
    const { peer, startedAt } = this.#core
    const isBlank = peer.zab.membershipState.presence === 'blank'
    const isExposed = transport?.exposed === true
    if (!(isExposed ? isBlank && isFounder(peer.zab) : this.#servesOtherMachines)) return
    const sinceStartMs = awakeNow(clock) - startedAt
    const remainingMs = this.#waitMs - Math.max(sinceStartMs, isBlank ? 0 : this.#ensembleAgeMs)
    if (remainingMs <= 0) return
    this.#hasBegun = true
    const ended = new Deferred<void>()
    const timer = setAwakeTimer(clock, remainingMs, () => {
      wait.cancel()
      this.#waits.end(wait)
    })
    const wait: GraceWait = {
      description: 'any lock holders on other machines',
      until: clock.now() + remainingMs,
      // A waiting founder with an exposed transport can only have joined an ensemble whose founders have waited.
      isObsolete: () => isExposed || this.#ensembleAgeMs >= this.#waitMs,
      cancel: () => {
        timer.cancel()
        this.#running = undefined
        ended.resolve()
      },
    }
    this.#running = { wait, ended: ended.promise }
  }

  get #ensembleAgeMs(): number {
    const { founded, since = 0 } = this.#core?.peer.zab.membershipState ?? {}
    return this.#options.clock.wallNow() - (founded?.wallMs ?? since)
  }
}

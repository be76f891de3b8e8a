/**
 * Delays reporting completed store writes to the core while the member cannot write its holder file (the list of lock
 * holders), for example after EMFILE or ENOSPC. Otherwise the member could grant or renew a lock that the next process
 * would not know about. To the core, the delay looks like a slow disk.
 */

import { pushAll } from '../../base/arrays.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { ClientHolders } from './client-holders.ts'

const retryMs = 50

interface ConfirmationGateContext {
  readonly clock: Clock
  readonly holders: Pick<ClientHolders, 'onPersisted' | 'writeFailure'>
  readonly confirm: (tokens: readonly number[]) => void
  readonly warn: (message: string) => void
}

export class ConfirmationGate {
  readonly #context: ConfirmationGateContext
  #withheld: number[] = []
  /** The retry timer. It is set only while store confirmations are being withheld. */
  #retry: Timer | undefined
  #hasWarned = false

  constructor(context: ConfirmationGateContext) {
    this.#context = context
  }

  /**
   * Updates the lock holder file, and returns whether the caller may confirm these store writes now. If not, the
   * gate confirms them later, in order.
   */
  passes(tokens: readonly number[]): boolean {
    const { holders, clock, warn } = this.#context
    holders.onPersisted(tokens, clock)
    const { writeFailure } = holders
    if (writeFailure === undefined && this.#retry === undefined) return true
    pushAll(this.#withheld, tokens)
    this.#retry ??= clock.setTimer(retryMs, () => this.#tryAgain())
    if (!this.#hasWarned) {
      this.#hasWarned = true
      warn(
        `this member cannot write its lock holder records, and withholds write acknowledgements until it can (${writeFailure})`,
      )
    }
    return false
  }

  /**
   * Discards the withheld confirmations, so that a restarted core does not receive the previous core's write tokens.
   */
  reset(): void {
    this.#retry?.cancel()
    this.#retry = undefined
    this.#withheld = []
  }

  #tryAgain(): void {
    const tokens = this.#withheld
    this.reset()
    if (this.passes([])) this.#context.confirm(tokens)
    else this.#withheld = tokens
  }
}

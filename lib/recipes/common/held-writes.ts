/**
 * Provides read-your-writes consistency for views (in-memory caches of nodes): a write's promise does not resolve until
 * the view reflects the write. See api/own-writes.ts.
 */

import type { RecipeContext } from '../../api/recipe-context.ts'
import type { Timer } from '../../ports/clock.ts'

/**
 * The maximum time for which a write's result is delayed while the view catches up. A shorter request timeout takes
 * precedence.
 */
const holdMsMax = 2000

interface HeldWrite {
  /** The number of the first cache refresh (read round) that will reflect this write, or Infinity if not yet known. */
  round: number
  readonly timer: Timer
  readonly resolve: () => void
}

export class HeldWrites {
  readonly #context: RecipeContext
  readonly #held = new Set<HeldWrite>()
  /**
   * Set when a write resolved before the cached view reflected it. The view counts as stale until the refresh (read
   * round) with this number has completed.
   */
  #behindUntil: number | undefined
  readonly #nextRound: () => number

  constructor(context: RecipeContext, nextRound: () => number) {
    this.#context = context
    this.#nextRound = nextRound
  }

  get isEmpty(): boolean {
    return this.#held.size === 0
  }

  /**
   * Whether the cached view may be missing an acknowledged write. While this is true, new writes resolve without
   * waiting for the view.
   */
  get isBehind(): boolean {
    return this.#behindUntil !== undefined
  }

  /**
   * Delays a write's result until the cached view completes its next refresh or is marked as stale.
   *
   * `compared` is passed only for a write that triggered no watch event. It resolves with whether the view needs a
   * refresh to reflect the write. If it resolves with false, the delay ends early.
   */
  hold(compared?: Promise<boolean>): Promise<void> | undefined {
    if (this.isBehind || this.#context.state !== 'connected') {
      if (compared === undefined) this.giveUp()
      else void compared.then((isPending) => isPending && this.giveUp())
      return undefined
    }
    return new Promise((resolve) => {
      const { clock, requestTimeoutMs } = this.#context
      const timer = clock.setTimer(Math.min(holdMsMax, requestTimeoutMs), () => this.giveUp())
      const write = { round: compared === undefined ? this.#nextRound() : Number.POSITIVE_INFINITY, timer, resolve }
      this.#held.add(write)
      void compared?.then((isPending) => {
        const isHeld = this.#held.has(write)
        if (isPending && isHeld) write.round = this.#nextRound()
        else if (isPending) this.giveUp()
        else if (isHeld) this.#release(write)
        else this.onPublished(Number.POSITIVE_INFINITY)
      })
    })
  }

  /**
   * Called after the cached view has completed refresh number `round`. Resolves the delayed writes that were committed
   * before that refresh began, because the view now reflects them. `round` is Infinity if the view is fully up to date.
   */
  onPublished(round: number): void {
    if (this.#behindUntil !== undefined && this.#behindUntil <= round) this.#behindUntil = undefined
    for (const write of this.#held) if (Number.isFinite(write.round) && write.round <= round) this.#release(write)
  }

  /**
   * Marks the cached view as stale and resolves all writes that were waiting for it. Called when the view cannot catch
   * up in time. The writes have already been committed, so they still succeed.
   */
  giveUp(): void {
    this.#behindUntil = this.#nextRound()
    for (const write of this.#held) this.#release(write)
  }

  #release(write: HeldWrite): void {
    write.timer.cancel()
    write.resolve()
    this.#held.delete(write)
  }
}

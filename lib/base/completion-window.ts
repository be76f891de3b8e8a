/**
 * Limits the work in progress to what has recently been completed within a short time. Work beyond the limit waits with
 * its owner, where it can still be dropped if its caller gives up.
 *
 * The target time is a multiple of the time that the smallest window takes. Where more work takes no longer, the window
 * therefore grows by that multiple per round, until it causes a queue.
 */

const targetMsMin = 250
const growth = 4

export class CompletionWindow {
  /** The upper limit of the target time, which must be well below the timeout of the work. */
  targetMsMax: number
  readonly #sizeMin: number
  #size = 0
  #sizeAt = Number.NEGATIVE_INFINITY
  /** How long work takes without a queue of its own. */
  #baseMs = 0

  constructor(sizeMin: number, targetMsMax: number) {
    this.#sizeMin = sizeMin
    this.targetMsMax = targetMsMax
  }

  /** The window shrinks while nothing completes, because the capacity may have changed. */
  sizeAt(now: number): number {
    return Math.max(this.#sizeMin, this.#size * Math.exp((this.#sizeAt - now) / (growth * this.#targetMs)))
  }

  /** `inProgress` is the amount of work that was in progress just after this piece had started, including itself. */
  noteCompleted(inProgress: number, startedAt: number, now: number): void {
    const tookMs = Math.max(1, now - startedAt)
    const size = this.sizeAt(now)
    this.#baseMs = size === this.#sizeMin ? tookMs : Math.min(this.#baseMs, tookMs)
    const proven = (inProgress * this.#targetMs) / tookMs
    this.#size = tookMs > this.#targetMs ? proven : Math.max(size, proven)
    this.#sizeAt = now
  }

  get #targetMs(): number {
    return Math.max(targetMsMin, Math.min(growth * this.#baseMs, this.targetMsMax))
  }
}

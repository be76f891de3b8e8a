/**
 * Delays the loads that callers with a timeout or a signal have caused, while earlier loads are slow. A load that has begun
 * cannot be withdrawn, so a surge would otherwise leave the application's database busy for callers that have long gone.
 */
import { CompletionWindow } from '../../base/completion-window.ts'
import { IdQueue } from '../../base/id-queue.ts'
import type { Clock, Timer } from '../../ports/clock.ts'

const runningMin = 8
/** If no load ends for this long, more may begin, because the running loads may hang or await the delayed ones. */
const stallMs = 1000
const stallGrowth = 4
const targetMsMax = 4000

export class LoadQueue {
  readonly #clock: Clock
  readonly #window = new CompletionWindow(runningMin, targetMsMax)
  /** Each function starts its load, or returns undefined if nobody needs it any more. */
  readonly #waiting = new IdQueue<() => Promise<void> | undefined>()
  #running = 0
  /** The number of loads that may run despite the window, until none waits. */
  #stalledMax = 0
  #timer: Timer | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The promise of `start` must not reject. */
  add(start: () => Promise<void> | undefined): void {
    this.#waiting.push(start)
    this.#startSome()
  }

  #startSome(): void {
    const runningMax = Math.max(this.#stalledMax, this.#window.sizeAt(this.#clock.now()))
    while (this.#running < runningMax && !this.#waiting.isEmpty) {
      const loaded = this.#waiting.shift()?.()
      // The promise never rejects.
      if (loaded !== undefined) void this.#await(loaded)
    }
    if (this.#waiting.isEmpty) {
      this.#stalledMax = 0
      this.#cancelTimer()
    } else this.#timer ??= this.#clock.setTimer(stallMs, () => this.#onStall())
  }

  async #await(loaded: Promise<void>): Promise<void> {
    this.#running += 1
    const [running, startedAt] = [this.#running, this.#clock.now()]
    await loaded
    this.#running -= 1
    this.#window.noteCompleted(running, startedAt, this.#clock.now())
    this.#cancelTimer()
    this.#startSome()
  }

  #onStall(): void {
    this.#timer = undefined
    this.#stalledMax = this.#running * stallGrowth
    this.#startSome()
  }

  #cancelTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}

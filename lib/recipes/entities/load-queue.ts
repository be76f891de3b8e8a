/**
 * Delays the loads that callers with a timeout or a signal have caused, while earlier loads are slow. A load that has begun
 * cannot be withdrawn, so a surge would otherwise leave the application's database busy for callers that have long gone.
 */
import type { Admission } from '../../api/waiting/admission.ts'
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
  readonly #admission: Admission
  readonly #window = new CompletionWindow(runningMin, targetMsMax)
  /** Each function starts its load, or returns undefined if nobody needs it any more. */
  readonly #waiting = new IdQueue<() => Promise<void> | undefined>()
  /** The running loads, except for those that have outlasted a stall. They may never end. */
  #running = { count: 0 }
  /** The number of loads that may run despite the window, until none waits. */
  #stalledMax = 0
  #timer: Timer | undefined

  constructor(clock: Clock, admission: Admission) {
    this.#clock = clock
    this.#admission = admission
  }

  /** The promise of `start` must not reject. */
  add(start: () => Promise<void> | undefined): void {
    this.#waiting.push(start)
    this.#startSome()
  }

  #startSome(): void {
    // In a surge, a load whose callers have given up still occupies the database.
    const runningMax = Math.min(
      Math.max(this.#stalledMax, this.#window.sizeAt(this.#clock.now())),
      this.#admission.limit,
    )
    while (this.#running.count < runningMax && !this.#waiting.isEmpty) {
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
    const running = this.#running
    const [count, startedAt] = [++running.count, this.#clock.now()]
    await loaded
    running.count -= 1
    this.#window.noteCompleted(count, startedAt, this.#clock.now())
    this.#cancelTimer()
    this.#startSome()
  }

  #onStall(): void {
    this.#timer = undefined
    this.#stalledMax = this.#running.count * stallGrowth
    this.#running = { count: 0 }
    this.#startSome()
  }

  #cancelTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}

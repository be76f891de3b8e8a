/**
 * A discrete-event scheduler on virtual time. Events run one at a time, ordered by due time and then by scheduling
 * order, and an event's microtasks finish before the next event starts. Events that are already due run automatically,
 * but only `advance` moves the clock. Nothing waits in real time.
 */
import { assert } from '../base/errors.ts'
import { SystemClock } from '../runtime/time/system-clock.ts'
import { type QueuedTimer, TimerQueue } from '../runtime/time/timer-queue.ts'

/** More events than this at a single virtual instant indicate an infinite loop. */
const eventsPerInstantMax = 100_000

export class Scheduler {
  readonly #real = new SystemClock()
  readonly #events = new TimerQueue()
  #now = 0
  #running: Promise<void> | undefined
  /** The number of events that have run. */
  count = 0

  get now(): number {
    return this.#now
  }

  /** The due time of the next event, or Infinity if there is none. */
  get next(): number {
    return this.#events.first?.at ?? Number.POSITIVE_INFINITY
  }

  /**
   * Schedules an event in `delayMs`. With no delay, the event runs at the current instant, after the events that are
   * already due.
   */
  schedule(delayMs: number, run: () => void): QueuedTimer {
    const event = this.#events.add(this.#now + Math.max(0, delayMs), run)
    if (delayMs <= 0) this.#wake()
    return event
  }

  cancel(event: QueuedTimer): void {
    event.callback = undefined
    this.#events.remove(event)
  }

  afterMicrotasks(callback: () => void): void {
    this.#real.afterMicrotasks(callback)
  }

  /** The real event loop turns only when no event is due and nothing advances the clock. */
  onStandstill(callback: () => void): void {
    this.#real.defer(callback)
  }

  /** Advances the clock by `ms`, running all events that become due in order. */
  async advance(ms: number): Promise<void> {
    const until = this.#now + ms
    await this.settle()
    while (this.next <= until) {
      this.#now = Math.max(this.#now, this.next)
      await this.settle()
    }
    this.#now = until
  }

  /** Waits until no more events are due at the current instant. */
  async settle(): Promise<void> {
    for (;;) {
      await this.#turn()
      if (this.#running !== undefined) await this.#running
      else if (this.next > this.#now) return
      else this.#wake()
    }
  }

  /** Waits until the microtask queue is empty. */
  #turn(): Promise<void> {
    return new Promise((resolve) => this.#real.afterMicrotasks(resolve))
  }

  #wake(): void {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined
    })
  }

  async #run(): Promise<void> {
    await this.#turn()
    const limit = this.count + eventsPerInstantMax
    while (this.next <= this.#now) {
      this.count += 1
      assert(
        this.count < limit,
        `${eventsPerInstantMax} events ran while virtual time stayed at ${this.#now} ms: the simulation appears to be in an infinite loop`,
      )
      this.#events.shift()?.()
      await this.#turn()
    }
  }
}

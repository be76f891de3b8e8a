/**
 * Schedules progress notifications, as in etcd. After a failover, a client resumes a stream from its last known zxid,
 * and the new member retains only recent changes. An idle stream's position must therefore advance with the log, not
 * only with the stream's own events.
 *
 * One notification applies to all of a session's streams. No notifications are sent while the log does not advance.
 * A remote session with only watches learns its position from every frame, so it is notified only in urgent rounds.
 */

import type { Clock } from '../../ports/clock.ts'
import { queueMicrotask } from '../../system/ambient.ts'
import { CoalescedTask } from '../../system/coalesced-task.ts'

/** A session that has open streams or watches. */
interface ProgressReporter {
  reportProgress(): void
}

/** The delay between a new log entry and the next round of notifications. */
const progressDelayMs = 200
/**
 * The maximum average rate of progress notifications, per millisecond. Rounds of notifications are delayed to stay
 * within it.
 */
const reportsPerMs = 2
/** Progress notifications are not rate-limited while at most this many sessions have open streams. */
const unspacedReportsMax = 10
const reportsPerTurn = 100

/** A session's next immediate notification is delayed by a millisecond for each this many active streams. */
const activeStreamsPerMs = 100

/**
 * Schedules the notifications that follow a session's deliveries. A notification lists every lagging stream, so a burst
 * across thousands of streams would take quadratic time if notifications were not spaced out.
 */
export class PromptProgress {
  readonly #task: CoalescedTask
  #notBefore = Number.NEGATIVE_INFINITY
  #timer: { cancel(): void } | undefined

  /** `report` sends a notification, and returns the number of streams that it had to check. */
  constructor(clock: Pick<Clock, 'now' | 'setTimer'>, report: () => number) {
    const schedule = (run: () => void): void => {
      const delayMs = this.#notBefore - clock.now()
      if (delayMs > 0) this.#timer = clock.setTimer(delayMs, run)
      else queueMicrotask(run)
    }
    this.#task = new CoalescedTask(schedule, () => {
      this.#notBefore = Math.floor(report() / activeStreamsPerMs) + clock.now()
    })
  }

  schedule(): void {
    this.#task.schedule()
  }

  close(): void {
    this.#timer?.cancel()
  }
}

export class StreamProgress {
  readonly #clock: Pick<Clock, 'now' | 'defer' | 'setTimer'>
  readonly #reporters = new Set<ProgressReporter>()
  /** The remote sessions that have set watches. */
  readonly #watchers = new Set<ProgressReporter>()
  /** Whether the next round includes `#watchers`. */
  #isUrgent = false
  readonly #nextTurn: CoalescedTask
  /** The sessions that the current round has not notified yet. */
  #remaining: ProgressReporter[] = []
  #timer: { cancel(): void } | undefined
  #dueAt = Number.POSITIVE_INFINITY
  #notBefore = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'now' | 'defer' | 'setTimer'>) {
    this.#clock = clock
    this.#nextTurn = new CoalescedTask(
      (run) => clock.defer(run),
      () => this.#continueRound(),
    )
  }

  add(reporter: ProgressReporter): void {
    this.#reporters.add(reporter)
  }

  delete(reporter: ProgressReporter): void {
    this.#reporters.delete(reporter)
    if (this.#isIdle) this.#cancelTimer()
  }

  addWatcher(reporter: ProgressReporter): void {
    this.#watchers.add(reporter)
  }

  deleteWatcher(reporter: ProgressReporter): void {
    if (this.#watchers.delete(reporter) && this.#isIdle) this.#cancelTimer()
  }

  get #isIdle(): boolean {
    return this.#reporters.size === 0 && !(this.#isUrgent && this.#watchers.size > 0)
  }

  /** Creates the scheduler of a session's immediate notifications. */
  createPrompt(report: () => number): PromptProgress {
    return new PromptProgress(this.#clock, report)
  }

  /** Schedules a round of notifications. Called when the log has advanced. */
  schedule(): void {
    if (this.#timer === undefined) this.#startRoundIn(progressDelayMs)
  }

  /**
   * Starts a round of notifications as soon as possible. Called when the clients' positions would soon be too old to
   * resume from, because the recent changes are being overwritten quickly, or a checkpoint is about to replace them.
   */
  expedite(): void {
    this.#isUrgent = this.#watchers.size > 0
    this.#startRoundIn(0)
  }

  #startRoundIn(delayMs: number): void {
    if (this.#isIdle) return
    const now = this.#clock.now()
    const dueAt = Math.max(now + delayMs, this.#notBefore)
    if (dueAt >= this.#dueAt) return
    this.#cancelTimer()
    this.#dueAt = dueAt
    this.#timer = this.#clock.setTimer(dueAt - now, () => this.#startRound())
  }

  #cancelTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#dueAt = Number.POSITIVE_INFINITY
  }

  #startRound(): void {
    this.#cancelTimer()
    // Start with the sessions that the previous round did not get to notify, so that no session starves.
    this.#remaining = [...new Set([...this.#remaining, ...this.#reporters, ...(this.#isUrgent ? this.#watchers : [])])]
    this.#isUrgent = false
    const size = this.#remaining.length
    if (size > unspacedReportsMax) this.#notBefore = this.#clock.now() + size / reportsPerMs
    this.#continueRound()
  }

  #continueRound(): void {
    for (const reporter of this.#remaining.splice(0, reportsPerTurn)) reporter.reportProgress()
    if (this.#remaining.length > 0) this.#nextTurn.schedule()
  }
}

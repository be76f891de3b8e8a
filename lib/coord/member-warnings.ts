/** Delivers a member's warnings to its `warning` listeners, and buffers or logs those that have no listener. */
import type { EventEmitter } from 'node:events'
import { emitSafely } from '../api/events/emit.ts'
import { pollIntervalMs } from '../api/waiting/report-waiting.ts'
import { ReportThrottle } from '../base/report-throttle.ts'
import type { Clock } from '../ports/clock.ts'
import { emitWarning, type Warning } from '../system/warnings.ts'

/** The maximum number of distinct warnings logged per minute. */
const loggedMax = 20

export class MemberWarnings {
  /** Whether the member has joined. Until then, every warning is buffered. */
  isJoined = false
  readonly #emitter: EventEmitter
  /** The warnings that have already been emitted and still apply. */
  #active: readonly Warning[] = []
  /** Warnings raised before there was a listener. They are replayed to the first listener. */
  #unhandled: Warning[] = []
  #clock: Clock | undefined
  readonly #logged = new ReportThrottle(loggedMax)

  constructor(emitter: EventEmitter) {
    this.#emitter = emitter
  }

  get hasListener(): boolean {
    return this.#emitter.listenerCount('warning') > 0
  }

  report(warning: Warning): void {
    if (!this.isJoined) this.#keep(warning)
    else if (this.hasListener) this.#emit(warning)
    else this.#log(warning)
  }

  /** Reports each of these warnings that was not active before, and drops the buffered ones that no longer apply. */
  setActive(active: readonly Warning[]): void {
    const reported = this.#active
    this.#active = active
    this.#unhandled = this.#unhandled.filter((warning) => !reported.includes(warning) || active.includes(warning))
    for (const warning of active) {
      if (reported.includes(warning)) continue
      if (this.hasListener) this.#emit(warning)
      else this.#keep(warning)
    }
  }

  replay(): void {
    for (const warning of this.#unhandled.splice(0)) this.#emit(warning)
  }

  /** Starts logging the warnings that have no listener, or stops it if `clock` is undefined. */
  setLogClock(clock: Clock | undefined): void {
    this.#clock = clock
    for (const warning of this.#unhandled) this.#logSoon(warning)
  }

  #emit({ message, code }: Warning): void {
    emitSafely(this.#emitter, 'warning', message, code)
  }

  /** Buffers a warning until a listener is added or its condition clears. */
  #keep(warning: Warning): void {
    this.#unhandled.push(warning)
    this.#logSoon(warning)
  }

  /**
   * Logs a buffered warning after a delay, unless it has been handled by then. The delay gives the application time to
   * add a listener, and gives other members time to join and resolve the condition.
   */
  #logSoon(warning: Warning): void {
    this.#clock?.setTimer(pollIntervalMs, () => {
      if (this.#unhandled.includes(warning)) this.#log(warning)
    })
  }

  #log({ code, message }: Warning): void {
    if (this.#clock !== undefined && this.#logged.isDue(message, this.#clock.now())) emitWarning(code, message)
  }
}

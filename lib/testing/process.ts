/**
 * A simulated process. It has its own clock with an offset and a rate, and can be paused or killed. All its callbacks
 * run through `enter`, which queues them while the process is paused and drops them once the process is dead.
 */
import type { Clock, Timer } from '../ports/clock.ts'
import { BootClock } from '../runtime/time/boot-clock.ts'
import type { QueuedTimer } from '../runtime/time/timer-queue.ts'
import type { Scheduler } from './scheduler.ts'

interface ProcessOptions {
  /** The value of the monotonic clock at the start of the simulation. */
  readonly offsetMs: number
  /** The rate of the process's clocks relative to simulation time, where 1 means no drift. */
  readonly rate: number
  /** Whether timers run before queued input after a pause. Both orders occur on real machines. */
  readonly timersFirst: boolean
  /** The machine's boot id, if known. Every machine reports the simulation time as its time since boot. */
  readonly boot?: string | undefined
}

/** An extra delay for every timer, so that rounding errors from the clock rate never make a timer fire early. */
const timerGrainMs = 0.001

type Kind = 'timer' | 'input'

export class VirtualProcess {
  readonly name: string
  readonly clock: Clock
  readonly #scheduler: Scheduler
  readonly #options: ProcessOptions
  #first: Kind
  #held: { readonly kind: Kind; readonly run: () => void }[] = []
  /** The callbacks of pending timers, including those that have become due during a pause. */
  readonly #timers = new Map<QueuedTimer, () => void>()
  #pausedUntil = -1
  #dead = false
  readonly #deathListeners: (() => void)[] = []
  #wallJumpMs = 0
  /** The start and end of the machine's most recent suspension, in simulation time. */
  #suspension = { from: 0, until: 0 }
  #suspendedMs = 0

  constructor(name: string, scheduler: Scheduler, options: ProcessOptions) {
    this.name = name
    this.#scheduler = scheduler
    this.#options = options
    this.#first = options.timersFirst ? 'timer' : 'input'
    this.clock = this.#newClock()
  }

  get isDead(): boolean {
    return this.#dead
  }

  get isPaused(): boolean {
    return this.#scheduler.now < this.#pausedUntil
  }

  /** Whether the process is running and has handled everything that was queued during a pause. */
  get isAwake(): boolean {
    return !this.#dead && this.#scheduler.now > this.#pausedUntil
  }

  /** Kills the process immediately and drops its queued callbacks. */
  kill(): void {
    if (this.#dead) return
    this.#dead = true
    this.#held = []
    for (const event of this.#timers.keys()) this.#cancelTimer(event)
    for (const listener of this.#deathListeners.splice(0)) listener()
  }

  /** Calls the listener when the process is killed. */
  onDeath(listener: () => void): void {
    this.#deathListeners.push(listener)
  }

  /**
   * Pauses the process for `ms`, queueing its input and timers. `first` selects whether timers or input run first when
   * the process resumes.
   */
  pause(ms: number, first?: 'timer' | 'input'): void {
    this.#first = first ?? this.#first
    this.#pausedUntil = Math.max(this.#pausedUntil, this.#scheduler.now + ms)
    this.#scheduler.schedule(this.#pausedUntil - this.#scheduler.now, () => this.#resume())
  }

  /**
   * Suspends the machine for `ms`. The process is paused and its monotonic clock stops, as Node's monotonic clock does
   * on Linux.
   */
  suspendHost(ms: number, first?: 'timer' | 'input'): void {
    const { now } = this.#scheduler
    const { from, until } = this.#suspension
    if (now >= until) {
      this.#suspendedMs += until - from
      this.#suspension = { from: now, until: now + ms }
    } else this.#suspension = { from, until: Math.max(until, now + ms) }
    this.pause(ms, first)
  }

  /** Moves the wall clock forward, or back if `ms` is negative. */
  jumpWallClock(ms: number): void {
    if (!Number.isFinite(ms)) throw new TypeError(`ms must be a finite number, not ${String(ms)}`)
    this.#wallJumpMs += ms
  }

  /** Runs a callback in this process, or queues it until the process resumes. */
  enter(kind: Kind, run: () => void): void {
    if (this.#dead) return
    if (this.isPaused || this.#held.length > 0) this.#held.push({ kind, run })
    else run()
  }

  #resume(): void {
    if (this.isPaused || this.#dead) return
    const held = this.#held
    this.#held = []
    const first = this.#first
    const ordered = [...held.filter(({ kind }) => kind === first), ...held.filter(({ kind }) => kind !== first)]
    for (const { kind, run } of ordered) this.#scheduler.schedule(0, () => this.enter(kind, run))
  }

  #newClock(): Clock {
    const { offsetMs, rate, boot } = this.#options
    // The simulation starts on 2026-01-01 UTC.
    const wall = (): number => 1_767_225_600_000 + Math.floor(this.#scheduler.now * rate + this.#wallJumpMs)
    const sources = {
      monotonic: (): number => offsetMs + this.#awakeMs * rate,
      wall,
      uptime: (): number => Math.floor((offsetMs + this.#scheduler.now * rate) / 10) / 100,
    }
    const clock = new BootClock(sources)
    return {
      now: () => clock.now(),
      wallNow: wall,
      suspendedMs: () => clock.suspendedMs,
      sinceBoot: () => (boot === undefined ? undefined : { id: boot, ms: this.#scheduler.now }),
      setTimer: (delayMs, callback) => this.#setTimer(delayMs / rate, callback),
      defer: (callback) => this.#scheduler.schedule(0, () => this.enter('input', callback)),
      afterMicrotasks: (callback) => this.#scheduler.afterMicrotasks(callback),
      onStandstill: (callback) => this.#scheduler.onStandstill(callback),
      setRef: () => {},
    }
  }

  /** The elapsed simulation time, excluding suspensions. */
  get #awakeMs(): number {
    const { now } = this.#scheduler
    const { from, until } = this.#suspension
    return from + Math.max(0, now - until) - this.#suspendedMs
  }

  #setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#dead) return { cancel: () => {} }
    const fire = (): void => {
      const pending = this.#timers.get(event)
      this.#timers.delete(event)
      pending?.()
    }
    const event: QueuedTimer = this.#scheduler.schedule(delayMs + timerGrainMs, () => this.enter('timer', fire))
    this.#timers.set(event, callback)
    return { cancel: () => this.#cancelTimer(event) }
  }

  #cancelTimer(event: QueuedTimer): void {
    this.#timers.delete(event)
    this.#scheduler.cancel(event)
  }
}

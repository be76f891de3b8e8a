/**
 * Measures which share of the time the event loop is blocked, by how many probes of a timer are late.
 *
 * The member's other timers cannot serve as probes. They start while the process runs and have round intervals, so they
 * fall into step with CPU throttling and are never late. To keep an idle ensemble idle, only its leader probes, and rarely.
 */
import type { LeaderLoad } from '../../core/zab/message.ts'
import type { LoopLoad } from '../../core/zab/options.ts'
import type { Zab } from '../../core/zab/zab.ts'
import type { Clock, Timer } from '../../ports/clock.ts'

/** This is above the 16 ms resolution of timers on Windows. */
const lateMs = 20
const intervalMs = 250
/** The intervals of a leader whose recent probes were on time, with and without writes in the ensemble. */
const calmIntervalMs = 2000
const idleIntervalMs = 6000
const windowMs = 30_000
const probesPerWindow = windowMs / intervalMs
/** A single stall, such as a breakpoint, counts for at most this many probes. */
const probesPerStall = 8

/** Shares of late probes. A loop stays busy down to half of its threshold, so that it is reported only once. */
const raisedShare = 0.04
const busyShare = 0.4
const responsiveAfterMs = 20_000

/** Spreads the probes evenly over any period of the load. */
const goldenRatio = 0.618034

export class LoadProbe implements LoopLoad {
  level: LeaderLoad | undefined
  isResponsive = false
  meanDelayMs = 0
  readonly #clock: Clock
  #timer: Timer | undefined
  /** The role that is being measured. A new role starts without a history, because load can depend on the role. */
  #role: Zab['role'] | undefined
  #startedAt = 0
  #count = 0
  #lastZxid = 0n
  #late: { readonly at: number; readonly ms: number }[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Measures while the member leads other members, or could replace a leader whose load is raised. */
  follow(zab: Zab): void {
    const { role } = zab
    const isCandidate = role.name === 'following' && role.leaderLoad !== undefined && zab.isVoter
    const wanted = isCandidate || (role.name === 'leading' && role.learners.size > 0) ? role : undefined
    if (wanted === this.#role) return
    this.stop()
    this.#role = wanted
    this.#startedAt = zab.now
    if (wanted !== undefined) this.#probeAt(zab, zab.now + this.#vary(intervalMs))
  }

  stop(): void {
    this.#timer?.cancel()
    this.#role = undefined
    this.#late = []
    this.level = undefined
    this.isResponsive = false
  }

  #vary(meanMs: number): number {
    this.#count += 1
    return meanMs * (0.5 + ((this.#count * goldenRatio) % 1))
  }

  #probeAt(zab: Zab, dueAt: number): void {
    this.#timer = this.#clock.setTimer(Math.max(0, dueAt - this.#clock.now()), () => this.#onProbe(zab, dueAt))
  }

  #onProbe(zab: Zab, dueAt: number): void {
    const now = this.#clock.now()
    const isLeading = zab.role.name === 'leading'
    this.#late = this.#late.filter(({ at }) => now - at < windowMs)
    // Count the probes that the block has prevented as well.
    let at = Math.max(dueAt, now - probesPerStall * intervalMs)
    for (; at <= now; at += this.#vary(intervalMs)) if (now - at >= lateMs) this.#late.push({ at, ms: now - at })
    // A slow disk does not slow a leader down, but it would delay the start of a successor's term.
    if (!isLeading && zab.storeSilenceMs > intervalMs) this.#late.push({ at: now, ms: 0 })
    this.#assess(now)
    const isCalm = isLeading && this.level === undefined && this.#late.every(({ at }) => now - at > calmIntervalMs)
    if (isCalm) at = now + this.#vary(zab.log.last === this.#lastZxid ? idleIntervalMs : calmIntervalMs)
    this.#lastZxid = zab.log.last
    this.#probeAt(zab, at)
  }

  #assess(now: number): void {
    const share = this.#late.length / probesPerWindow
    if (share >= (this.level === 'busy' ? busyShare / 2 : busyShare)) this.level = 'busy'
    else this.level = share >= raisedShare ? 'raised' : undefined
    this.isResponsive = this.level === undefined && now - this.#startedAt >= responsiveAfterMs
    this.meanDelayMs = this.#late.reduce((sum, { ms }) => sum + ms, 0) / probesPerWindow
  }
}

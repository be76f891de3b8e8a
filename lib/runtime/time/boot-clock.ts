/**
 * A monotonic clock that keeps counting while the machine is suspended. On Linux, Node's monotonic clock stops during a
 * suspension, so the lease of a long-expired session would still look valid after the machine resumes.
 *
 * Two kernel clocks include suspended time:
 *
 * - The uptime cannot be adjusted, so it is authoritative. However, reading it from a file takes more than ten
 *   microseconds.
 * - The wall clock is cheap to read, but an operator or NTP may adjust it, so a jump only triggers a read of the
 *   uptime. An adjustment could exactly cancel out a suspension, so the uptime is also read at a short interval.
 *
 * A hypervisor pause or a restored VM snapshot is not detected if the uptime excludes that time.
 */
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { monotonicNow, wallNow } from '../../system/ambient.ts'
import { clockIncludesSuspensions, systemUptime } from '../../system/platform.ts'

interface TimeSources {
  /** Returns monotonic milliseconds. May stop while the machine is suspended. */
  readonly monotonic: () => number
  /** Returns milliseconds since the Unix epoch. */
  readonly wall: () => number
  /** Returns the seconds since boot, including suspended time, or NaN if unavailable. */
  readonly uptime: () => number
}

/**
 * The uptime is read when the wall clock jumps by this much relative to the monotonic clock, and otherwise every
 * `readIntervalMs`.
 */
const wallStepMs = 5
const readIntervalMs = 50

/** The margin of error when comparing the system uptime with the monotonic clock. */
const slackMs = 1

export class BootClock {
  readonly #sources: TimeSources
  /** The offset of the wall clock from the monotonic clock when the uptime was last read. */
  #wallLead = 0
  #readAt = Number.NEGATIVE_INFINITY
  /**
   * The lower and upper bounds on the system uptime minus the monotonic clock. The difference stays within these bounds
   * unless the machine is suspended.
   */
  #leadMin = Number.NEGATIVE_INFINITY
  #leadMax = Number.POSITIVE_INFINITY
  /** An upper bound on the total suspended time that `now` has detected since this clock was created. */
  suspendedMs = 0

  constructor(sources: TimeSources) {
    this.#sources = sources
    this.now()
  }

  /** Returns monotonic milliseconds, including suspended time. */
  now(): number {
    const { monotonic, wall } = this.#sources
    const now = monotonic()
    const wallLead = wall() - now
    if (now - this.#readAt >= readIntervalMs || Math.abs(wallLead - this.#wallLead) >= wallStepMs) {
      this.#readAt = now
      this.#wallLead = wallLead
      this.#readUptime()
    }
    return now + this.suspendedMs
  }

  #readUptime(): void {
    const { monotonic, uptime } = this.#sources
    const before = monotonic()
    const seconds = uptime()
    const after = monotonic()
    if (Number.isNaN(seconds)) return
    // /proc reports the uptime in hundredths of a second. Without /proc, libuv reports whole seconds.
    const grainMs = Number.isInteger(seconds) ? 1000 : 10
    const leadMin = seconds * 1000 - after - slackMs
    const leadMax = seconds * 1000 + grainMs - before + slackMs
    const isSuspension = leadMin > this.#leadMax
    // Reset the bounds if the offset between the clocks has jumped. A suspension increases the offset. It can also
    // decrease, for example if a container switches to a different source for its uptime.
    const isAnother = isSuspension || leadMax < this.#leadMin
    if (isSuspension) this.suspendedMs += leadMax - this.#leadMin
    this.#leadMin = isAnother ? leadMin : Math.max(leadMin, this.#leadMin)
    this.#leadMax = isAnother ? leadMax : Math.min(leadMax, this.#leadMax)
  }
}

function uptimeOrNaN(): number {
  try {
    return systemUptime()
  } catch {
    return Number.NaN
  }
}

let boot: string | undefined
/** Returns an id that changes when the machine reboots. Falls back to the host name on systems without a boot id. */
export function bootId(): string {
  if (boot !== undefined) return boot
  try {
    boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    boot = hostname()
  }
  return boot
}

/** Implements `Clock.sinceBoot`. */
export function sinceBoot(): { readonly id: string; readonly ms: number } | undefined {
  const ms = uptimeOrNaN() * 1000
  return Number.isNaN(ms) ? undefined : { id: bootId(), ms }
}

/** The process-wide monotonic clock that includes suspended time. */
export const bootClock: Pick<BootClock, 'now' | 'suspendedMs'> = clockIncludesSuspensions()
  ? { now: monotonicNow, suspendedMs: 0 }
  : new BootClock({ monotonic: monotonicNow, wall: wallNow, uptime: uptimeOrNaN })

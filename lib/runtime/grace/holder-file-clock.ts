/**
 * The clock for timestamps in holder files (the on-disk lists of lock holders). The timestamps must be comparable
 * between processes. Node.js uses `process.hrtime`. Bun and Deno use the system uptime, because their `hrtime` starts
 * at zero in every thread.
 */
import { uptime } from 'node:os'
import { threadsNow } from '../../system/ambient.ts'
import { hasSystemWideHrtime } from '../../system/platform.ts'

interface HolderFileClock {
  /** A suffix for the clock id, which prevents timestamps from different kinds of clock from being compared. */
  readonly idSuffix: string
  /** The current time in milliseconds. */
  now(): number
  /**
   * Returns a lower bound on the time elapsed since `at`, an earlier result of `now`. Negative if `at` predates a
   * reboot.
   */
  since(at: number): number
}

const hrtimeClock: HolderFileClock = { idSuffix: '', now: threadsNow, since: (at) => threadsNow() - at }

/** Bun and Deno report the uptime in whole seconds. */
const uptimeResolutionMs = 1000

const uptimeClock: HolderFileClock = {
  idSuffix: ' uptime',
  now: () => uptime() * 1000,
  since(at) {
    const passedMs = uptime() * 1000 - at
    return Math.abs(passedMs) <= uptimeResolutionMs ? 0 : passedMs - uptimeResolutionMs
  },
}

/**
 * The fallback clock for platforms without a system-wide clock. It reports an age of zero for every on-disk list of
 * lock holders, so a restarted member waits for the full session timeout of each lock holder.
 */
const noClock: HolderFileClock = { idSuffix: ' none', now: threadsNow, since: () => 0 }

function chooseClock(): HolderFileClock {
  if (hasSystemWideHrtime()) return hrtimeClock
  try {
    uptime()
    return uptimeClock
  } catch {
    // Reading the uptime throws on Deno without `--allow-sys`.
    return noClock
  }
}

let chosen: HolderFileClock | undefined

export function holderFileClock(): HolderFileClock {
  chosen ??= chooseClock()
  return chosen
}

/**
 * Croner moves a fixed time that a clock change skips to the end of the gap, but only within the same day. Where the
 * clocks jump from 23:00 to midnight, as in Greenland, it drops the firing. This file finds those firings.
 */
import { Cron, CronDate, type CronOptions, CronPattern } from 'croner'

const dayMs = 86_400_000

/** Returns the dropped firings after `after` and up to `through`, earliest first. Each is at the end of its gap. */
export type SkippedEvenings = (after: number, through: number) => readonly number[]

/** Returns undefined for an expression that cannot be affected. `options` must have no time zone. */
export function skippedEveningsOf(
  expression: string,
  timeZone: string | undefined,
  options: CronOptions,
): SkippedEvenings | undefined {
  const { isFixedTime, hour } = new CronPattern(expression, undefined, options)
  if (!isFixedTime || hour[23] !== 1) return undefined
  // A local time is represented by the UTC time with the same fields. No such time is ever skipped.
  const inUtc = new Cron(expression, { ...options, utcOffset: 0 })
  const nextLocal = (local: number): number => inUtc.nextRun(new Date(local))?.getTime() ?? Number.NaN
  const localOf = (at: number): number => {
    const date = new CronDate(new Date(at), timeZone)
    return Date.UTC(date.year, date.month, date.day, date.hour, date.minute, date.second)
  }
  return (after, through) => {
    const firings = new Set<number>()
    const last = Number.isFinite(through) ? localOf(through) : through
    for (let local = nextLocal(localOf(after)); local < last; local = nextLocal(local)) {
      const midnight = Math.ceil(local / dayMs) * dayMs
      const offsetAfter = localOf(midnight + dayMs) - (midnight + dayMs)
      const at = midnight - offsetAfter
      if (localOf(at) === midnight && localOf(at - 1000) < local && local < midnight) firings.add(at)
    }
    return [...firings]
  }
}

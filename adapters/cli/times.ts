/** Parses the values of time flags: a date, a timestamp as the CLI prints it, or an age such as `30m`. */
import { wallNow } from '../../lib/system/ambient.ts'
import { UsageError } from './exits.ts'

export const unitMs = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const

const timestamp = /^(?<date>\d{4}-\d\d-\d\d)(?<minute>[T ]+\d\d?:\d\d(?<second>:\d\d(?<fraction>\.\d+)?)?)?/i

/**
 * Parses the value of a time flag into milliseconds since the Unix epoch. A value such as `2026-12-24` denotes a whole
 * period (here, a day), and `edge` selects its first or last millisecond: the end of `2026-12-24` is 23:59:59.999 UTC.
 */
export function timeIn(flag: string, value: unknown, edge: 'start' | 'end' = 'start'): number | undefined {
  if (typeof value !== 'string') return undefined
  const [, count, unit] = /^(\d+)([smhd])$/.exec(value) ?? []
  if (count !== undefined) return wallNow() - Number(count) * unitMs[unit as keyof typeof unitMs]
  const { date, minute, second, fraction } = timestamp.exec(value)?.groups ?? {}
  const start = date !== undefined && isCalendarDate(date) ? Date.parse(value) : Number.NaN
  if (Number.isNaN(start))
    throw new UsageError(
      `--${flag} must be a date such as 2026-03-29, a time such as 2026-03-29T22:32Z, or an age such as 30m, 2h or 1d, not ${JSON.stringify(value)}`,
    )
  if (edge === 'start' || fraction !== undefined) return start
  const periodMs = minute === undefined ? unitMs.d : second === undefined ? unitMs.m : unitMs.s
  return start + periodMs - 1
}

/** Whether the date exists in the calendar. `Date.parse` alone accepts February 30 and rolls it over into March. */
function isCalendarDate(date: string): boolean {
  const at = Date.parse(date)
  return !Number.isNaN(at) && new Date(at).toISOString().startsWith(date)
}

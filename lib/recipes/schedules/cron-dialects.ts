/** Detects the cron expressions of other schedulers that would silently fire at other times here. */

/** Throws a `TypeError` if `expression` is in the dialect of AWS or Quartz, and has another meaning there. */
export function rejectOtherDialects(expression: string): void {
  rejectAwsDialect(expression)
  rejectQuartzWeekday(expression)
}

/** Quartz counts the weekdays from 1 for Sunday. Six fields with `?` may be Spring's, which counts as this library does. */
function rejectQuartzWeekday(expression: string): void {
  const fields = expression.trim().split(/\s+/)
  // The numbers after `#` and `/` are not weekdays.
  const hasNumber = /\d/.test(fields[5]?.replace(/[#/]\d+/g, '') ?? '')
  if (fields.length !== 7 || !fields.includes('?') || !hasNumber) return
  throw new TypeError(
    `${JSON.stringify(expression)} looks like a Quartz cron expression, in which Sunday is 1. Here, Sunday is 0: name the weekdays, as in '0 15 10 * * MON-FRI'`,
  )
}

/**
 * The six fields of AWS EventBridge run from minute to year, whereas this library's six fields run from second to
 * weekday, so `0 12 * * ? *` would fire every hour instead of daily at noon.
 */
function rejectAwsDialect(expression: string): void {
  const [, wrapped] = /^\s*cron\((.*)\)\s*$/i.exec(expression) ?? []
  const fields = (wrapped ?? expression).trim().split(/\s+/)
  if (fields.length !== 6) return
  const [, , day, , weekday, year = ''] = fields
  // Detect AWS syntax by a `cron(…)` wrapper, a four-digit year, or `?` in AWS's day or weekday field. In a
  // seconds-first expression, those two positions are the hour and the month, where `?` is never valid.
  if (wrapped === undefined && day !== '?' && weekday !== '?' && !/^\d{4}/.test(year)) return
  throw new TypeError(
    `${JSON.stringify(expression)} looks like an AWS cron expression, which ends with the year. Here, six fields start with seconds: omit the year, and name the weekdays, because AWS numbers them differently, as in '15 10 * * MON-FRI'`,
  )
}

/**
 * Detects AWS EventBridge cron expressions so that they can be rejected. Their six fields run from minute to year,
 * whereas this library's six fields run from second to weekday, so `0 12 * * ? *` would silently fire every hour
 * instead of daily at noon.
 */

/** Throws a `TypeError` if `expression` is in the AWS dialect. */
export function rejectAwsDialect(expression: string): void {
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

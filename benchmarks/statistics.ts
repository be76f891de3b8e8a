/** Summary statistics for windows, runs and latency samples. */

export function quantile(values: readonly number[], share: number): number {
  const sorted = Float64Array.from(values).sort()
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN
}

export function median(values: readonly number[]): number {
  const sorted = Float64Array.from(values).sort()
  const middle = (sorted.length - 1) / 2
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2
}

/** Rounds to three significant digits. */
export function digits(value: number): string {
  if (!Number.isFinite(value)) return '–'
  if (value === 0) return '0'
  const size = Math.abs(value)
  const after = size >= 100 ? 0 : size >= 10 ? 1 : size >= 1 ? 2 : 3
  return value.toLocaleString('en-US', { minimumFractionDigits: after, maximumFractionDigits: after })
}

/** Formats values as `median (min–max)`, or a single value as itself. */
export function spread(values: readonly number[]): string {
  if (values.length <= 1) return digits(values[0] ?? Number.NaN)
  return `${digits(median(values))} (${digits(quantile(values, 0))}–${digits(quantile(values, 1))})`
}

/** Returns the ratio for each pair of windows, or the ratio of the medians if the window counts differ. */
export function ratios(ours: readonly number[], theirs: readonly number[]): number[] {
  if (ours.length !== theirs.length) return [median(ours) / median(theirs)]
  return ours.map((value, index) => value / (theirs[index] ?? Number.NaN))
}

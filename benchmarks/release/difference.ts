/** Estimates the difference between two costs from paired measurements over several process starts. */
import { median } from '../statistics.ts'

export type Pair<T = number> = readonly [now: T, before: T]

export interface Difference {
  /** The median cost of the current build. `before` is that of the release. */
  readonly now: number
  readonly before: number
  /** The relative change in cost. `uncertainty` is the half-width of its 95 % confidence interval. */
  readonly percent: number
  readonly uncertainty: number
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length

/**
 * Student's t values for a 95 % interval, with 1, 2, … degrees of freedom. A single start gives an infinite interval.
 */
const widths = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26]

/**
 * Estimates the difference from the measurement pairs of each start. A process settles into a garbage collection
 * pattern and keeps it, so only separate starts are independent samples. Each start contributes its median ratio, which
 * discards noisy windows.
 */
export function differenceOf(starts: readonly (readonly Pair[])[]): Difference {
  const ratios = starts.map((pairs) => median(pairs.map(([now, before]) => Math.log(now / before))))
  const center = mean(ratios)
  const free = ratios.length - 1
  const variance = free === 0 ? 0 : ratios.reduce((sum, ratio) => sum + (ratio - center) ** 2, 0) / free
  const width = free === 0 ? Number.POSITIVE_INFINITY : (widths[free - 1] ?? 2.2)
  const uncertainty = free === 0 ? width : width * Math.sqrt(variance / ratios.length)
  const all = starts.flat()
  return {
    now: median(all.map(([now]) => now)),
    before: median(all.map(([, before]) => before)),
    percent: 100 * (Math.exp(center) - 1),
    uncertainty: 100 * uncertainty,
  }
}

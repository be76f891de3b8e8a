/**
 * Array helpers. Most replace calls such as `Math.max(...values)` and `push(...values)`. A spread puts every element on
 * the stack, which overflows at about 120,000 elements, or earlier in a deep call.
 */

/** Returns the smallest of `values` and `initial`. */
export function minOf(values: Iterable<number>, initial: number = Number.POSITIVE_INFINITY): number {
  let min = initial
  for (const value of values) min = Math.min(min, value)
  return min
}

/** Returns the largest of `values` and `initial`. */
export function maxOf(values: Iterable<number>, initial: number = Number.NEGATIVE_INFINITY): number {
  let max = initial
  for (const value of values) max = Math.max(max, value)
  return max
}

export const totalLength = (parts: readonly ArrayLike<unknown>[]): number =>
  parts.reduce((sum, { length }) => sum + length, 0)

export function pushAll<T>(target: T[], values: Iterable<T>): void {
  for (const value of values) target.push(value)
}

/** Replaces the first `count` elements of `target` with `values`. */
export function replaceFirst<T>(target: T[], count: number, values: readonly T[]): void {
  const rest = target.splice(0).slice(count)
  pushAll(target, values)
  pushAll(target, rest)
}

const partsPerConcat = 1024

/** Like `parts.flat()`, but several times faster. */
export function concatAll<T>(parts: readonly (readonly T[])[]): T[] {
  if (parts.length <= partsPerConcat) return ([] as T[]).concat(...parts)
  const half = parts.length >> 1
  return concatAll(parts.slice(0, half)).concat(concatAll(parts.slice(half)))
}

/** Binary search: returns the first index from `start` that passes the test, or `end`. All later indexes must pass too. */
export function firstWhere(start: number, end: number, passes: (index: number) => boolean): number {
  let low = start
  let high = end
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (passes(middle)) high = middle
    else low = middle + 1
  }
  return low
}

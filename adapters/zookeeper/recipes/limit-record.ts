/**
 * The node format for one rate limit key on ZooKeeper.
 * All times are on the leader's clock, which also sets the node's mtime.
 *
 * A process takes permits in batches called grants. The permits of the last grant are valid for `validMs` after the
 * node's mtime. Older grants are merged into time slices to keep the node small. A fixed window is a single
 * slice, which starts with its first permit.
 *
 * Each period counts its own permits. The top level has those of the last writer's period, and `others` has the rest.
 */
import { isObject } from '../../../lib/api/options/checks.ts'
import { minOf } from '../../../lib/base/arrays.ts'
import { fromJson, toJson } from '../../../lib/recipes/common/json.ts'

/** The number of permits used during a time range. */
export interface Slice {
  readonly from: number
  readonly until: number
  readonly uses: number
}

export interface LastGrant {
  readonly validMs: number
  readonly uses: number
}

/** The approximate maximum number of time slices stored per rate limit period. */
const slicesPerPeriod = 20
/** The maximum number of time slices to read from a node. This library never stores more, but another program could. */
const slicesMax = 100
/**
 * The maximum time for which a batch of granted permits remains usable, in milliseconds. This bound also detects clock
 * changes: if a stored permit appears to remain usable for longer, the leader's clock must have been set back.
 */
export const validMsMax = 2_000

/** The maximum number of periods per key, as in an ensemble. */
const periodsMax = 8

/** The time slices of a key, by period. */
export type Usage = ReadonlyMap<number, readonly Slice[]>

/**
 * Decodes the permit usage recorded in a node, including the most recent batch of permits. `mtime` is the node's
 * modification time.
 */
export function usageIn(data: Uint8Array | undefined, mtime: number): Usage {
  const content = fromJson(data)
  if (!isObject(content)) return new Map()
  const { others } = content
  const usage = new Map<number, readonly Slice[]>()
  for (const part of [content, ...(Array.isArray(others) ? others.slice(0, periodsMax - 1) : [])])
    if (isObject(part) && typeof part['perMs'] === 'number') usage.set(part['perMs'], slicesIn(part, mtime))
  return usage
}

function slicesIn({ slices, last }: Readonly<Record<string, unknown>>, mtime: number): Slice[] {
  const known = (Array.isArray(slices) ? slices.slice(0, slicesMax) : [])
    .filter(areNumbers)
    .map(([from = 0, until = 0, uses = 0]) => {
      return { from, until, uses }
    })
  if (!areNumbers(last)) return known
  const [validMs = 0, uses = 0] = last
  return uses > 0 ? [...known, { from: mtime, until: mtime + validMs, uses }] : known
}

const areNumbers = (value: unknown): value is readonly number[] =>
  Array.isArray(value) && value.length <= 3 && value.every((part) => Number.isFinite(part) && part >= 0)

/** Encodes the permits of the period `perMs`, and those of the other periods in `usage` that still count at `mtime`. */
export function encodeRecord(
  slices: readonly Slice[],
  last: LastGrant,
  perMs: number,
  usage: Usage = new Map(),
  mtime = 0,
): Uint8Array {
  const rowsOf = (all: readonly Slice[], ms: number): number[][] =>
    joined(all, ms).map(({ from, until, uses }) => [from, until, uses])
  const others = [...usage]
    .map(([ms, all]) => ({ perMs: ms, slices: rowsOf(countingAt(all, mtime, ms), ms) }))
    .filter((other) => other.perMs !== perMs && other.slices.length > 0)
    .sort((a, b) => b.perMs - a.perMs)
  return toJson({
    perMs,
    slices: rowsOf(slices, perMs),
    last: [last.validMs, last.uses],
    ...(others.length > 0 && { others }),
  })
}

/** Merges adjacent slices, preserving the total number of permits. */
export function joined(slices: readonly Slice[], perMs: number): Slice[] {
  // A grant lasts at least 100 ms, so the permits of a shorter period need more time to expire.
  const sliceMs = Math.max(perMs, 100) / slicesPerPeriod
  const few: Slice[] = []
  for (const slice of slices) {
    const before = few.at(-1)
    if (before === undefined || slice.from - before.from > sliceMs) few.push(slice)
    else
      few[few.length - 1] = {
        from: before.from,
        until: Math.max(before.until, slice.until),
        uses: before.uses + slice.uses,
      }
  }
  return few
}

export const usesOf = (slices: readonly Slice[]): number => slices.reduce((sum, { uses }) => sum + uses, 0)

/**
 * Returns the time slices that are still inside the window at `now`. In a sliding window, a slice expires `perMs`
 * milliseconds after `until`, the latest time at which its permits could have been used. In a fixed window, all slices
 * expire together.
 */
export function countingAt(slices: readonly Slice[], now: number, perMs: number, isFixed = false): readonly Slice[] {
  if (isFixed) return (slices[0]?.from ?? 0) + perMs > now ? slices : []
  return slices.filter(({ until }) => until + perMs > now)
}

/** Returns the milliseconds until the next permits of the counting `slices` expire, or 0 if there are none. */
export function resetMsAt(slices: readonly Slice[], now: number, perMs: number, isFixed = false): number {
  if (slices.length === 0) return 0
  const start = minOf(joined(slices, perMs).map(({ from, until }) => (isFixed ? from : until)))
  return Math.max(1, Math.ceil(start + perMs - now))
}

/**
 * Corrects the recorded permit usage after the leader's clock was set back, by clamping future timestamps to `now`.
 * Returns undefined if no time slice ends more than `validMsMax` after `now`, in which case no correction is needed.
 */
export function withoutFuture(slices: readonly Slice[], now: number): Slice[] | undefined {
  if (slices.every(({ until }) => until <= now + validMsMax)) return undefined
  return slices.map(({ from, until, uses }) => ({ from: Math.min(from, now), until: Math.min(until, now), uses }))
}

/**
 * Removes one permit for each of the `times` at which one was granted. It never removes a later permit, because the
 * refund of a slow call would then free more than that call has taken.
 */
export function without(slices: readonly Slice[], times: readonly number[]): Slice[] {
  const left = slices.map((slice) => ({ ...slice }))
  for (const time of times) {
    const slice = left.findLast(({ from, uses }) => from <= time && uses > 0)
    if (slice !== undefined) slice.uses -= 1
  }
  return left.filter(({ uses }) => uses > 0)
}

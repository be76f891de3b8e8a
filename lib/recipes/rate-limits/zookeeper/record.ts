/**
 * The node format for one rate limit key on ZooKeeper.
 * All times are on the leader's clock, which also sets the node's mtime.
 *
 * A process takes permits in batches called grants. The permits of the last grant are valid for `validMs` after the
 * node's mtime. Older grants are merged into time slices to keep the node small.
 */
import { isObject } from '../../../api/options/checks.ts'
import { fromJson, toJson } from '../../common/json.ts'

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

/**
 * Decodes the permit usage recorded in a node into time slices, including the most recent batch of permits. `mtime` is
 * the node's modification time.
 */
export function slicesIn(data: Uint8Array | undefined, mtime: number): Slice[] {
  const content = fromJson(data)
  if (!isObject(content)) return []
  const { slices, last } = content
  const known = (Array.isArray(slices) ? slices.slice(0, slicesMax) : [])
    .filter(areNumbers)
    .map(([from = 0, until = 0, uses = 0]) => {
      return { from, until, uses }
    })
  if (!areNumbers(last)) return known
  const [validMs = 0, uses = 0] = last
  return uses > 0 ? [...known, { from: mtime, until: mtime + validMs, uses }] : known
}

/** Returns the rate limit period that the node's last writer used, which also determined the node's TTL. */
export function periodIn(data: Uint8Array | undefined): number {
  const content = fromJson(data)
  return isObject(content) && typeof content['perMs'] === 'number' ? content['perMs'] : 0
}

const areNumbers = (value: unknown): value is readonly number[] =>
  Array.isArray(value) && value.length <= 3 && value.every((part) => Number.isFinite(part) && part >= 0)

export function encodeRecord(slices: readonly Slice[], last: LastGrant, perMs: number): Uint8Array {
  return toJson({
    perMs,
    slices: joined(slices, perMs).map(({ from, until, uses }) => [from, until, uses]),
    last: [last.validMs, last.uses],
  })
}

/** Merges adjacent slices, preserving the total number of permits. */
export function joined(slices: readonly Slice[], perMs: number): Slice[] {
  const few: Slice[] = []
  for (const slice of slices) {
    const before = few.at(-1)
    if (before === undefined || slice.until - before.from > perMs / slicesPerPeriod) few.push(slice)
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
 * Returns the time slices that are still inside the sliding window at `now`. A slice expires `perMs` milliseconds after
 * `until`, the latest time at which its permits could have been used.
 */
export function countingAt(slices: readonly Slice[], now: number, perMs: number): Slice[] {
  return slices.filter(({ until }) => until + perMs > now)
}

/**
 * Corrects the recorded permit usage after the leader's clock was set back, by clamping future timestamps to `now`.
 * Returns undefined if no time slice ends more than `validMsMax` after `now`, in which case no correction is needed.
 */
export function withoutFuture(slices: readonly Slice[], now: number): Slice[] | undefined {
  if (slices.every(({ until }) => until <= now + validMsMax)) return undefined
  return slices.map(({ from, until, uses }) => ({ from: Math.min(from, now), until: Math.min(until, now), uses }))
}

/** Removes `count` permits from the slices, newest first. */
export function without(slices: readonly Slice[], count: number): Slice[] {
  let rest = count
  const left = slices.toReversed().map((slice) => {
    const taken = Math.min(rest, slice.uses)
    rest -= taken
    return { ...slice, uses: slice.uses - taken }
  })
  return left.filter(({ uses }) => uses > 0).reverse()
}

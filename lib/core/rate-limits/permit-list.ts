/**
 * Helpers for permit lists. A permit list records the permits that one rate-limit key has consumed for a given window
 * length (period), and when those permits expire on the replicated log's clock.
 */

/**
 * The permits that a key has consumed, as `[serial, perMs, end, count, end, count, …]`. Each `end, count` pair means
 * that `count` permits expire at time `end`; the pairs are sorted by `end`. `serial` is the number of the operation
 * that created the list, and prevents a permit granted before a reset from being refunded after the reset. Lists are
 * immutable, because snapshots reference them.
 */
export type PermitList = readonly number[]
type PermitPairs = readonly (readonly [end: number, count: number])[]

/** The index of the first `end, count` pair in a permit list. */
export const firstAt = 2

/**
 * The serial number that marks a list of permits carried over from before a rate limit's period was lengthened. It
 * cannot clash with an operation's serial number, because those start at 1.
 */
export const carriedSerial = 0

/**
 * The maximum number of expiry times in a permit list. It must stay below 100, because a list may be written to an
 * older client's rate-limit node, which holds at most 100.
 */
const endsMax = 96

export const serialOf = (list: PermitList): number => list[0] as number
export const periodOf = (list: PermitList): number => list[1] as number
/** When the last permit expires. */
export const endOf = (list: PermitList): number => list.at(-2) as number

export function countOf(list: PermitList): number {
  let count = 0
  for (let at = firstAt + 1; at < list.length; at += 2) count += list[at] as number
  return count
}

/**
 * Converts a permit list to the period `perMs` and drops the permits that have expired by `now`. Returns undefined if
 * no permits remain. Lengthening the period never revives a permit that expired under the old period, because some
 * replicas may already have evicted that permit.
 */
export function countingAt(known: PermitList | undefined, now: number, perMs: number): PermitList | undefined {
  if (known === undefined) return undefined
  const moved = perMs - periodOf(known)
  let first = firstAt
  while (first < known.length && (known[first] as number) + Math.min(0, moved) <= now) first += 2
  if (first === known.length) return undefined
  if (first === firstAt && moved === 0) return known
  const rest = known.slice(first)
  for (let at = 0; at < rest.length; at += 2) rest[at] = (rest[at] as number) + moved
  return [serialOf(known), perMs, ...rest]
}

/**
 * Finds the entry of a permit list in which a grant that expires at `end` was recorded, allowing for the expiry time
 * having been rounded up to a multiple of `roundedTo`. Returns the entry's index, or -1.
 */
export function indexOf(known: PermitList, end: number, roundedTo: number): number {
  let at = firstAt
  while (at < known.length && (known[at] as number) < end) at += 2
  return at < known.length && (known[at] as number) < end + roundedTo ? at : -1
}

/**
 * Returns a copy of the permit list with `count` permits subtracted from the entry at index `at`. The entry is kept
 * even if its count drops to zero, so that the list's serial number and window end are not lost.
 */
export function without(known: PermitList, at: number, count: number): PermitList {
  return at === -1 || at >= known.length ? known : known.with(at + 1, Math.max(0, (known[at + 1] as number) - count))
}

export function pairsOf(list: PermitList): PermitPairs {
  const pairs: (readonly [number, number])[] = []
  for (let at = firstAt; at < list.length; at += 2) pairs.push([list[at] as number, list[at + 1] as number])
  return pairs
}

export function withoutFirst(known: PermitList, count: number): PermitList {
  const list = known.slice()
  let rest = count
  for (let at = firstAt + 1; at < list.length; at += 2) {
    const taken = Math.min(rest, list[at] as number)
    list[at] = (list[at] as number) - taken
    rest -= taken
  }
  return list
}

export function withMore(known: PermitList, end: number, count: number): PermitList {
  const list = known.slice()
  let at = list.length
  while (at > firstAt && (list[at - 2] as number) > end) at -= 2
  if (at > firstAt && list[at - 2] === end) list[at - 1] = (list[at - 1] as number) + count
  else list.splice(at, 0, end, count)
  return list
}

export function merged(known: PermitList, pairs: PermitPairs | undefined): PermitList {
  let list = known
  for (const [end, count] of pairs ?? []) list = withMore(list, end, count)
  return list
}

/**
 * Shortens a permit list to `endsMax` entries by merging the earliest entries. Merged permits take the latest of their
 * expiry times, so no permit expires early.
 */
export function bounded(list: PermitList): PermitList {
  const keptFrom = list.length - 2 * endsMax
  if (keptFrom <= firstAt) return list
  const count = Math.min(Number.MAX_SAFE_INTEGER, countOf(list.slice(0, keptFrom + 2)))
  return [serialOf(list), periodOf(list), list[keptFrom] as number, count, ...list.slice(keptFrom + 2)]
}

/**
 * Merges the entry whose neighbours are closest into its successor. The list needs three entries. The first is kept, or
 * steady grants would postpone it forever, and so is the last, in which a refund looks for the latest grant.
 */
export function withOneEndLess(list: PermitList): PermitList {
  const spanAt = (at: number): number => (list[at + 2] as number) - (list[at - 2] as number)
  let closest = firstAt + 2
  for (let at = closest + 2; at < list.length - 2; at += 2) if (spanAt(at) < spanAt(closest)) closest = at
  return withMore(list.toSpliced(closest, 2), list[closest + 2] as number, list[closest + 1] as number)
}

/**
 * Returns the earliest time by which at least `wanted` of the list's consumed permits will have expired and become
 * available again. Returns 0 if the list holds fewer than `wanted` permits.
 */
export function moreAt(list: PermitList, wanted: number): number {
  let missing = wanted
  for (let at = firstAt; at < list.length; at += 2) {
    missing -= list[at + 1] as number
    if (missing <= 0) return list[at] as number
  }
  return 0
}

/**
 * The carry-over of permits at feature level 5, which only serves to replay logs of release 0.3.0.
 *
 * A period that has no permits yet inherits the permits of the next shorter period, in a *carried* list. If the shorter
 * period grants another permit later, the carried list is dropped. From feature level 6 on, carried lists are ignored.
 */

import { maxOf } from '../../base/arrays.ts'
import { isCarried } from '../rate-limits/key-periods.ts'
import { carriedSerial, countingAt, merged, type PermitList, pairsOf, periodOf } from '../rate-limits/permit-list.ts'

/**
 * Returns the consumed permits that carry over to the period `perMs` from a shorter period, so that lengthening a rate
 * limit's period does not reset its usage. `live` holds the key's unexpired permit lists.
 */
export function carriedList(live: readonly PermitList[], now: number, perMs: number): PermitList | undefined {
  if (live.some((list) => periodOf(list) === perMs)) {
    const carried = live.find((list) => periodOf(list) === perMs && isCarried(list))
    return countingAt(carried, now, perMs)
  }
  const shorterMs = maxOf(
    live.map(periodOf).filter((period) => period < perMs),
    0,
  )
  let carried: PermitList | undefined
  for (const list of live.filter((candidate) => periodOf(candidate) === shorterMs))
    carried = merged(carried ?? [carriedSerial, perMs], pairsOf(countingAt(list, now, perMs) as PermitList))
  return carried
}

/**
 * Updates a key's carried-over permit lists after a grant for the period `perMs`. Permits carry over when a rate
 * limit's period is lengthened, so that its usage is not reset.
 *
 * `carried` becomes the carried-over list of `perMs`. The carried-over lists of longer periods are dropped, because the
 * grant proves that `perMs` is still in use and was not replaced by a longer period.
 */
export function withCarriedList(
  live: readonly PermitList[],
  perMs: number,
  carried: PermitList | undefined,
): readonly PermitList[] {
  const kept = live.filter((list) => !isCarried(list) || periodOf(list) < perMs)
  return carried === undefined ? kept : [...kept, carried]
}

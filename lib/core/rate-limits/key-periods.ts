/**
 * Manages the permit lists of one rate-limit key, from feature level 5 on. Rate limits that have the same name but
 * different periods use separate lists, so that a limit of 5 per second cannot expire the permits of a limit of 20 per
 * hour.
 */

import { minOf } from '../../base/arrays.ts'
import { carriedSerial, endOf, type PermitList, periodOf, serialOf } from './permit-list.ts'

/**
 * The maximum number of different window lengths (periods) that can be tracked for one rate-limit key, which bounds the
 * key's memory use. At the limit, a request with yet another period is denied until all permits of a tracked period
 * have expired.
 */
const periodsMax = 8

/** Whether a list was carried over from a shorter period at feature level 5 (old-rules/limits-level-5.ts). */
export const isCarried = (list: PermitList): boolean => serialOf(list) === carriedSerial

export const ownList = (lists: readonly PermitList[], perMs: number): PermitList | undefined =>
  lists.find((list) => periodOf(list) === perMs && !isCarried(list))

/**
 * Returns a key's permit lists with `own` replacing the previous list for the same period. A list that was carried over
 * from a shorter period is kept.
 */
export function withOwnList(live: readonly PermitList[], own: PermitList): readonly PermitList[] {
  return live.filter((list) => periodOf(list) !== periodOf(own) || isCarried(list)).concat([own])
}

/**
 * Checks whether tracking the period `perMs` would exceed the maximum number of periods per rate-limit key. If so,
 * returns the earliest time at which a tracked period may expire and free a slot. Otherwise returns undefined.
 */
export function fullUntil(live: readonly PermitList[], perMs: number): number | undefined {
  if (live.length < periodsMax) return undefined
  const periods = new Set(live.map(periodOf))
  return periods.size < periodsMax || periods.has(perMs) ? undefined : minOf(live.map(endOf))
}

/** Sorts and paginates long lists for operators, without blocking the event loop. */
import { inSlices } from '../api/events/slices.ts'
import { Heap } from '../base/heap.ts'
import type { Clock } from '../ports/clock.ts'

export interface PartOptions {
  /** The maximum number of entries to return. */
  readonly limit?: number | undefined
  /** The number of entries to skip. Defaults to 0. */
  readonly from?: number | undefined
  /** Matches entries that show this text, apart from counts and times (search.ts). */
  readonly search?: string | undefined
}

export type Part = PartOptions & { readonly limit: number }

/** Returns one page of `entries` in sorted order. A bounded heap avoids sorting the whole list. */
export async function partOf<T>(
  clock: Clock,
  entries: Iterable<T>,
  isBefore: (a: T, b: T) => boolean,
  { from = 0, limit }: Part,
): Promise<readonly T[]> {
  const size = from + limit
  const last = new Heap<T>((a, b) => isBefore(b, a))
  await inSlices(clock, groupsOf(entries), (group) => {
    for (const entry of group) {
      if (last.size >= size && (last.first === undefined || !isBefore(entry, last.first))) continue
      last.push(entry)
      if (last.size > size) last.pop()
    }
  })
  const part: T[] = []
  await inSlices(clock, popped(last, last.size - from), (entry) => part.push(entry))
  return part.reverse()
}

/** The number of entries between checks of the time budget. Reading the clock costs more than processing one entry. */
const groupSize = 16

function* groupsOf<T>(entries: Iterable<T>): Generator<readonly T[], void, undefined> {
  let group: T[] = []
  for (const entry of entries) {
    group.push(entry)
    if (group.length < groupSize) continue
    yield group
    group = []
  }
  yield group
}

function* popped<T>(heap: Heap<T>, count: number): Generator<T, void, undefined> {
  for (let left = count; left > 0; left -= 1) yield heap.pop() as T
}

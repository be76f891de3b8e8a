/** Reads many items in batches, so that a call needs few round trips and has a bounded number of requests in flight. */

import { allSettled } from './all-settled.ts'

/**
 * Reads `count` items at a time, and yields the results in order. Like a plain loop, it yields every result that
 * precedes the first error. With `weightOf`, a large item can count as several.
 *
 * No read is in flight while the caller has control, so a caller that blocks cannot make a request time out.
 */
export async function* readAhead<T, R>(
  items: Iterable<T> | AsyncIterable<T>,
  count: number,
  read: (item: T) => Promise<R>,
  weightOf: (item: T) => number = () => 1,
): AsyncGenerator<R, void, undefined> {
  for await (const batch of batchesOf(items, count, weightOf))
    for (const result of await allSettled(batch.map(async (item) => read(item)))) {
      if (result.status === 'rejected') throw result.reason
      yield result.value
    }
}

async function* batchesOf<T>(
  items: Iterable<T> | AsyncIterable<T>,
  count: number,
  weightOf: (item: T) => number,
): AsyncGenerator<readonly T[], void, undefined> {
  const batch: T[] = []
  let weight = 0
  try {
    for await (const item of items) {
      batch.push(item)
      weight += weightOf(item)
      if (weight < count) continue
      weight = 0
      yield batch.splice(0)
    }
  } finally {
    // The last batch also precedes an error of `items`.
    if (batch.length > 0) yield batch
  }
}

/** A field that a weight leaves out lets a batch or a snapshot chunk exceed the size of a frame. */
import assert from 'node:assert/strict'
import { weightOfRecord } from '../../../lib/core/tree/snapshot.ts'
import { weightOfRequest } from '../../../lib/core/zab/batch.ts'
import { encodeRequestChunk } from '../../../lib/wire/log.ts'
import { encodeRecords } from '../../../lib/wire/stored.ts'
import * as samples from './samples.ts'

/** The fields whose values come from a fixed list. */
const fixed = new Set(['type', 'kind', 'of', 'mode', 'packed'])

/** Yields copies of `value`, in each of which one string, byte array or list is much longer. */
function* inflated(value: unknown, at = ''): Generator<readonly [field: string, copy: unknown]> {
  if (typeof value === 'string') yield [at, '字'.repeat(5000)]
  else if (value instanceof Uint8Array) yield [at, new Uint8Array(15_000)]
  else if (Array.isArray(value) && value.length > 0) {
    yield [at, Array.from({ length: 1000 }, (_, index) => value[index % value.length])]
    for (const [index, item] of value.entries())
      for (const [field, copy] of inflated(item, `${at}.${index}`)) yield [field, value.with(index, copy)]
  } else if (typeof value === 'object' && value !== null)
    for (const [name, item] of Object.entries(value).filter(([key]) => !fixed.has(key)))
      for (const [field, copy] of inflated(item, `${at}.${name}`)) yield [field, { ...value, [name]: copy }]
}

function unweighedFields<T>(
  values: readonly T[],
  encode: (value: T) => Uint8Array,
  weigh: (value: T) => number,
): string[] {
  const copies = values.flatMap((value) => [...inflated(value)]) as [string, T][]
  assert.ok(copies.length > 30)
  return copies.filter(([, copy]) => encode(copy).length > 3 * weigh(copy)).map(([field]) => field)
}

describe('a weight is at least a third of the encoded size @slow', () => {
  it('whichever field of a request is long', () => {
    const requests = [...samples.batches, samples.protectedSubmission].flatMap((batch) => batch.requests)
    assert.deepEqual(
      unweighedFields(requests, (request) => encodeRequestChunk({ requests: [request] }), weightOfRequest),
      [],
    )
  })

  it('whichever field of a snapshot record is long', () => {
    const { records, decisionRecords, jobRecords, keyValueRecords, ownedSessions } = samples
    const all = [records, decisionRecords, jobRecords, keyValueRecords, ownedSessions].flat()
    assert.deepEqual(
      unweighedFields(all, (record) => encodeRecords([record]), weightOfRecord),
      [],
    )
  })
})

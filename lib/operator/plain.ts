/**
 * Converts operator responses, which may contain objects with methods, to plain JSON data. The conversion periodically
 * yields to the event loop, so that long lists do not block other work.
 */

import { inSlices } from '../api/events/slices.ts'
import { isObject } from '../api/options/checks.ts'
import type { Clock } from '../ports/clock.ts'

/** Builds the output for each kind of JSON element: a single value, an array or an object. */
interface Form<T> {
  entry(value: unknown): T
  list(entries: readonly T[]): T
  record(entries: readonly (readonly [key: string, entry: T])[]): T
}

async function formed<T>(clock: Clock, value: unknown, form: Form<T>): Promise<T> {
  if (Array.isArray(value)) {
    const entries: T[] = []
    await inSlices(clock, value, (item) => entries.push(form.entry(item)))
    return form.list(entries)
  }
  if (!isObject(value) || 'toJSON' in value) return form.entry(value)
  const entries: (readonly [string, T])[] = []
  for (const [key, entry] of Object.entries(value))
    if (entry !== undefined)
      entries.push([key, Array.isArray(entry) ? await formed(clock, entry, form) : form.entry(entry)])
  return form.record(entries)
}

const copies: Form<unknown> = {
  entry: (value) => (value === undefined ? undefined : JSON.parse(JSON.stringify(value))),
  list: (entries) => entries,
  record: (entries) => Object.fromEntries(entries),
}

/** Returns a deep copy of `value` that contains only JSON data. */
export function plain(clock: Clock, value: unknown): Promise<unknown> {
  return formed(clock, value, copies)
}

/** JSON text as UTF-8 chunks, so that no single turn of the event loop has to build or encode a long string. */
type Pieces = readonly Uint8Array[]

const encoder = new TextEncoder()
const [comma, colon] = [encoder.encode(','), encoder.encode(':')]

const jsonBytesOf = (value: unknown): Uint8Array => encoder.encode(JSON.stringify(value) ?? 'null')

const enclosed = (brackets: string, entries: readonly Pieces[]): Pieces => [
  encoder.encode(brackets[0]),
  ...entries.flatMap((entry, index) => (index === 0 ? entry : [comma, ...entry])),
  encoder.encode(brackets[1]),
]

const texts: Form<Pieces> = {
  entry: (value) => [jsonBytesOf(value)],
  list: (entries) => enclosed('[]', entries),
  record: (entries) =>
    enclosed(
      '{}',
      entries.map(([key, entry]) => [jsonBytesOf(key), colon, ...entry]),
    ),
}

/** Encodes `value` as UTF-8 JSON text. */
export async function jsonOf(clock: Clock, value: unknown): Promise<Uint8Array> {
  return Buffer.concat(await formed(clock, value, texts))
}

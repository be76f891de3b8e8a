/**
 * Converts operator responses, which may contain objects with methods, to plain JSON data. The conversion periodically
 * yields to the event loop, so that long lists do not block other work.
 */

import { inSlices } from '../api/events/slices.ts'
import { isObject } from '../api/options/checks.ts'
import type { Clock } from '../ports/clock.ts'

/** Whether a value has fields that are converted one by one, because they may be long lists. */
const isRecord = (value: unknown): value is Record<string, unknown> =>
  isObject(value) && !Array.isArray(value) && !('toJSON' in value)

const fieldsOf = (record: object): [string, unknown][] =>
  Object.entries(record).filter(([, item]) => item !== undefined)

const copyOf = (value: unknown): unknown => (value === undefined ? undefined : JSON.parse(JSON.stringify(value)))

/** Returns a deep copy of `value` that contains only JSON data. */
export async function plain(clock: Clock, value: unknown): Promise<unknown> {
  const entries: unknown[] = []
  if (Array.isArray(value)) {
    await inSlices(clock, value, (item) => entries.push(copyOf(item)))
    return entries
  }
  if (!isRecord(value)) return copyOf(value)
  for (const [key, item] of fieldsOf(value))
    entries.push([key, Array.isArray(item) ? await plain(clock, item) : copyOf(item)])
  return Object.fromEntries(entries as [string, unknown][])
}

/** The length from which text is encoded, so that no single turn of the event loop has to encode a long string. */
const chunkLength = 0x1_0000

/** Encodes `value` as UTF-8 JSON text. */
export async function jsonOf(clock: Clock, value: unknown): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let text = ''
  const add = (before: string, item: unknown): void => {
    text += before + (JSON.stringify(item) ?? 'null')
    if (text.length < chunkLength) return
    chunks.push(Buffer.from(text))
    text = ''
  }
  const addField = async (item: unknown): Promise<void> => {
    if (!Array.isArray(item) || item.length === 0) return add('', item)
    let count = 0
    await inSlices(clock, item, (entry) => add(count++ === 0 ? '[' : ',', entry))
    text += ']'
  }
  const fields = isRecord(value) ? fieldsOf(value) : []
  for (const [index, [key, item]] of fields.entries()) {
    text += `${index === 0 ? '{' : ','}${JSON.stringify(key)}:`
    await addField(item)
  }
  if (fields.length > 0) text += '}'
  else await addField(value)
  return Buffer.concat([...chunks, Buffer.from(text)])
}

/**
 * Validation of the records that recipes store. Stored data is untrusted input, because any client, program or version
 * may have written it. Each reader declares the expected shape, including lengths and counts (base/shapes.ts), and
 * treats anything else as a missing record.
 */
import { natural, type Shape, text, where } from '../../base/shapes.ts'
import { fromJson } from './json.ts'

/** Parses node data as JSON. Returns undefined unless it matches `shape`. */
export function recordIn<T>(data: Uint8Array | undefined, shape: Shape): T | undefined {
  const content = fromJson(data)
  return shape.accepts(content) ? (content as T) : undefined
}

/** The last millisecond of the year 9999, which is the upper bound for dates and schedule times. */
const lastMoment = 253_402_300_799_999

/** A timestamp in milliseconds since the Unix epoch. */
export const moment: Shape = where(natural, (value) => (value as number) <= lastMoment)

export const isoDate: Shape = where(text(40), (value) => moment.accepts(Date.parse(value as string)))

/**
 * The schema of a stored name. The length limit is high because older releases stored names of any length. Readers
 * truncate names with `nameIn` (holder-data.ts).
 */
export const longName: Shape = text(0x10_0000)

/** The JSON encoding of the records that recipes keep in their nodes. */
import { toJsonText } from '../../api/values/json.ts'
import { valueOfText } from '../../base/bytes.ts'

const decoder = new TextDecoder()

/**
 * Encodes a recipe's internal node data as JSON, regardless of the application's codec. The data can include values
 * from the application, such as a service's `meta`, so a value that does not round-trip through JSON causes a
 * `TypeError`.
 */
export function toJson(value: unknown): Uint8Array {
  return valueOfText(value === undefined ? '' : toJsonText(value))
}

/** Decodes node data as JSON. Returns undefined for invalid JSON, which another program may have written. */
export function fromJson(data: Uint8Array | undefined): unknown {
  if (data === undefined) return undefined
  try {
    return JSON.parse(decoder.decode(data))
  } catch {
    return undefined
  }
}

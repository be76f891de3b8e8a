/**
 * Estimates the encoded size of a plain value without encoding it. The estimate, called the weight, is accurate enough
 * to limit buffers and frame sizes. It counts a character as one byte, so the size can be three times the weight.
 */
import { isBytes } from './byte-classes.ts'

const leafBytes = 8

export function weightOf(value: unknown): number {
  if (typeof value === 'string') return value.length + leafBytes
  if (typeof value !== 'object' || value === null) return leafBytes
  if (isBytes(value)) return value.length + leafBytes
  let weight = leafBytes
  // Avoid `Object.values`, which allocates an array per object: a call may contain thousands of operations.
  if (Array.isArray(value))
    for (const part of value) weight += typeof part === 'string' ? part.length + leafBytes : weightOf(part)
  else
    for (const name in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this form of the check, but not `Object.hasOwn`.
      if (!Object.prototype.hasOwnProperty.call(value, name)) continue
      const part = (value as Record<string, unknown>)[name]
      weight += typeof part === 'string' || typeof part === 'object' ? weightOf(part) : leafBytes
    }
  return weight
}

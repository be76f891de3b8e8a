/** Recognizes the parts of a job's value from which a hidden field cannot be cut out. They are hidden as a whole. */
import { unescape as withoutPercents } from 'node:querystring'

export const hidden = '(hidden)'

/** Whether `value` is bytes, a text that names one of the fields, or a `[name, value]` pair of one. */
export function mayContainField(value: unknown, names: readonly string[]): boolean {
  if (names.length === 0) return false
  if (typeof value === 'string') return isBinary(value) || namesField(value, names)
  if (Array.isArray(value)) return value.length === 2 && names.includes(value[0])
  // In JSON, a Buffer is `{ type: 'Buffer', data }`, and any other typed array is an object with numbered keys.
  const { type, 0: first } = Object(value)
  return ArrayBuffer.isView(value) || type === 'Buffer' || typeof first === 'number'
}

/** Text with control characters is a binary encoding, such as Protocol Buffers. */
const isBinary = (text: string): boolean => /[^\P{Cc}\t\n\r]/u.test(text)

/** Also searches the encodings in which messages are commonly embedded: JSON's escapes, URLs, Base64 and hexadecimal. */
function namesField(text: string, names: readonly string[]): boolean {
  const hasName = (plain: string | Buffer): boolean => names.some((name) => plain.includes(name))
  const unescaped = withoutPercents(text).replace(/\\u([\da-f]{4})/gi, (_, code) =>
    String.fromCharCode(Number.parseInt(code, 16)),
  )
  if (hasName(text) || hasName(unescaped)) return true
  const words = unescaped.match(/[\w+/-]{12,}/g) ?? []
  return words.some((word) => hasName(Buffer.from(word, 'base64')) || hasName(Buffer.from(word, 'hex')))
}

/** Measures text for the estimates of the state's size. */

/** Returns the length of the text in UTF-8. It must not have a lone surrogate. */
export function utf8BytesOf(text: string): number {
  let bytes = text.length
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index)
    if (code > 0x7f) bytes += code > 0x7ff && (code < 0xd800 || code > 0xdfff) ? 2 : 1
  }
  return bytes
}

const wide = /[^\x20-\x7f]/
const escaped = /[^\x20-\x7f]|["\\]/g

/** Returns how many more bytes than characters a path has in UTF-8. */
export const wideBytesOf = (text: string): number => (wide.test(text) ? utf8BytesOf(text) - text.length : 0)

/** Returns the heap that the characters take. V8 uses two bytes for each if any of them is outside Latin-1. */
export const heapBytesOf = (text: string): number => (wide.test(text) ? 2 : 1) * text.length

/** Returns an upper bound for the length of the text in JSON, without its quotes. */
export const jsonBytesOf = (text: string): number => text.length + 5 * (text.match(escaped)?.length ?? 0)

/** Converts node data to and from its display notations: JSON, text and hexadecimal. */

export type Notation = 'json' | 'text' | 'hex'

/** The length above which a value is truncated for display, because browsers are slow to lay out a megabyte of text. */
export const shownMax = 100_000

export function textIfUtf8(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/** Returns the formats (JSON, text, hex) in which `bytes` can be displayed, most suitable first. */
export function notationsOf(bytes: Uint8Array): readonly Notation[] {
  const text = textIfUtf8(bytes)
  if (text === undefined) return ['hex']
  if (isJson(text)) return ['json', 'text', 'hex']
  // Prefer hexadecimal if the text has control characters, which would be invisible.
  return /[^\P{Cc}\t\n\r]/u.test(text) ? ['hex', 'text'] : ['text', 'hex']
}

function isJson(text: string): boolean {
  try {
    // The value encodings skip a byte order mark too.
    JSON.parse(text.replace(/^\uFEFF/, ''))
    return true
  } catch {
    return false
  }
}

interface Token {
  readonly kind: 'key' | 'string' | 'number' | 'word' | 'mark'
  readonly text: string
}

const jsonToken = /"(?:[^"\\]|\\.)*"|[-\d][\d.eE+-]*|[a-z]+|[[\]{}:,]/g

/**
 * Pretty-prints JSON as a list of tokens. Literals are kept verbatim, because parsing would round large numbers and
 * drop duplicate keys.
 */
export function indented(json: string): readonly Token[] {
  const tokens: Token[] = []
  const punctuation = (text: string): void => void tokens.push({ kind: 'mark', text })
  const found = json.match(jsonToken) ?? []
  let depth = 0
  for (const [index, text] of found.entries()) {
    const next = found[index + 1]
    const line = (): string => `\n${'  '.repeat(depth)}`
    if (text === '{' || text === '[') {
      depth += 1
      punctuation(next === '}' || next === ']' ? text : text + line())
    } else if (text === '}' || text === ']') {
      depth -= 1
      const last = found[index - 1]
      punctuation(last === '{' || last === '[' ? text : line() + text)
    } else if (text === ',') punctuation(text + line())
    else if (text === ':') punctuation(': ')
    else if (text.startsWith('"')) tokens.push({ kind: next === ':' ? 'key' : 'string', text })
    else tokens.push({ kind: /^[-\d]/.test(text) ? 'number' : 'word', text })
  }
  return tokens
}

const hexOf = (bytes: Uint8Array): string[] => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))

/** Formats a hex dump. Each line has the offset, sixteen bytes and their ASCII characters. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let start = 0; start < bytes.length; start += 16) {
    const row = bytes.subarray(start, start + 16)
    const ascii = Array.from(row, (byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '·')).join('')
    lines.push(`${start.toString(16).padStart(6, '0')}  ${hexOf(row).join(' ').padEnd(47)}  ${ascii}`)
  }
  return lines.join('\n')
}

/** Removes the whitespace between the tokens of valid JSON. */
export const compact = (json: string): string => json.match(jsonToken)?.join('') ?? ''

/** Formats a value as the initial text of the editor. */
export function editable(bytes: Uint8Array, notation: Notation): string {
  if (notation === 'hex') return hexOf(bytes).join(' ')
  const text = textIfUtf8(bytes) ?? ''
  return notation === 'json'
    ? indented(text)
        .map((token) => token.text)
        .join('')
    : text
}

/**
 * Converts the editor's text to the `text` or `hex` field of a write request, in the layout of the `stored` value. Returns
 * undefined for malformed hexadecimal.
 */
export function entered(
  text: string,
  notation: Notation,
  stored: Uint8Array,
): { readonly text: string } | { readonly hex: string } | undefined {
  if (notation === 'hex') {
    const hex = text.replace(/\s/g, '')
    return /^(?:[\da-f]{2})*$/i.test(hex) ? { hex } : undefined
  }
  const before = textIfUtf8(stored) ?? ''
  if (notation === 'json' && isJson(text) && !before.includes('\n')) return { text: compact(text) }
  // A text area turns every line break into a line feed.
  return { text: before.includes('\r\n') && !/(?<!\r)\n/.test(before) ? text.replace(/\r?\n/g, '\r\n') : text }
}

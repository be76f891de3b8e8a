/**
 * Converts between keys, which may be any string, and node names. The encoding is percent-encoding that leaves
 * printable ASCII readable, so operators see `user:42` in the tree. It is part of the stored format.
 */
import { textOf } from '../../api/options/checks.ts'

/** The parent znode of all key-value stores, relative to the client's namespace. */
export const storesPath = '/key-value'

const needsEscape = /[^ -$&-.0-~]/
const escaped = /[^ -$&-.0-~]/gu
/** Matches a character or an escape code that `escapeCharacter` never produces for a well-formed string. */
const irregular = /[^ -.0-~]|%(?![0189A-F][\dA-F]|2[5F]|7F)/
/** Like `irregular`, and matches the escape codes of characters outside ASCII too. */
const beyondAscii = /[^ -.0-~]|%(?![01][\dA-F]|2[5F]|7F)/
/**
 * The node name for the empty key. A lone `%` cannot collide with any other encoded key, because in those names `%` is
 * always followed by an escape code.
 */
const emptyName = '%'

function escapeCharacter(character: string): string {
  // UTF-8 cannot represent a lone surrogate.
  return character.isWellFormed() ? encodeURIComponent(character) : `%u${character.charCodeAt(0).toString(16)}`
}

/** Returns the node name for a key. Throws a `TypeError` if the key is not a string. */
export function nameOfKey(key: string): string {
  if (typeof key !== 'string') throw new TypeError(`a key must be a string, not ${textOf(key)}`)
  if (needsEscape.test(key)) return key.replace(escaped, escapeCharacter)
  if (key === '.' || key === '..') return '%2E'.repeat(key.length)
  return key === '' ? emptyName : key
}

/**
 * Decodes a node name into its key; the inverse of {@link nameOfKey}. Returns undefined if the name is not a valid
 * encoding, which means that the node was created outside the key-value API.
 */
export function keyOfName(name: string): string | undefined {
  if (!needsEscape.test(name)) return name
  if (name === emptyName) return ''
  if (!beyondAscii.test(name)) return decodeAscii(name)
  try {
    if (!irregular.test(name)) return decodeURIComponent(name)
    const parts = name.split(/%u([\da-f]{4})/)
    const key = parts
      .map((part, index) => (index % 2 === 0 ? decodeURIComponent(part) : String.fromCharCode(Number(`0x${part}`))))
      .join('')
    return nameOfKey(key) === name ? key : undefined
  } catch {
    return undefined
  }
}

/** Decodes the escape codes of ASCII characters, in half the time of `decodeURIComponent`. */
function decodeAscii(name: string): string {
  let key = ''
  let from = 0
  for (let at = name.indexOf('%'); at >= 0; at = name.indexOf('%', from)) {
    key += name.slice(from, at) + String.fromCharCode(16 * digitAt(name, at + 1) + digitAt(name, at + 2))
    from = at + 3
  }
  return key + name.slice(from)
}

function digitAt(text: string, at: number): number {
  const code = text.charCodeAt(at)
  return code < 0x41 ? code - 0x30 : code - 0x37
}

/** Helpers for node paths and node names. */

import { rootUnder } from '../../api/namespace.ts'
import { textOf } from '../../api/options/checks.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { joinPath as below, nameOf, parentOf } from '../../core/tree/path.ts'

/** Resolves a client's path against the root of its namespace. Throws a `TypeError` for an invalid path. */
export function absolutePath(context: Pick<RecipeContext, 'root'>, path: string): string {
  return rootUnder(context.root, path) || '/'
}

export { below, nameOf, parentOf }

/** Returns an object that maps each of `names` to `<path>/<name>`. */
export function childPaths<N extends string>(path: string, ...names: readonly N[]): Readonly<Record<N, string>> {
  const parents = {} as Record<N, string>
  for (const name of names) parents[name] = below(path, name)
  return parents
}

/** Whether a name has the format of `uniqueName`, which marks a node as created by a recipe. */
export function isUniqueName(name: string): boolean {
  return /^[\da-f]{32}$/.test(name)
}

/**
 * Validates a string for use in a node name and returns it. Throws a `TypeError` that mentions `option` if it is
 * invalid.
 */
export function nodeName(option: string, text: unknown, without: string = ''): string {
  if (typeof text !== 'string' || text === '')
    throw new TypeError(`${option} must be a non-empty string, not ${textOf(text)}`)
  for (const character of `/${without}`) {
    if (text.includes(character))
      throw new TypeError(`${option} must not contain "${character}": ${JSON.stringify(text)}`)
  }
  rootUnder('', `/${text}`)
  return text
}

/**
 * Percent-encodes a string as a node name. Throws a `TypeError` that mentions `label` if the string is empty or
 * malformed.
 */
export function encodedName(label: string, text: unknown): string {
  if (typeof text !== 'string' || text === '')
    throw new TypeError(`${label} must be a non-empty string, not ${textOf(text)}`)
  if (!text.isWellFormed()) throw new TypeError(`${label} must be well-formed Unicode text: ${JSON.stringify(text)}`)
  // '.' and '..' are not valid node names.
  return text === '.' || text === '..' ? '%2E'.repeat(text.length) : encodeURIComponent(text)
}

/**
 * Reverses {@link encodedName}. A name that does not decode, for example from another program, is returned unchanged.
 */
export function decodedName(name: string): string {
  try {
    return name.includes('%') ? decodeURIComponent(name) : name
  } catch {
    return name
  }
}

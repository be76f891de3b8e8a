/** Parsing and ordering of the sequence numbers in the names of sequential nodes. */
import { CoordError, type ErrorCode } from '../../base/errors.ts'

const sequenceDigitsMin = 10

export const sequenceEndError = (parent: string, code: ErrorCode = 'COORD_BAD_ARGUMENTS'): CoordError =>
  new CoordError(
    code,
    `ZooKeeper has no sequence numbers left below ${parent}: delete this node once it has no children`,
  )

/** Returns the sequence number at the end of a node name, or undefined if it has none. */
export function sequenceOf(name: string): string | undefined {
  let start = name.length
  while (start > 0 && isDigit(name.charCodeAt(start - 1))) start -= 1
  return name.length - start < sequenceDigitsMin ? undefined : name.slice(start)
}

const isDigit = (code: number): boolean => code >= 48 && code <= 57

/**
 * Compares two sequence numbers in string form. They are zero-padded to ten digits but can grow longer, so length is
 * compared first.
 */
export function compareSequences(left: string, right: string): number {
  return left.length - right.length || (left < right ? -1 : left > right ? 1 : 0)
}

/** Sorts names by sequence number, dropping names that have none. */
export function inSequence(names: readonly string[]): string[] {
  const numbered: { readonly name: string; readonly sequence: string }[] = []
  for (const name of names) {
    const sequence = sequenceOf(name)
    if (sequence !== undefined) numbered.push({ name, sequence })
  }
  numbered.sort((a, b) => compareSequences(a.sequence, b.sequence))
  return numbered.map(({ name }) => name)
}

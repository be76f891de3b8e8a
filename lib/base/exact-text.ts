/** Rejects the invisible slips of env files and shells in a value that selects data. */
import { shown } from './foreign-text.ts'

/** A variable is often only a part of a path, so whitespace counts at the ends of each segment. */
const slip = /\p{Cc}|(?:^|\/)\s|\s(?:$|\/)/u

/**
 * Throws a `TypeError` if `value` has a control character or surrounding whitespace. Trimming it would hide the data that
 * an earlier release has stored under the untrimmed value. `place` says where that data would be.
 */
export function requireExact(option: string, value: string, place?: string): void {
  if (!slip.test(value)) return
  const existing = place === undefined ? '' : `. Any existing data is in ${place}: move it before you correct the value`
  throw new TypeError(
    `${option} must not contain a control character or surrounding whitespace, but it is ${shown(value)}. Check for Windows line ends in an env file${existing}`,
  )
}

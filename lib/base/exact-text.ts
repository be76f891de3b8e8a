/** Rejects the slips of env files, shells and templates in a value that selects data. */
import { shown } from './foreign-text.ts'

const slips: readonly (readonly [pattern: RegExp, name: string, advice: string])[] = [
  // A variable is often only a part of a path, so whitespace counts at the ends of each segment.
  [
    /\p{Cc}|(?:^|\/)\s|\s(?:$|\/)/u,
    'a control character or surrounding whitespace',
    'Check for Windows line ends in an env file',
  ],
  // Between other words, it is more likely to be meant, as in a preview of the branch `fix-undefined-user`.
  [
    /(?:^|[./\\])undefined(?![a-z])|(?<![a-z])undefined(?:$|[./\\])/,
    "the word 'undefined'",
    'Check for a missing environment variable',
  ],
]

/**
 * Throws a `TypeError` if `value` has such a slip. Correcting it would hide the data that an earlier release has stored
 * under the faulty value. `place` says where that data would be.
 */
export function requireExact(option: string, value: string, place?: string): void {
  const [, name, advice] = slips.find(([pattern]) => pattern.test(value)) ?? []
  if (name === undefined) return
  const existing = place === undefined ? '' : `. Any existing data is in ${place}: move it before you correct the value`
  throw new TypeError(`${option} must not contain ${name}, but it is ${shown(value)}. ${advice}${existing}`)
}

/** The `parse` option of caches and job queues. Nothing awaits its result, so a promise would let every value pass. */
import { textOf } from '../../api/options/checks.ts'

const tagOf = (value: unknown): string => Object.prototype.toString.call(value)
const asyncError = (): TypeError =>
  new TypeError('parse must be synchronous: return the value or throw, and await other checks where you use the value')

/** Validates the option, and returns a function that calls it, and throws if it returns a promise. */
export function checkedParse<V, T>(parse: ((value: V) => T) | undefined): ((value: V) => T) | undefined {
  if (parse === undefined) return undefined
  if (typeof parse !== 'function') throw new TypeError(`the parse option must be a function, not ${textOf(parse)}`)
  if (tagOf(parse) === '[object AsyncFunction]') throw asyncError()
  return (value) => {
    const parsed = parse(value)
    // Other thenables, such as query builders, may run again for each call of `then`.
    if (tagOf(parsed) !== '[object Promise]') return parsed
    Promise.resolve(parsed).catch(() => {})
    throw asyncError()
  }
}

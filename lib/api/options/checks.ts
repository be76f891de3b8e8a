/**
 * Argument validation shared across the API. An invalid argument causes a TypeError or RangeError that names the
 * argument.
 */

import { CoordError, withoutCredentials } from '../../base/errors.ts'
import { type AclEntry, aclLimits, arePermissions, isShort, isWhole } from '../../core/tree/acl.ts'
import { type CreateMode, createModes } from '../../core/tree/operation.ts'
import { assertPath } from '../../core/tree/path.ts'

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

/** The maximum number of characters of a value to include in an error message. */
const shownMax = 80

/**
 * Formats a value for an error message. Unlike `JSON.stringify`, it shows NaN (typically `Number()` of an unset
 * environment variable) and promises (typically a missing `await`). Never throws.
 */
export function textOf(value: unknown): string {
  if (typeof value === 'number' || typeof value === 'bigint') return `${value}`
  if (typeof value === 'function') return 'a function'
  if (isPromise(value)) return 'a Promise: an await is missing'
  if (isObject(value) && !Array.isArray(value) && !isPlain(value)) return withArticle(classOf(value))
  let text: string
  try {
    text = JSON.stringify(value, prefixOf) ?? typeof value
  } catch {
    text = Array.isArray(value) ? 'an array' : 'an object'
  }
  return text.length <= shownMax ? text : `${text.slice(0, shownMax)}…`
}

/** A JSON replacer that truncates long strings and arrays, so that a huge value is never serialized in full. */
function prefixOf(_key: string, value: unknown): unknown {
  if (typeof value === 'string' || Array.isArray(value))
    return value.length <= shownMax ? value : value.slice(0, shownMax)
  return value
}

/** Describes the type of a value without its contents, to keep data and passwords out of logs. */
export function kindOf(value: unknown): string {
  if (typeof value === 'string') return 'a string'
  if (Array.isArray(value)) return 'an array'
  return isObject(value) && !isPromise(value) && isPlain(value) ? 'an object' : textOf(value)
}

export function isPromise(value: unknown): boolean {
  return isObject(value) && typeof value['then'] === 'function'
}

/**
 * Whether `value` is a plain object rather than a class instance. Also works across realms, which matters because Jest
 * runs tests in a separate realm.
 */
export function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}

export const withArticle = (noun: string): string => `${/^[AEIO]/i.test(noun) ? 'an' : 'a'} ${noun}`

/**
 * Returns the built-in type of an object, such as `Map`, including for subclasses and objects from another realm. For
 * other objects, returns the class name.
 */
export function classOf(value: object): string {
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  if (kind !== 'Object') return kind
  const name = (value as { constructor?: { name?: unknown } }).constructor?.name
  return typeof name === 'string' && name !== '' ? name : kind
}

export function requireText(name: string, value: unknown): void {
  if (value === undefined) return
  if (typeof value !== 'string' || value === '') throw new TypeError(`${name} must be a non-empty string`)
}

/** Throws a TypeError unless `path` is a valid znode path. */
export function requirePath(path: unknown, sequential: boolean = false): asserts path is string {
  if (typeof path !== 'string') throw new TypeError(`a path must be a string, not ${textOf(path)}`)
  if (path !== '' && !path.startsWith('/')) throw new TypeError(`not a valid path: ${mistakeIn(path)}`)
  assertPath(path, sequential)
}

/** Returns an error message for a path with no leading slash, with specific hints for URLs and Windows file paths. */
function mistakeIn(path: string): string {
  if (/^[a-z]+:\/\//i.test(path))
    return `${JSON.stringify(withoutCredentials(path))} is a URL, but a znode path is expected, such as "/orders"`
  if (/^[a-z]:[\\/]/i.test(path))
    return `${JSON.stringify(path)} is a Windows file path, but a znode path is expected, such as "/orders"`
  return `${JSON.stringify(path)} must start with a slash: did you mean ${JSON.stringify(`/${path}`)}?`
}

export function requireFlag(name: string, value: unknown): void {
  if (value !== undefined && typeof value !== 'boolean')
    throw new TypeError(`${name} must be true or false, not ${textOf(value)}`)
}

/** The maximum duration, one day. A larger value is probably in the wrong unit. */
const msMax = 86_400_000

/**
 * Rounds a positive duration up to whole milliseconds, so that nothing expires, starts or times out early. Call it
 * before a duration is stored or sent. Returns any other value unchanged, for the caller's validation.
 */
export function roundMs<T>(value: T): T {
  return typeof value === 'number' && value > 0 ? (Math.ceil(value) as T) : value
}

/** Whether options are an instance of a class, or a result such as a stat. Such objects may have further fields. */
export const isHandle = (options: object): boolean => !isPlain(options) || 'toJSON' in options

/**
 * Returns an object without fields of its own that reads every option from `instance`. A spread would lose the getters
 * and inherited fields, and an object that inherits from `instance` could not reach its private fields.
 */
export function forwarding<T extends object>(instance: T): T {
  return new Proxy({} as T, {
    get: (_, name) => Reflect.get(instance, name),
    has: (_, name) => name !== 'toJSON' && name in instance,
  })
}

/** Copies the named options that are set, including getters and inherited fields. */
export function pick<T extends object>(options: T, names: readonly string[]): T {
  const entries = names.map((name) => [name, options[name as keyof T]] as const)
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as T
}

export const timingNames = ['pingIntervalMs', 'syncLimitMs'] as const

const sessionDurations = ['requestTimeoutMs', 'sessionTimeoutMs']
const memberDurations = ['crashDelayMs', 'joinTimeoutMs', 'replaceAfterMs', 'stallAllowanceMs', 'timing']

/**
 * Applies `roundMs` to the options whose names end in `Ms`, and to those in `timing`. It calls only the getters of the
 * session's durations and of `known`, because an instance of a class can have unrelated ones.
 */
export function roundDurations<T>(options: T, known: readonly string[] = memberDurations): T {
  return roundNamed(options, [...sessionDurations, ...known])
}

function roundNamed<T>(options: T, inherited: readonly string[]): T {
  if (!isObject(options)) return options
  const changes = [...new Set([...Object.keys(options), ...inherited])].flatMap((name) => {
    if (name !== 'timing' && !name.endsWith('Ms')) return []
    const value = options[name]
    const rounded = name === 'timing' ? roundTiming(value) : roundMs(value)
    return Object.is(rounded, value) ? [] : [[name, rounded] as const]
  })
  if (changes.length === 0) return options
  const copy = { ...options, ...Object.fromEntries(changes) }
  return isPlain(options) ? copy : Object.setPrototypeOf(copy, forwarding(options))
}

/** Returns `timing` itself if nothing needs rounding, and otherwise a plain copy, which can be sent to a thread. */
function roundTiming(timing: unknown): unknown {
  const plain = isObject(timing) && !isPlain(timing) ? pick(timing, timingNames) : timing
  const rounded = roundNamed(plain, [])
  return rounded === plain ? timing : rounded
}

export function requireMs(name: string, value: unknown, min = 1): void {
  if (value === undefined) return
  if (typeof value !== 'number' || !Number.isFinite(value))
    throw new TypeError(`${name} must be a number of milliseconds, not ${textOf(value)}`)
  if (roundMs(value) < min || value > msMax)
    throw new RangeError(`${name} must be from ${min} to ${msMax} milliseconds, not ${value}`)
}

/** Validates a retention period. Unlike other durations, it may exceed one day. */
export function requireKeptMs(name: string, value: unknown): void {
  if (value !== undefined && (!Number.isSafeInteger(roundMs(value)) || (value as number) <= 0))
    throw new RangeError(`${name} must be a positive number of milliseconds, not ${textOf(value)}`)
}

export function requireCount(name: string, value: unknown, min = 1): void {
  if (typeof value !== 'number') throw new TypeError(`${name} must be a number, not ${textOf(value)}`)
  if (!Number.isSafeInteger(value) || value < min)
    throw new RangeError(`${name} must be an integer of at least ${min}, not ${value}`)
}

/** The maximum number of voters. More voters would slow down writes without making the ensemble safer. */
const seatsMax = 99

/**
 * Validates a voter count. The count must be odd, because adding a voter to an odd-sized ensemble does not increase the
 * number of failures that it tolerates.
 */
export function requireSeats(name: string, value: unknown): void {
  if (value === undefined) return
  if (typeof value !== 'number' || !Number.isInteger(value))
    throw new TypeError(`${name} must be a whole number, not ${textOf(value)}`)
  if (value < 1 || value > seatsMax || value % 2 === 0)
    throw new RangeError(`${name} must be an odd number from 1 to ${seatsMax}, not ${value}`)
}

function requireSignal(signal: unknown): void {
  if (signal !== undefined && !(signal instanceof AbortSignal)) throw new TypeError('signal must be an AbortSignal')
}

/**
 * Validates the shape of an ACL: a list of entries whose permissions are letters from `cdrwa`. The ACL's semantics are
 * validated later, by the state machine.
 */
export function checkAcl(acl: unknown): void {
  if (!Array.isArray(acl)) throw new TypeError('acl must be an array of { scheme, id, permissions }')
  const { entries, schemeLength, idLength } = aclLimits
  if (acl.length > entries) throw new CoordError('COORD_TOO_LARGE', `an ACL can have at most ${entries} entries`)
  for (const entry of acl as unknown[]) {
    const isEntry = isObject(entry) && ['scheme', 'id', 'permissions'].every((key) => typeof entry[key] === 'string')
    if (!isEntry) throw new TypeError('each ACL entry must be { scheme, id, permissions }, all strings')
    if (!isShort(entry as unknown as AclEntry))
      throw new CoordError(
        'COORD_TOO_LARGE',
        `an ACL scheme can have at most ${schemeLength} characters, and an id at most ${idLength}`,
      )
    if (!isWhole(entry as unknown as AclEntry))
      throw new TypeError('the scheme and id of an ACL entry must not contain an unpaired surrogate')
    const permissions = entry['permissions'] as string
    if (permissions.length > permissionsMax || !arePermissions(permissions))
      throw new TypeError(`permissions must be distinct letters from 'cdrwa', not ${textOf(permissions)}`)
  }
}

/**
 * Validates the identities that the application assigns to a client. Identities are limited in size, because every
 * member stores and compares them.
 */
export function requireIdentities(identities: unknown): void {
  const isIdentity = (candidate: unknown): boolean => {
    if (!isObject(candidate) || typeof candidate['scheme'] !== 'string' || typeof candidate['id'] !== 'string')
      return false
    const identity = { scheme: candidate['scheme'], id: candidate['id'] }
    return isShort(identity) && isWhole(identity)
  }
  if (Array.isArray(identities) && identities.every(isIdentity)) return
  const limits = `both must be valid Unicode strings, with at most ${aclLimits.schemeLength} characters in scheme and ${aclLimits.idLength} in id`
  throw new TypeError(`identities must be an array of { scheme, id }: ${limits}`)
}

/** The maximum length of a permission string: one letter per permission. */
const permissionsMax = 5

/**
 * Maps option names from other libraries, in lower case, to the equivalent options here. Used for "did you mean" hints.
 */
const foreignSpellings: Readonly<Record<string, readonly string[]>> = {
  abortsignal: ['signal'],
  cas: ['version'],
  data: ['value'],
  address: ['host'],
  delay: ['delayMs'],
  ephemeral: ['mode'],
  encoding: ['valueEncoding'],
  expires: ['ttlMs', 'keptMs'],
  host: ['listen'],
  hostname: ['host'],
  directory: ['storage'],
  hosts: ['peers'],
  id: ['name'],
  makepath: ['parents'],
  members: ['peers'],
  nodes: ['peers'],
  password: ['secret'],
  port: ['listen'],
  prio: ['priority'],
  recursive: ['parents'],
  seeds: ['peers'],
  sequence: ['mode'],
  sequential: ['mode'],
  timeout: ['timeoutMs'],
  ttl: ['ttlMs', 'keptMs'],
  ssl: ['tls'],
  tz: ['timeZone'],
  url: ['advertise'],
  watcher: ['watch'],
}

/**
 * Returns the option names of type `T` as an array. The argument must list every key of `T` and no others, so the
 * compiler keeps the array in sync with the type.
 */
export function namesOf<T>(names: { readonly [K in keyof T]-?: true }): readonly string[] {
  return Object.keys(names)
}

/**
 * Throws a TypeError unless `options` is undefined or an object that contains only known options. Without this check, a
 * misspelled option would be silently ignored.
 *
 * Options set to undefined count as absent. Class instances may have extra properties. For example, a caller can pass a
 * lock for its `signal` property, or a stat for its `version` property.
 *
 * @param within - The prefix for nested option names in error messages, such as `timing.`.
 */
export function checkOptions(call: string, options: unknown, known: readonly string[], within: string = ''): void {
  if (options === undefined) return
  const mayHaveOthers = isObject(options) && isHandle(options)
  if (!isObject(options) || (mayHaveOthers && !known.some((name) => name in options)))
    throw new TypeError(`the options of ${call} must be an object, not ${kindOf(options)}${hintFor(options, known)}`)
  for (const name of mayHaveOthers ? [] : Object.keys(options)) {
    if (options[name] === undefined || known.includes(name)) continue
    const lower = name.toLowerCase()
    const spellings = Object.hasOwn(foreignSpellings, lower) ? foreignSpellings[lower] : undefined
    const meant =
      known.find(
        (candidate) => isPrefixOf(lower, candidate.toLowerCase()) || spellings?.includes(candidate) === true,
      ) ?? known.find((candidate) => isMistyped(lower, candidate.toLowerCase()))
    const list =
      known.length === 0
        ? 'it takes no options'
        : `valid options are ${known.map((candidate) => within + candidate).join(', ')}`
    throw new TypeError(
      `unknown option '${within}${name}' of ${call}: ${meant === undefined ? list : `did you mean '${within}${meant}'?`}`,
    )
  }
  if (known.includes('signal')) requireSignal(options['signal'])
}

/**
 * Whether `typed` abbreviates `name`, such as `timeout` for `timeoutMs` or `peer` for `peers`. Callers pass both in
 * lower case.
 */
export const isPrefixOf = (typed: string, name: string): boolean => typed.length > 2 && name.startsWith(typed)

/** Whether `typed` differs from `name` by one missing, extra or wrong letter, or by two swapped letters. */
export function isMistyped(typed: string, name: string): boolean {
  if (typed.length < 4) return false
  let same = 0
  while (same < typed.length && typed[same] === name[same]) same += 1
  const [is, expected] = [typed.slice(same), name.slice(same)]
  const swapped = is.charAt(1) + is.charAt(0) + is.slice(2)
  const isOneOff = is.slice(1) === expected || is === expected.slice(1) || is.slice(1) === expected.slice(1)
  return isOneOff || swapped === expected
}

/** Suggests the matching option when a bare value was passed instead of an options object. */
function hintFor(value: unknown, known: readonly string[]): string {
  const suggest = (name: string, text: string): string => (known.includes(name) ? `: { ${name}: ${text} }` : '')
  if (typeof value === 'function')
    return `: calls return a promise instead of taking a callback${known.includes('watch') ? '; to set a watch, pass { watch: listener }' : ''}`
  if (typeof value === 'number') return suggest('version', `${value}`)
  if (createModes.includes(value as CreateMode)) return suggest('mode', JSON.stringify(value))
  if (Array.isArray(value)) return suggest('acl', '[…]')
  return value instanceof AbortSignal ? suggest('signal', 'signal') : ''
}

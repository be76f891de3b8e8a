/**
 * ZooKeeper's path rules, and helpers for splitting and joining paths.
 *
 * A path is absolute, its segments are separated by single slashes, and `/` is the root. As in ZooKeeper, characters
 * are validated by UTF-16 code unit and surrogates are rejected, which rules out all characters outside the Basic
 * Multilingual Plane. A sequential create specifies only a prefix of the last segment, so its path is validated with a
 * digit appended: `/a/` is valid only for a sequential create.
 *
 * The helpers after `assertPath` expect a path with at least one slash, and do not validate it.
 */

const slash = 0x2f
const dot = 0x2e

/** Returns the reason why a path is invalid, or `undefined` if it is valid. */
export function validatePath(path: string): string | undefined {
  if (path.length === 0) return 'it is empty'
  if (path.charCodeAt(0) !== slash) return 'it must start with a slash'
  if (path.length === 1) return undefined
  if (path.charCodeAt(path.length - 1) === slash) return 'it must not end with a slash'
  return validateCharacters(path) ?? validateSegments(path)
}

/** Whether a string is valid as one segment of a path. */
export function isNodeName(name: string): boolean {
  return name !== '' && !name.includes('/') && validatePath(`/${name}`) === undefined
}

/** Like `validatePath`, for the path prefix of a sequential create. */
export function validateSequentialPath(path: string): string | undefined {
  return validatePath(`${path}1`)
}

/**
 * Validates a path argument of the public API. Throws a `TypeError`, because an invalid path is a programming error,
 * not an operational failure.
 */
export function assertPath(path: unknown, sequential: boolean = false): asserts path is string {
  if (typeof path !== 'string') throw new TypeError(`a path must be a string, not ${describeType(path)}`)
  const reason = sequential ? validateSequentialPath(path) : validatePath(path)
  if (reason !== undefined) throw new TypeError(`not a valid path: ${JSON.stringify(path)}: ${reason}`)
}

function describeType(value: unknown): string {
  return value === null ? 'null' : typeof value
}

/** Control characters, surrogates, private use characters and the specials from U+FFF0 on. */
const forbidden = /[^ -~\u00a0-\ud7ff\uf900-\uffef]/

function validateCharacters(path: string): string | undefined {
  return forbidden.test(path) ? `the character at index ${path.search(forbidden)} is not allowed` : undefined
}

function validateSegments(path: string): string | undefined {
  for (let start = 1; start < path.length; ) {
    const end = segmentEnd(path, start)
    if (end === start) return `the segment at index ${start} is empty`
    if (isRelative(path, start, end)) return `the relative segment ("." or "..") at index ${start} is not allowed`
    start = end + 1
  }
  return undefined
}

/** Whether a segment is `.` or `..`. Three or more dots are an ordinary name. */
function isRelative(path: string, start: number, end: number): boolean {
  return end - start <= 2 && path.charCodeAt(start) === dot && path.charCodeAt(end - 1) === dot
}

/**
 * Returns the end index (exclusive) of the segment that starts at `start`. Lets callers walk a path without splitting
 * it into an array.
 */
export function segmentEnd(path: string, start: number): number {
  const end = path.indexOf('/', start)
  return end === -1 ? path.length : end
}

/** Returns the parent's path. The parent of the root is the root. */
export function parentOf(path: string): string {
  const end = path.lastIndexOf('/')
  return end <= 0 ? '/' : path.substring(0, end)
}

/** Returns the last segment of a path, or the empty string for the root. */
export function nameOf(path: string): string {
  return path.substring(path.lastIndexOf('/') + 1)
}

/** The path of the child `name` of `parent`. */
export function joinPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`
}

/** The children of a configuration that hold its revisions and its rollout. Both names are reserved everywhere. */
export const historyName = '.history'
export const rollOutName = '.rollout'

/** The parent node of the operator audit log (lib/operator/audit-log.ts). Every operator change updates its mtime. */
export const auditLogPath = '/zookeeper/journal'

/**
 * Translates database errors into `CoordError`s. abstract-level wraps the underlying error, so the whole cause chain is
 * searched for a known code.
 *
 * See storage-shared/store-fault.ts for the meaning of the codes.
 */
import { CoordError, messageOf } from '../../lib/base/errors.ts'
import { readOnlyAdvice } from '../../lib/system/file-systems.ts'
import { StoreFault } from '../storage-shared/store-fault.ts'

/** A failure that lasts until the root database is closed and opened again. */
export class NeedsReopening extends Error {}

/** Converts any error from reading the store at `location` to a `CoordError`. */
export function asCoordError(error: unknown, location: string): CoordError {
  for (const cause of causes(error)) {
    if (cause instanceof CoordError) return cause
    if (cause instanceof StoreFault) return cause.in(location)
  }
  const details = { cause: error }
  const codes = codesOf(error)
  if (codes.has('LEVEL_LOCKED')) {
    return new CoordError('COORD_STORE_LOCKED', `another process uses the store ${location}`, details)
  }
  if (codes.has('LEVEL_CORRUPTION') || isCutShort(error)) {
    return new CoordError('COORD_STORE_DAMAGED', `the store ${location} is damaged: ${deepestMessage(error)}`, details)
  }
  const reason = deepestMessage(error)
  // LevelDB reports a system error only as text.
  const hint = codes.has('EROFS') || reason.endsWith('Read-only file system') ? ` (${readOnlyAdvice})` : ''
  return new CoordError('COORD_STORE_FAILED', `the store ${location} failed: ${reason}${hint}`, details)
}

/** Whether a read failed because the database is corrupt or could not be opened. */
export function isUnreadable(error: unknown): boolean {
  const codes = codesOf(error)
  return codes.has('LEVEL_DATABASE_NOT_OPEN') || codes.has('LEVEL_CORRUPTION') || isCutShort(error)
}

/**
 * Detects a truncated table file. LevelDB memory-maps its tables and reports a read past the end as "Invalid argument".
 */
function isCutShort(error: unknown): boolean {
  return causes(error).some(({ message }) => /\.(?:ldb|sst): Invalid argument$/.test(message))
}

function codesOf(error: unknown): Set<unknown> {
  const codes = new Set<unknown>()
  for (const each of causes(error)) if ('code' in each) codes.add(each.code)
  return codes
}

/** Returns the message of the root cause. The wrapping errors only report that the database is not open. */
function deepestMessage(error: unknown): string {
  return messageOf(causes(error).at(-1) ?? error)
}

function causes(error: unknown): Error[] {
  const chain: Error[] = []
  for (let each = error; each instanceof Error && !chain.includes(each); each = each.cause) chain.push(each)
  return chain
}

/** Classifies the errors of a recipe's calls. */
import { CoordError, type ErrorCode, hasCode, ignoring } from '../../base/errors.ts'

const outages: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'COORD_CONNECTION_LOSS',
  'COORD_NO_QUORUM',
  'COORD_TIMEOUT',
  'COORD_SESSION_EXPIRED',
  'COORD_SESSION_MOVED',
  'COORD_THROTTLED',
])

/** Whether an error is caused by a temporary outage, so that the call may succeed later. */
export function isOutage(error: unknown): error is CoordError {
  return error instanceof CoordError && outages.has(error.code)
}

/**
 * Like {@link isOutage}, but also returns true for `COORD_CLOSED`. While the client is open, that code means that the
 * application closed the current session, and that a new session will replace it.
 */
export function isTransient(error: unknown): boolean {
  return isOutage(error) || hasCode(error, 'COORD_CLOSED')
}

/** Whether a write failed because another process changed the nodes first. The caller should read them again. */
export function isConflict(error: unknown): error is CoordError {
  return hasCode(error, 'COORD_NODE_EXISTS', 'COORD_NO_NODE', 'COORD_BAD_VERSION', 'COORD_LOCK_LOST', 'COORD_NOT_EMPTY')
}

/**
 * Resolves with undefined if the state machine does not evaluate an operation, for example below `/zookeeper`. The
 * recipe then reads the nodes itself, which reports errors as on ZooKeeper.
 */
export const unlessUnavailable = <T>(decided: Promise<T>): Promise<T | undefined> =>
  decided.catch(ignoring('COORD_BAD_ARGUMENTS', 'COORD_UNIMPLEMENTED', 'COORD_NO_AUTH', 'COORD_INVALID_ACL'))

/**
 * Keeps a lock and a semaphore from being held on one path, where neither would wait for the other.
 *
 * Invariant: each looks for the other's nodes in a listing that was read after its own create, so the later one fails.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { CoordError, ignoring } from '../../base/errors.ts'
import { listChildren } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { isContender, isLease } from './contenders.ts'

function mixedUseError(path: string): CoordError {
  const message = `${path} is in use both as a semaphore and as a lock or election, which do not exclude each other. Give the semaphore a path of its own`
  return new CoordError('COORD_BAD_ARGUMENTS', message, { path })
}

/** Throws if the children of a semaphore's node include a lock's holder or waiter. */
export function requireNoLock(path: string, children: readonly string[]): void {
  if (children.some(isContender)) throw mixedUseError(path)
}

/** Rejects if a semaphore on the lock's path has a lease. */
export async function requireNoLease(session: RecipeSession, path: string, signal?: AbortSignal): Promise<void> {
  // A node that the session may not read can be the application's own.
  const names = await listChildren(session, below(path, 'leases'), { signal }).catch(ignoring('COORD_NO_AUTH'))
  if (names?.some(isLease) === true) throw mixedUseError(path)
}

/** Tracks the background deletion of nodes that an interrupted call has left, or that an outage kept. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { atMost, untilAborted } from '../../system/bounded-waits.ts'
import { noQuorumError } from '../common/quorum.ts'

/** By session and by the parent of the nodes. */
const cleanups = new WeakMap<RecipeSession, Map<string, Promise<unknown>>>()

/** The key that covers all cleanups of a session. */
const anyParent = ''

export function trackCleanup(session: RecipeSession, cleanup: Promise<void>, parent: string = anyParent): void {
  const byParent = cleanups.get(session) ?? new Map<string, Promise<unknown>>()
  cleanups.set(session, byParent)
  for (const key of new Set([anyParent, parent])) {
    const all: Promise<unknown> = Promise.all([byParent.get(key), cleanup]).then(
      () => byParent.get(key) === all && byParent.delete(key),
    )
    byParent.set(key, all)
  }
}

/** Returns a promise for the end of the session's current cleanups, or undefined if there are none. */
export const pendingCleanups = (session: RecipeSession, parent: string = anyParent): Promise<unknown> | undefined =>
  cleanups.get(session)?.get(parent)

/**
 * Calls `read` after the session's current cleanups under `parent`, so that it does not mistake their nodes for
 * another caller's. Like a request, the wait fails after the request timeout.
 */
export function afterCleanups<T>(
  context: RecipeContext,
  session: RecipeSession,
  parent: string,
  signal: AbortSignal | undefined,
  read: () => Promise<T>,
): Promise<T> {
  const pending = pendingCleanups(session, parent)
  if (pending === undefined) return read()
  return atMost(context.clock, context.requestTimeoutMs, untilAborted(pending, signal), () => {
    throw noQuorumError(context)
  }).then(read)
}

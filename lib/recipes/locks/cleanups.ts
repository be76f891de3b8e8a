/** Tracks the background deletion of waiter nodes whose create had an unknown outcome, or that an outage kept. */
import type { RecipeSession } from '../../api/recipe-context.ts'

const cleanups = new WeakMap<RecipeSession, Promise<unknown>>()

export function trackCleanup(session: RecipeSession, cleanup: Promise<void>): void {
  const all: Promise<unknown> = Promise.all([cleanups.get(session), cleanup]).then(
    () => cleanups.get(session) === all && cleanups.delete(session),
  )
  cleanups.set(session, all)
}

/** Returns a promise for the end of the session's current cleanups, or undefined if there are none. */
export const pendingCleanups = (session: RecipeSession): Promise<unknown> | undefined => cleanups.get(session)

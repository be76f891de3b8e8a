/** Whether a recipe's client and session still accept calls. */
import { consumerContextOf, type RecipeContext, type RecipeSession } from '../../api/recipe-context.ts'
import { CoordError, hasCode } from '../../base/errors.ts'

export const isClosed = (context: Pick<RecipeContext, 'state'>): boolean => context.state === 'closed'

/** Builds the error for a pending call whose session has ended and will not be replaced. */
export function sessionEndedError(context: Pick<RecipeContext, 'state'>): CoordError {
  return new CoordError(isClosed(context) ? 'COORD_CLOSED' : 'COORD_SESSION_EXPIRED')
}

/**
 * Whether a recipe can no longer make calls. This is the case if its client is closed, or if the recipe was created on
 * a specific session and that session has ended.
 */
export function hasEnded(context: Pick<RecipeContext, 'state' | 'session'>): boolean {
  return isClosed(context) || !isAlive(context.session)
}

export function isAlive({ state }: RecipeSession): boolean {
  return state !== 'lost' && state !== 'closed'
}

/**
 * Starts a long-lived recipe, such as a worker, that runs until the client closes. Applications often do not await the
 * result, so if the client closes during startup, the `COORD_CLOSED` rejection is marked as handled and cannot crash
 * the process. Other errors still surface as unhandled rejections.
 */
export function startLongLived<T>(context: Pick<RecipeContext, 'state'>, begin: () => Promise<T>): Promise<T> {
  const wasClosed = isClosed(context)
  const begun = begin().catch((error: unknown) => {
    if (!wasClosed && hasCode(error, 'COORD_CLOSED')) begun.catch(() => {})
    throw error
  })
  return begun
}

/** Throws `COORD_CLOSED` if the client is closed or draining, and so accepts no new work. */
export function requireAcceptingWork(context: RecipeContext): void {
  if (isClosed(consumerContextOf(context))) throw new CoordError('COORD_CLOSED')
}

/** Throws `COORD_CLOSED` if the client's drain has no time left for another function under a lock. */
export function requireTimeToWork({ finishing }: Pick<RecipeContext, 'finishing'>): void {
  if (finishing.isEnding)
    throw new CoordError(
      'COORD_CLOSED',
      'close() has no time left for another function under a lock: take the lock earlier, or pass a longer timeoutMs to close()',
    )
}

/**
 * Returns the client's current session. Throws `COORD_CLOSED` if the client is closed. The session itself may still be
 * alive in that case, because several clients can share one session.
 */
export function openSession(context: RecipeContext): RecipeSession {
  if (isClosed(context)) throw new CoordError('COORD_CLOSED')
  return context.session
}

/** Retries a recipe's calls across sessions and through outages. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { hasCode } from '../../base/errors.ts'
import { isOutage } from './failures.ts'
import { hasEnded, isAlive, openSession } from './lifetime.ts'
import { isServedBy } from './quorum.ts'
import { backOff } from './waiting.ts'

type Attempt<T> = (session: RecipeSession) => Promise<T>

/**
 * Runs `attempt` with the current session. If the session ends and the attempt is known to have had no effect, retries
 * with the next session. Each retry first waits for a quorum, and all of these waits share one request timeout. If
 * `attempt` obeys a signal, pass that signal too, so that it ends these waits.
 */
export async function retryAcrossSessions<T>(
  context: RecipeContext,
  ...args: [attempt: Attempt<T>] | [signal: AbortSignal | undefined, attempt: Attempt<T>]
): Promise<T> {
  const [signal, attempt] = args.length === 1 ? [undefined, args[0]] : args
  const deadline = context.clock.now() + context.requestTimeoutMs
  for (;;) {
    const session = openSession(context)
    try {
      return await attempt(session)
    } catch (error) {
      if (!isOutage(error) || !error.notApplied || session === context.session || hasEnded(context)) throw error
      if (!(await isServedBy(context, deadline, signal))) throw error
    }
  }
}

/** The result of {@link retryThroughOutages}. */
export interface RetryOutcome {
  /**
   * `done`: an attempt succeeded. `refused`: the ensemble rejected the attempt. `over`: the session has ended or
   * accepts no more calls.
   */
  readonly outcome: 'done' | 'refused' | 'over'
  /** Whether any attempt had an unknown outcome. Such an attempt may have succeeded even if a retry was rejected. */
  readonly isUnknown: boolean
  /** The error of the last attempt. */
  readonly error?: unknown
}

/** Runs `attempt` and retries it with backoff after each outage, for as long as the session lives. Never rejects. */
export async function retryThroughOutages(
  context: RecipeContext,
  session: RecipeSession,
  attempt: () => Promise<unknown>,
): Promise<RetryOutcome> {
  let isUnknown = false
  let error: unknown
  for (let failures = 1; isAlive(session); failures += 1) {
    try {
      await attempt()
      return { outcome: 'done', isUnknown }
    } catch (reason) {
      error = reason
      // Treat `COORD_CLOSED` as final. A namespaced client that was closed rejects all calls, although the session that
      // it shares is still alive.
      if (!isOutage(error)) return { outcome: hasCode(error, 'COORD_CLOSED') ? 'over' : 'refused', isUnknown, error }
      isUnknown ||= !error.notApplied
      await backOff(context, failures)
    }
  }
  return { outcome: 'over', isUnknown, error }
}

/** Waits for a condition in the tree, with one-shot watches. */
import { yieldIfNeeded } from '../../api/events/slices.ts'
import type { WatchListener } from '../../api/options/call-options.ts'
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { noteBlocked } from '../../api/waiting/wait-options.ts'
import { CoordError } from '../../base/errors.ts'
import { abortError, onAbort, throwIfAborted } from '../../system/aborts.ts'
import { isOutage } from './failures.ts'
import { hasEnded, isClosed, sessionEndedError } from './lifetime.ts'
import { backOff } from './waiting.ts'

/**
 * Calls `read` until it returns a value. `read` runs again whenever a watch that it set fires, a new session starts or
 * an outage ends. There is no timeout; use the signal to cancel.
 */
export async function watchUntil<T>(
  context: RecipeContext,
  read: (session: RecipeSession, watch: () => void) => Promise<T | undefined>,
  signal?: AbortSignal,
): Promise<T> {
  for (let failures = 0; ; ) {
    throwIfAborted(signal)
    let wake = (): void => {}
    let isWoken = false
    const woken = new Promise<void>((resolve) => {
      wake = () => {
        isWoken = true
        resolve()
      }
    })
    const stop = context.onState((next) => {
      if (next === 'lost' || next === 'closed') wake()
    })
    const release = signal && onAbort(signal, wake)
    const session = context.session
    try {
      if (isClosed(context)) throw new CoordError('COORD_CLOSED')
      const found = await read(session, wake)
      if (found !== undefined) return found
      if (!isWoken) noteBlocked(signal)
      await woken
      // One signal may abort thousands of waiters. Yield, so that their cleanup does not block the event loop.
      if (signal?.aborted === true) await yieldIfNeeded(context.clock)
      else if (hasEnded(context)) throw sessionEndedError(context)
      failures = 0
    } catch (error) {
      if (signal?.aborted === true) {
        await yieldIfNeeded(context.clock)
        throw abortError(signal)
      }
      if (!isOutage(error) || hasEnded(context)) throw error
      if (session !== context.session) continue
      failures += 1
      await backOff(context, failures, signal)
    } finally {
      stop()
      release?.()
      void stopWatching(context, wake)
    }
  }
}

/** Removes a listener's remaining watches, which would otherwise leak until the session ends. */
export async function stopWatching(
  context: Pick<RecipeContext, 'session' | 'clock'>,
  listener: WatchListener,
): Promise<void> {
  const { session } = context
  for (const path of session.watchedBy(listener)) {
    // Yield if necessary, because thousands of listeners may be removed at once.
    await yieldIfNeeded(context.clock)
    session.removeWatches(path, 'any', listener).catch(() => {})
  }
}

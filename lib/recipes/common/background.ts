/**
 * Limits the reads of a client's audits and warnings. Views and waiters that were created together are due together,
 * and must neither use up the session's outstanding calls nor queue ahead of the application's calls in their thousands.
 */
import { yieldIfNeeded } from '../../api/events/slices.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { Limiter } from '../../api/waiting/limiter.ts'

const checksAtOnce = 100

const limiters = new WeakMap<object, Limiter>()

/** Runs a check when its turn comes. It should make only a few calls at a time, and must not wait for another check. */
export function inBackground<T>(
  { rootOwner, clock }: Pick<RecipeContext, 'rootOwner' | 'clock'>,
  check: () => Promise<T>,
): Promise<T> {
  const limiter = limiters.get(rootOwner) ?? new Limiter(checksAtOnce)
  limiters.set(rootOwner, limiter)
  return limiter.run(async () => {
    await yieldIfNeeded(clock)
    return check()
  })
}

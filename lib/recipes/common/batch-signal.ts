/** Lets a write that several calls share be withdrawn like the write of a single call. */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { abortNow, whenAborted } from '../../system/aborts.ts'

interface Call {
  readonly signal: AbortSignal | undefined
}

/** Whether every caller of the batch may give up. */
export const mayBeAbandoned = (calls: readonly Call[]): boolean => calls.every(hasSignal)

const hasSignal = ({ signal }: Call): boolean => signal !== undefined

/**
 * Calls `write` with a signal that aborts once all callers have given up. If the write was sent already, the promise still
 * rejects only after it has been applied, so that later reads and batches follow it.
 */
export async function writeUntilAbandoned<T>(
  session: RecipeSession,
  calls: readonly Call[],
  write: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const abandoned = new AbortController()
  const signals = new Set(calls.map(({ signal }) => signal))
  let left = signals.size
  const releases = Array.from(signals, (signal) => whenAborted(signal, () => --left === 0 && abortNow(abandoned)))
  try {
    return await write(abandoned.signal)
  } catch (error) {
    if (abandoned.signal.aborted) await session.sync().catch(() => {})
    throw error
  } finally {
    for (const release of releases) release()
  }
}

/** Waiting for the archive: `Client.durably`, and the waits that keep a job's side effects behind the archive. */
import { CoordError, hasCode, messageOf } from '../base/errors.ts'
import { throwIfAborted } from '../system/aborts.ts'
import { sleep, type Timers } from '../system/sleep.ts'
import type { CallOptions } from './options/call-options.ts'
import type { RecipeSession } from './recipe-context.ts'

type ArchiveSession = Pick<RecipeSession, 'durability' | 'level' | 'awaitArchive'>

const throttledRetryMs = 100

/**
 * Calls `write`, and waits until its writes are archived. `session` must be connected. No session survives the
 * replacement of its ensemble, so an answer on the same session proves that the writes were not dropped in between.
 */
export async function writeDurably<T>(
  session: ArchiveSession,
  write: () => T | PromiseLike<T>,
  { signal }: CallOptions,
  isClosed: () => boolean,
): Promise<T> {
  const { durability, level } = session
  // ZooKeeper's servers, which have level 0, acknowledge only what they have stored.
  if (durability === 'stored' || level === 0) return write()
  if (durability === undefined || durability === 'volatile')
    throw new CoordError(
      'COORD_UNIMPLEMENTED',
      'durably needs a member with the archive, storage or share option. In a test, use storage: memoryStorage() or createTestEnsemble({ durable: true })',
    )
  // Fail before the write if the archive is known to be down. The member's reply has the reason.
  if (durability === 'failing' || durability === 'inactive') await session.awaitArchive('unlessFailing', { signal })
  try {
    return await write()
  } finally {
    // Wait after an error too, because callers take an error such as COORD_NODE_EXISTS for proof of an earlier write.
    await session.awaitArchive('always', { signal }).catch((cause: unknown) => {
      throwIfAborted(signal)
      const reason = isClosed()
        ? 'the client was closed before this call completed. close() waits for earlier calls until its timeoutMs'
        : messageOf(cause)
      throw new CoordError(
        'COORD_NOT_ARCHIVED',
        `the writes may not be in the archive, because the wait for it failed: ${reason}`,
        { cause },
      )
    })
  }
}

/**
 * Waits until the archive has every acknowledged write, the session ends, or the ensemble stops archiving. Returns
 * undefined if no wait is needed, and never rejects.
 *
 * - `always` waits through an outage of the archive.
 * - `afterCrash` gives up when a call to the archive fails.
 * - `ifCrashing` is like `afterCrash`, but waits only just after an ensemble was lost, or during a crash loop.
 */
export function waitForArchive(
  clock: Timers,
  session: ArchiveSession,
  need: 'always' | 'afterCrash' | 'ifCrashing',
): Promise<void> | undefined {
  if (!needsArchive(session, need)) return undefined
  const wait = (): Promise<void> =>
    session
      .awaitArchive(need === 'always' ? 'always' : 'unlessFailing')
      .catch((error: unknown) =>
        hasCode(error, 'COORD_THROTTLED') ? sleep(clock, throttledRetryMs).then(wait) : undefined,
      )
  return wait()
}

/** Whether {@link waitForArchive} would wait. */
export function needsArchive({ durability }: ArchiveSession, need: Parameters<typeof waitForArchive>[2]): boolean {
  if (durability === 'failing') return need === 'always'
  return durability === 'crashing' || (durability === 'archived' && need !== 'ifCrashing')
}

/**
 * Requeues a run whose session was ended by its own client. The dispatcher records that as a crash before the worker
 * can report anything, so every loss of quorum would otherwise cost each running job one of its attempts.
 */

import type { RecipeSession } from '../../api/recipe-context.ts'
import { runIn } from '../../core/jobs/records.ts'
import { parseCrashedAttempt } from '../../core/jobs/run-record.ts'

/**
 * Replaces the crash record at `path` with the worker's own `record`, unless the job has started again or the leader
 * had already expired the session. Resolves with whether it did, and never rejects.
 */
export async function requeueLate(
  session: RecipeSession,
  path: string,
  token: bigint,
  record: Uint8Array,
): Promise<boolean> {
  const { predecessorZxid } = session
  if (predecessorZxid === undefined || token > predecessorZxid) return false
  try {
    const { data, stat } = await session.getData(path)
    const [stored, own] = [runIn(data), runIn(record)]
    const isSameRun = stat.czxid <= token && stored.of === own.of && stored.attempt === own.attempt
    if (!isSameRun || stat.mzxid <= predecessorZxid || parseCrashedAttempt(stored.error) !== own.attempt) return false
    await session.multi([{ type: 'setData', path, data: record, version: stat.version }], {
      ifHeld: { path, token: stat.czxid },
    })
    return true
  } catch {
    return false
  }
}

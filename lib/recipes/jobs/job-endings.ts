/** Helpers for the end of a job: what its result records about it, and how its failures are recognized. */

import type { RecipeSession } from '../../api/recipe-context.ts'
import { base64Of } from '../../base/bytes.ts'
import type { ResultRecord } from '../../core/jobs/records/outcome-records.ts'
import { readNode } from '../common/nodes.ts'
import { below } from '../common/paths.ts'
import { isSameJob, type JobRecord, type JobsPaths } from './jobs-tree.ts'

/** The largest value that is kept beside a result. In base64, it fits into the space that is reserved for metadata. */
const keptValueBytesMax = 8192

/** The last run of a job that has succeeded. */
interface LastRun {
  readonly attempt: number
  readonly failures: number
  readonly startedAt: number
}

/**
 * Returns the details to store with a job's result. The value is kept only if the submitter set `keptMs`. Otherwise a
 * busy queue would hold a minute's worth of values in every member's memory.
 */
export function resultDetailsOf(
  name: string,
  job: { readonly record: Partial<JobRecord>; readonly value: Uint8Array | undefined } | undefined,
  { attempt, failures, startedAt }: LastRun,
): Omit<ResultRecord, 'czxid'> {
  const { record: { key, keptMs } = {}, value } = job ?? {}
  const isKept = keptMs !== undefined && value !== undefined && value.length <= keptValueBytesMax
  return {
    startedAt,
    attempt: attempt === 1 ? undefined : attempt,
    failures: failures === 0 ? undefined : failures,
    key: typeof key !== 'string' || key === name ? undefined : key.slice(0, 32),
    value: isKept ? base64Of(value) : undefined,
  }
}

/**
 * Whether a job became a dead letter although its worker received no confirmation. The job may have been cancelled or
 * replaced instead. If the dead letter cannot be read, assumes that it exists, because a permanent failure had better be
 * reported twice than never.
 */
export async function isDeadLetter(
  session: RecipeSession,
  { failed }: JobsPaths,
  name: string,
  czxid: bigint | undefined,
): Promise<boolean> {
  if (czxid === undefined) return false
  try {
    const found = await readNode(session, below(failed, name), {})
    return found !== undefined && isSameJob(czxid, found.data)
  } catch {
    return true
  }
}

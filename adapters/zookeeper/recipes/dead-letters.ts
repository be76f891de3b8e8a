/**
 * Keeps the dead letters of jobs that share an id. As in an ensemble, the earlier one is set aside under `ID~KEY`.
 * ZooKeeper cannot rename a node, so that is a copy, whose time and TTL start again.
 */

import type { RecipeContext, RecipeSession } from '../../../lib/api/recipe-context.ts'
import { isShortPath } from '../../../lib/api/values/size-limits.ts'
import { hasCode } from '../../../lib/base/errors.ts'
import { asideNameOf, deadLetterKeptMs, deadLetterTtlOf } from '../../../lib/core/jobs/records/outcome-records.ts'
import { deadLetterLabelsOf, recordIn } from '../../../lib/core/jobs/records/records.ts'
import { historyNameOf, keyIn } from '../../../lib/core/jobs/records/step-records.ts'
import { type NodeContent, readCopyableAcl, readNode } from '../../../lib/recipes/common/nodes.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import { retryThroughOutages } from '../../../lib/recipes/common/retries.ts'
import type { JobRecord, JobsPaths } from '../../../lib/recipes/jobs/jobs-tree.ts'

/** Returns the name under which the dead letter with this key is set aside, or undefined if it can have none. */
export function asideNameIn({ failed }: JobsPaths, name: string, key: string | undefined): string | undefined {
  if (key === undefined || historyNameOf(name, key) === undefined) return undefined
  const aside = asideNameOf(name, key)
  return isShortPath(below(failed, aside).length) ? aside : undefined
}

interface FailedRun {
  readonly session: RecipeSession
  readonly paths: JobsPaths
  readonly name: string
  readonly record: Partial<JobRecord>
  /** The run's assignment. While it exists, no other run can leave a dead letter with this name. */
  readonly ifHeld: { readonly path: string; readonly token: bigint }
}

/**
 * Sets an earlier dead letter aside, and resolves with the name for the run's own. If the earlier one cannot be copied,
 * for example because this worker may not read it, the new one is set aside instead. Never rejects.
 *
 * The copy has its own transaction, because two large values would exceed ZooKeeper's limit for a request.
 */
export async function makeRoomForDeadLetter(context: RecipeContext, run: FailedRun): Promise<string> {
  const { session, paths, name, record } = run
  // A replacement or a firing makes the earlier value obsolete, and nothing would limit a schedule's dead letters.
  const isReplacement = record.replaces === true || record.scheduledAt !== undefined
  let isKept = !isReplacement
  const { outcome, error } = await retryThroughOutages(context, session, async () => {
    const earlier = await readNode(session, below(paths.failed, name), {})
    if (earlier === undefined) return
    isKept ||= deadLetterLabelsOf(earlier.data).orderKey !== ''
    if (isKept) await setAside(run, earlier)
  })
  const isInTheWay = isKept && outcome === 'refused' && !hasCode(error, 'COORD_NO_NODE')
  return (isInTheWay ? asideNameIn(paths, name, record.key) : undefined) ?? name
}

async function setAside({ session, paths, name, ifHeld }: FailedRun, { data, stat }: NodeContent): Promise<void> {
  const aside = asideNameIn(paths, name, keyIn(data))
  if (aside === undefined) return
  const path = below(paths.failed, name)
  // ZooKeeper hides password hashes from all but administrators. The copy then gets the ACL of a new dead letter.
  const acl = await readCopyableAcl(session, path)
  const rename = (ttlMs: number | undefined): Promise<unknown> => {
    const mode = ttlMs === undefined ? 'persistent' : 'persistent-ttl'
    const copy = { type: 'create', path: below(paths.failed, aside), data, acl, mode, ttlMs } as const
    return session.multi([{ type: 'delete', path, version: stat.version }, copy], { ifHeld })
  }
  try {
    await rename(deadLetterTtlOf(recordIn(data, data?.length), deadLetterKeptMs))
  } catch (error) {
    // ZooKeeper has no TTL nodes by default.
    if (!hasCode(error, 'COORD_UNIMPLEMENTED')) throw error
    await rename(undefined)
  }
}

/**
 * Pauses job queues during a restore. Otherwise workers would run half-restored jobs, in the wrong order. The pause
 * is a persistent node, so it outlasts an interrupted restore, and the next run ends it.
 */
import { ignoring } from '../../../lib/base/errors.ts'
import type { Client } from '../../../lib/coord/client.ts'
import type { AclEntry } from '../../../lib/index.ts'
import { toJson } from '../../../lib/recipes/common/json.ts'
import { jobsPathsOf } from '../../../lib/recipes/jobs/jobs-tree.ts'
import { isSameData } from '../copy-tree.ts'

const ownPause = toJson({ reason: 'a restore is incomplete: repeat the import if it has stopped', name: 'import' })

/** Pauses a queue unless it is paused. A pause with `data` from the backup stays after the restore. */
export async function pauseJobs(
  to: Client<Uint8Array>,
  root: string,
  acl: readonly AclEntry[] | undefined,
  data: Uint8Array = ownPause,
): Promise<void> {
  await to.create(jobsPathsOf(root).paused, data, { acl }).catch(ignoring('COORD_NODE_EXISTS'))
}

/** Resumes a queue if a restore has paused it. */
export async function resumeJobs(to: Client<Uint8Array>, root: string): Promise<void> {
  const path = jobsPathsOf(root).paused
  const found = await to.getData(path).catch(ignoring('COORD_NO_NODE'))
  if (found === undefined || !isSameData(found.data, ownPause)) return
  await to
    .multi([{ type: 'delete', path }], { ifHeld: { path, token: found.stat.czxid } })
    .catch(ignoring('COORD_LOCK_LOST'))
}

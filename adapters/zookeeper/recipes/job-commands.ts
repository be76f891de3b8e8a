/** Cancels and retries jobs, and pauses queues, with ordinary transactions, because ZooKeeper has no job commands. */

import { isMissingNode } from '../../../lib/api/results.ts'
import type { MultiOperation } from '../../../lib/api/znodes.ts'
import { hasCode } from '../../../lib/base/errors.ts'
import { originalNameOf } from '../../../lib/core/jobs/records/outcome-records.ts'
import { cancellationOf, retriedJob } from '../../../lib/core/jobs/records/records.ts'
import { cancelledKeptMs } from '../../../lib/core/jobs/records/run-record.ts'
import { keyIn } from '../../../lib/core/jobs/records/step-records.ts'
import { isConflict } from '../../../lib/recipes/common/failures.ts'
import { findNow, type NodeContent, readNode } from '../../../lib/recipes/common/nodes.ts'
import { ensureParent } from '../../../lib/recipes/common/parents.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import type { JobCommandResult } from '../../../lib/recipes/jobs/job-commands.ts'
import type { JobTarget, QueueCall } from '../../../lib/recipes/jobs/jobs-backend.ts'
import { isSameJob } from '../../../lib/recipes/jobs/jobs-tree.ts'
import { asideNameIn } from './dead-letters.ts'

/** Reads the job's dead letter, even if a later job with its id has set it aside. */
async function findDeadLetter({
  session,
  paths,
  name,
  czxid,
  key,
  signal,
}: JobTarget): Promise<(NodeContent & { readonly name: string }) | undefined> {
  const aside = czxid === undefined ? undefined : asideNameIn(paths, name, key)
  for (const own of aside === undefined ? [name] : [name, aside]) {
    const node = await readNode(session, below(paths.failed, own), { signal })
    if (node !== undefined && (czxid === undefined || isSameJob(czxid, node.data) || keyIn(node.data) === key))
      return { ...node, name: own }
  }
  return undefined
}

export async function retryInTransaction(target: JobTarget): Promise<JobCommandResult> {
  const { context, session, paths, signal } = target
  const found = await findNow(session, () => findDeadLetter(target), signal)
  if (found === undefined) return { outcome: 'absent', czxid: 0n }
  const path = below(paths.failed, found.name)
  const name = originalNameOf(found.name, keyIn(found.data))
  await ensureParent(context, session, paths.tasks, signal)
  try {
    const [, { stat }] = await session.multi(
      [
        { type: 'delete', path },
        { type: 'create', path: below(paths.tasks, name), data: retriedJob(found.data) },
      ],
      { ifHeld: { path, token: found.stat.czxid }, signal },
    )
    // Before ZooKeeper 3.8.2, the stat has zeros if the job has already ended. Its earlier czxid identifies it too.
    return { outcome: 'applied', czxid: stat.czxid || (target.czxid ?? 0n) }
  } catch (error) {
    if (hasCode(error, 'COORD_NODE_EXISTS')) return { outcome: 'exists', czxid: 0n }
    // Another process has retried, cancelled or set aside the dead letter since it was read, or the server has
    // deleted `items`, which is a container.
    if (hasCode(error, 'COORD_LOCK_LOST') || hasCode(error, 'COORD_NO_NODE')) return retryInTransaction(target)
    throw error
  }
}

export async function cancelInTransaction(target: JobTarget): Promise<boolean> {
  const { session, paths, name, czxid, key, signal } = target
  await session.sync(paths.root, { signal })
  if (await cancelUnderName(target)) return true
  const aside = czxid === undefined ? undefined : asideNameIn(paths, name, key)
  return aside !== undefined && cancelUnderName({ ...target, name: aside })
}

async function cancelUnderName(target: JobTarget): Promise<boolean> {
  for (;;) {
    const outcome = await tryToCancel(target)
    if (outcome !== 'changed') return outcome === 'applied'
    await ensureParent(target.context, target.session, target.paths.ended, target.signal)
  }
}

/**
 * Makes one attempt to cancel a job. Resolves with `changed` if the job has started, ended or been retried since it was
 * read.
 */
async function tryToCancel({
  session,
  paths,
  name,
  czxid,
  signal,
}: JobTarget): Promise<'applied' | 'absent' | 'changed'> {
  const [path, ended, failed] = [below(paths.tasks, name), below(paths.ended, name), below(paths.failed, name)]
  // Read all of the job's nodes atomically. Separate reads could miss a job that changes state in between, because each
  // state change to or from done or failed moves the job to a different path.
  const reads = await session.multiRead(
    [
      { type: 'getData', path },
      { type: 'getChildren', path },
      { type: 'exists', path: ended },
      { type: 'getData', path: failed },
    ],
    { signal },
  )
  for (const read of reads) if (read.type === 'error' && !isMissingNode(read)) throw read.error
  const [item, listing, result, deadLetter] = reads
  const job =
    item.type === 'getData' && (czxid === undefined || isSameJob(czxid, item.data, item.stat.czxid)) ? item : undefined
  const children = job !== undefined && listing.type === 'getChildren' ? listing.children : []
  const operations: MultiOperation<Uint8Array>[] = children.map((child) => ({
    type: 'delete',
    path: below(path, child),
  }))
  if (deadLetter.type === 'getData' && (czxid === undefined || isSameJob(czxid, deadLetter.data)))
    operations.push({ type: 'delete', path: failed, version: deadLetter.stat.version })
  if (job !== undefined) {
    // Delete the result of a previous job with this id, which would be mistaken for the result of this job.
    if (result.type === 'exists' && result.stat !== undefined) operations.push({ type: 'delete', path: ended })
    const data = cancellationOf(job.stat.czxid, job.data)
    operations.push(
      { type: 'delete', path },
      { type: 'create', path: ended, data, mode: 'persistent-ttl', ttlMs: cancelledKeptMs },
    )
  }
  if (operations.length === 0) return 'absent'
  try {
    await session.multi(operations, { ...(job && { ifHeld: { path, token: job.stat.czxid } }), signal })
    return 'applied'
  } catch (error) {
    if (!isConflict(error)) throw error
    // Give up if a node other than the job's own node has unexpected children. A transaction cannot delete recursively,
    // so a retry would fail in the same way.
    if (hasCode(error, 'COORD_NOT_EMPTY') && operations[error.index ?? 0]?.path !== path) throw error
    return 'changed'
  }
}

export async function pauseInTransaction(
  { context, session, paths, signal }: QueueCall,
  data: Uint8Array,
): Promise<void> {
  const { inbox, paused } = paths
  for (;;) {
    try {
      // Bump the version of the `inbox` node. Each assignment of the master is conditional on that version, so none
      // can commit after the pause.
      const touch = { type: 'setData', path: inbox, data: undefined } as const
      await session.multi([{ type: 'create', path: paused, data }, touch], { signal })
      return
    } catch (error) {
      if (hasCode(error, 'COORD_NODE_EXISTS')) return
      if (!hasCode(error, 'COORD_NO_NODE')) throw error
    }
    await ensureParent(context, session, inbox, signal)
  }
}

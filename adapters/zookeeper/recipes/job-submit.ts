/** Submits a job with ordinary writes, because ZooKeeper has no batched submissions. */

import type { RecipeContext, RecipeSession } from '../../../lib/api/recipe-context.ts'
import { Limiter } from '../../../lib/api/waiting/limiter.ts'
import { hasCode, ignoring } from '../../../lib/base/errors.ts'
import { jobsMax } from '../../../lib/core/jobs/records/limit-records.ts'
import { isLateHandover, splitHandover } from '../../../lib/core/jobs/records/step-records.ts'
import { findNow, readNode } from '../../../lib/recipes/common/nodes.ts'
import { childCount, createIn, ensureParent } from '../../../lib/recipes/common/parents.ts'
import { below, nameOf, parentOf } from '../../../lib/recipes/common/paths.ts'
import { runQueued } from '../../../lib/recipes/common/quorum.ts'
import { retryAcrossSessions } from '../../../lib/recipes/common/retries.ts'
import { fullError } from '../../../lib/recipes/jobs/job-commands.ts'
import type { Submitted } from '../../../lib/recipes/jobs/job-writes.ts'
import type { Submission } from '../../../lib/recipes/jobs/jobs-backend.ts'
import type { JobsPaths } from '../../../lib/recipes/jobs/jobs-tree.ts'

/** How long a queue's job count is cached, in milliseconds. */
const countedMs = 1000
/** The maximum number of concurrent submissions per client. */
const submitsAtOnce = 200

/**
 * A client's submission state. It is shared between queue handles, because an application may call `coord.jobs()` for
 * every request.
 */
interface Submitting {
  readonly limiter: Limiter
  /** When each queue's job count was last read, by path. */
  readonly countedAt: Map<string, number>
}

const submittingOf = new WeakMap<object, Submitting>()

export function submitUnbatched(
  context: RecipeContext<unknown>,
  paths: JobsPaths,
  job: Submission,
  signal: AbortSignal | undefined,
): Promise<Submitted> {
  const submitting = submittingOf.get(context.owner) ?? { limiter: new Limiter(submitsAtOnce), countedAt: new Map() }
  submittingOf.set(context.owner, submitting)
  const attempt = (session: RecipeSession): Promise<Submitted> => submitIn(context, session, paths, job, signal)
  return runQueued(
    context,
    submitting.limiter,
    () =>
      retryAcrossSessions(context, signal, async (session) => {
        await requireRoom(context, session, paths, submitting)
        return attempt(session)
      }),
    signal,
  )
}

async function requireRoom(
  context: RecipeContext,
  session: RecipeSession,
  { tasks, root }: JobsPaths,
  { countedAt }: Submitting,
): Promise<void> {
  const now = context.clock.now()
  if (now - (countedAt.get(tasks) ?? Number.NEGATIVE_INFINITY) < countedMs) return
  countedAt.set(tasks, now)
  if ((await childCount(session, tasks)) < jobsMax) return
  countedAt.delete(tasks)
  throw fullError(nameOf(root))
}

async function submitIn(
  context: RecipeContext,
  session: RecipeSession,
  { tasks, taken: takenPath }: JobsPaths,
  { name, data: sent, replaces, keptMs }: Submission,
  signal: AbortSignal | undefined,
): Promise<Submitted> {
  const path = below(tasks, name)
  const taken = below(takenPath, name)
  const { job: data, handover } = splitHandover(sent)
  while (handover?.isOwn === true) {
    await session.sync(path, { signal })
    const found = await readNode(session, path, { signal })
    if (found === undefined || isLateHandover(handover, found, data)) return { czxid: 0n, outcome: 'lost' }
    const { czxid, version } = found.stat
    const written = await session
      .multi([{ type: 'setData', path, data, version }], { ifHeld: { path, token: czxid }, signal })
      .catch(ignoring('COORD_BAD_VERSION', 'COORD_LOCK_LOST'))
    if (written !== undefined) return { czxid, outcome: 'replaced' }
  }
  for (;;) {
    try {
      if (keptMs === 0) {
        const { stat } = await createIn(context, session, tasks, name, data, { signal })
        return { czxid: stat.czxid, outcome: 'new' }
      }
      const marking = { type: 'create', path: taken, mode: 'persistent-ttl', ttlMs: keptMs } as const
      const [, { stat }] = await session.multi([marking, { type: 'create', path, data }], { signal })
      return { czxid: stat.czxid, outcome: 'new' }
    } catch (error) {
      if (hasCode(error, 'COORD_NO_NODE')) {
        for (const node of [taken, path]) await ensureParent(context, session, parentOf(node), signal)
        continue
      }
      if (!hasCode(error, 'COORD_NODE_EXISTS')) throw error
    }
    if (replaces) {
      try {
        return { czxid: (await session.setData(path, data, { signal })).czxid, outcome: 'replaced' }
      } catch (error) {
        // If the existing job has just ended, retry the creation.
        if (!hasCode(error, 'COORD_NO_NODE')) throw error
      }
      continue
    }
    const other = await findNow(session, () => session.exists(path, { signal }), signal)
    // If the existing job has just ended and its name is not reserved, the loop retries the creation.
    if (other !== undefined || keptMs > 0) return { czxid: other?.czxid ?? 0n, outcome: 'known' }
  }
}

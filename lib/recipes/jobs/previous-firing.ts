/** Decides when a firing of a repeating job may replace the job of the previous firing, which discards its steps. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { keyIn } from '../../core/jobs/records/step-records.ts'
import { readNode } from '../common/nodes.ts'
import { below } from '../common/paths.ts'
import { watchUntil } from '../common/watch-until.ts'
import { indefiniteMs, type JobsPaths, type RunRecord, runRecordOf } from './jobs-tree.ts'
import { historyPathOf } from './steps/step-journal.ts'

/** A workflow survives a brief failure. One that keeps failing may have recorded a stale result, and starts afresh. */
const stuckAfter = { failures: 5, backoffMs: 60_000 } as const

/** Resolves when the job is gone or makes no progress, or immediately if the session may not read the job. */
export function untilReplaceable(
  context: RecipeContext,
  paths: JobsPaths,
  name: string,
  signal: AbortSignal,
): Promise<unknown> {
  const read = async (session: RecipeSession, watch: () => void): Promise<true | undefined> =>
    (await isProgressing(session, paths, name, watch).catch(ignoring('COORD_NO_AUTH'))) ? undefined : true
  return watchUntil(context, read, signal)
}

async function isProgressing(
  session: RecipeSession,
  paths: JobsPaths,
  name: string,
  watch: () => void,
): Promise<boolean> {
  const path = below(paths.tasks, name)
  const stored = await readNode(session, below(path, 'run'), { watch })
  const item = stored && (await readNode(session, path, { watch }))
  if (stored === undefined || item === undefined) return false
  const run = runRecordOf(stored.data, stored.stat)
  const assignment = run.worker && below(below(paths.inbox, run.worker), name)
  if (assignment && (await session.exists(assignment, { watch })) !== undefined) return true
  const history = historyPathOf(paths, name, keyIn(item.data))
  return history !== undefined && continuesByItself(run) && (await session.exists(history)) !== undefined
}

function continuesByItself({ failures, pauseMs = 0, suspended }: RunRecord): boolean {
  if (failures >= stuckAfter.failures) return false
  if (suspended === undefined) return failures === 0 || pauseMs < stuckAfter.backoffMs
  return pauseMs < indefiniteMs || suspended.children > 0
}

/** Describes a schedule for operators. If it is a repeating job, the state of each firing is that of its job. */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import type { ListedLayout } from '../common/layout.ts'
import { readNode } from '../common/nodes.ts'
import { below, nameOf, parentOf } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { pauseTrouble, shortageOf, type Trouble } from '../common/troubles.ts'
import {
  type FiringOverview,
  failureStreakOf,
  overdueMs,
  type ScheduleOverview,
  scheduleOverview,
  scheduleTroubles,
} from '../schedules/overview.ts'
import { firingsOf, type StoredRecord, scheduleIn } from '../schedules/schedule-record.ts'
import { timesNamed } from '../schedules/schedule-times.ts'
import { readFiredJob } from './fired-job.ts'
import { idOfJob, type JobsPaths, jobsPathsOf } from './jobs-tree.ts'
import { jobsAt, shownName } from './overview.ts'

/** Returns the root of the job queue to which a schedule belongs, if any. */
function queueOf(path: string): string | undefined {
  const root = parentOf(parentOf(path))
  return nameOf(parentOf(path)) === 'schedules' && nameOf(parentOf(root)) === 'jobs' ? root : undefined
}

async function firingsIn(session: RecipeSession, paths: JobsPaths, name: string): Promise<readonly FiringOverview[]> {
  const path = `${paths.root}/schedules/${name}`
  const record: StoredRecord | undefined = scheduleIn((await readNode(session, below(path, 'record'), {}))?.data)
  const last = record?.firings.at(-1)
  const latest = last && (await readFiredJob(session, paths, name, Date.parse(last.startedAt)))
  return firingsOf(record).map((firing, index, { length }) => {
    const { state = 'ended', error } = (index === length - 1 ? latest : record?.firings[index]?.job) ?? {}
    return { ...firing, state, error }
  })
}

export const withRepeatingJobs = (layout: ListedLayout<ScheduleOverview>): ListedLayout<ScheduleOverview> => ({
  ...layout,
  listing: { ...layout.listing, summarize, troubles: findTroubles },
})

async function summarize(context: RecipeContext, path: string): Promise<ScheduleOverview> {
  const overview = await scheduleOverview(context, path)
  const root = queueOf(path)
  if (root === undefined) return overview
  const name = nameOf(path)
  const firings = await retryAcrossSessions(context, (session) => firingsIn(session, jobsPathsOf(root), name))
  return { ...overview, firings, job: { queue: shownName(context, root), id: idOfJob(name) } }
}

async function findTroubles(
  overview: ScheduleOverview,
  context: RecipeContext,
  path: string,
): Promise<readonly Trouble[]> {
  const [root, { firings }] = [queueOf(path), overview]
  if (root === undefined) return scheduleTroubles(overview)
  const troubles = [...scheduleTroubles(overview), ...(await overdueRun(overview, context))]
  const { state } = firings.at(-1) ?? {}
  if (state !== 'waiting' && state !== 'retrying') return troubles
  const { paused, workers, draining } = await jobsAt(context, root)
  if (paused !== undefined) {
    const pause = pauseTrouble(paused)
    return [...troubles, { ...pause, text: `its job is waiting, because the queue is ${pause.text}` }]
  }
  const shortage = shortageOf('workers', workers, draining)
  if (shortage !== undefined)
    return [...troubles, { kind: 'unattended', severity: 'error', text: `its job is waiting, but ${shortage}` }]
  if (firings.at(-2)?.state !== 'replaced') return troubles
  const text = 'its job is waiting, and the previous one was still waiting when it was replaced'
  return [...troubles, { kind: 'blocked', severity: 'warning', text }]
}

/** A firing waits for the previous job, so a job that hangs stops its schedule. */
async function overdueRun(
  { path, leader, paused, firings }: ScheduleOverview,
  context: RecipeContext,
): Promise<readonly Trouble[]> {
  const { state = 'ended' } = firings.at(-1) ?? {}
  if (leader === undefined || paused !== undefined || !['running', 'waiting', 'retrying'].includes(state)) return []
  const node = await retryAcrossSessions(context, (session) => readNode(session, below(path, 'record'), {}))
  const { times, zone, settled = 0 } = scheduleIn(node?.data) ?? {}
  const since = times === undefined ? undefined : timesNamed(times, zone)?.next(settled)
  if (since === undefined || context.clock.wallNow() - since <= overdueMs) return []
  const text = 'the next run is overdue, because the previous job has not ended'
  return [{ kind: 'blocked', severity: 'warning', text, since }]
}

/** Reports a repeating job to its queue if its last job has failed, unless the queue has its dead letter. */
export async function failureOfRepeatingJob(
  session: RecipeSession,
  paths: JobsPaths,
  name: string,
): Promise<Trouble | undefined> {
  const firings = await firingsIn(session, paths, name)
  const streak = firings.at(-1)?.state === 'failed' ? undefined : failureStreakOf(firings)
  const job = idOfJob(name)
  return streak && { ...streak, text: `the repeating job ${job} is failing: ${streak.text}`, job }
}

/** The troubles of a job queue. It reads a bounded number of jobs, groups and schedules, however large the queue is. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { readAhead } from '../../base/read-ahead.ts'
import { parseLimitName } from '../../core/jobs/records/limit-records.ts'
import { labelsOf } from '../../core/jobs/records/records.ts'
import { listChildren, readChildren } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import {
  counted,
  longWait,
  naming,
  pauseTrouble,
  type Trouble,
  waitingText,
  workerShortage,
} from '../common/troubles.ts'
import { deadLetterTrouble, holdupsOf, stoppagesOf } from './group-troubles.ts'
import { type JobGroupStatus, listGroups } from './job-group.ts'
import { readBlockers, readEarliest } from './job-index.ts'
import { idOfJob, type JobsPaths, jobsPathsOf } from './jobs-tree.ts'
import type { JobsOverview } from './overview.ts'
import { failureOfRepeatingJob } from './repeating-jobs.ts'

/** The numbers of waiting jobs, of groups in the order of their names, and of repeating jobs that are examined. */
const examined = { jobs: 20, groups: 50, schedules: 50 } as const
/** The number of groups that one trouble names. */
const named = 3

/** The age at which a running job may be stuck. It matches the threshold of the alert `CoordWorkWaits`. */
const longRun = { ms: 3_600_000, text: 'more than an hour' } as const

/** Returns the trouble that keeps every job of the queue from starting, if any. */
export function stoppageOf({ waiting, workers, draining, paused }: JobsOverview): Trouble | undefined {
  if (paused === undefined) return workerShortage('job', waiting, workers, draining)[0]
  const pause = pauseTrouble(paused)
  return {
    ...pause,
    text: waiting > 0 ? `${pause.text}, and ${waitingText(waiting, 'job')}` : pause.text,
    count: waiting,
  }
}

export function jobsTroubles(queue: JobsOverview, context: RecipeContext, path: string): Promise<readonly Trouble[]> {
  const { waiting, running, failed, pausedGroups = 0 } = queue
  const paths = jobsPathsOf(path)
  const now = context.clock.wallNow()
  return retryAcrossSessions(context, async (session) => {
    const troubles: Trouble[] = []
    // A client may count jobs that it may not read.
    const add = async (finding: Promise<readonly Trouble[]>): Promise<void> => {
      for (const trouble of (await finding.catch(ignoring('COORD_NO_AUTH'))) ?? []) troubles.push(trouble)
    }
    if (failed > 0)
      troubles.push(await deadLetterTrouble(session, paths, failed, listChildren(session, paths.failed, { limit: 1 })))
    const stoppage = stoppageOf(queue)
    if (stoppage !== undefined) troubles.push(stoppage)
    else await add(oldJob(session, paths, queue, now))
    if (waiting + running + failed > 0) await add(failingSchedules(session, paths))
    if (waiting + pausedGroups > 0) await add(heldUpJobs(session, paths, queue, now))
    return troubles
  })
}

async function oldJob(
  session: RecipeSession,
  paths: JobsPaths,
  { waiting, running, oldestAt: since }: JobsOverview,
  now: number,
): Promise<readonly Trouble[]> {
  if (since === undefined || now - since <= longWait.ms) return []
  // A job that is delayed or asleep does not wait for the oldest one.
  const firstAt = (await readEarliest(session, paths, 'waiting', 1))?.[0]?.readyAt ?? since
  const age = waiting > 0 && firstAt <= now ? longWait : longRun
  if (now - since <= age.ms) return []
  const [oldest] = (await readEarliest(session, paths, 'oldest', 1)) ?? []
  const job = oldest && idOfJob(oldest.name)
  const text = `the oldest job${job === undefined ? '' : `, ${job},`} has been due for ${age.text}`
  return [{ kind: 'blocked', severity: 'warning', text, count: waiting + running, since, job }]
}

/** Each firing replaces a repeating job that fails, so it may never become a dead letter. */
async function failingSchedules(session: RecipeSession, paths: JobsPaths): Promise<readonly Trouble[]> {
  const names = await listChildren(session, below(paths.root, 'schedules'), { limit: examined.schedules })
  const troubles: Trouble[] = []
  for await (const found of readAhead(names, 10, (name) => failureOfRepeatingJob(session, paths, name)))
    if (found !== undefined) troubles.push(found)
  return troubles
}

/** Examines the jobs that have waited longest, their groups, the groups that are stopped, and the first other groups. */
async function heldUpJobs(
  session: RecipeSession,
  paths: JobsPaths,
  { pausedGroups = 0 }: JobsOverview,
  now: number,
): Promise<readonly Trouble[]> {
  const [earliest = [], first] = await Promise.all([
    readEarliest(session, paths, 'waiting', examined.jobs),
    listGroups(session, paths, { limit: examined.groups }),
  ])
  const names = earliest.map(({ name }) => name)
  const jobs = first.length === 0 ? [] : await readChildren(session, paths.tasks, names)
  const groupOf = new Map(jobs.map(({ name, data }) => [name, labelsOf(data).group]))
  const withoutGroup = names.filter((name) => !groupOf.get(name))
  const troubles = [...(await holdupsOf(session, paths, withoutGroup, now)).troubles]
  if ((await readBlockers(session, paths, names)).some((by) => by?.type === 'rate' && by.group === undefined))
    troubles.push({ kind: 'blocked', severity: 'warning', text: 'the queue has reached its rate' })
  const groups = new Map(first.map((group) => [group.name, group]))
  const isCutOff = first.length === examined.groups
  for (const name of isCutOff ? [...groupOf.values(), ...(await stoppedGroups(session, paths))] : [])
    if (name !== '' && !groups.has(name))
      for (const group of await listGroups(session, paths, {}, name)) groups.set(name, group)
  const stoppages: Stoppages[] = []
  const examine = async (group: JobGroupStatus): Promise<Stoppages> => {
    return [group.name, await stoppagesOf(session, paths, group, now)]
  }
  for await (const found of readAhead(groups.values(), 20, examine)) stoppages.push(found)
  for (const kind of ['blocked', 'failing', 'paused'] as const) {
    const affected = stoppages.flatMap(([group, all]) => {
      const trouble = all.find((one) => one.kind === kind)
      return trouble === undefined ? [] : [{ ...trouble, group }]
    })
    const total = kind === 'paused' ? Math.max(pausedGroups, affected.length) : affected.length
    if (affected.length > 0) troubles.push(summaryOf(affected, total, isCutOff && kind !== 'paused'))
  }
  return troubles
}

type Stoppages = readonly [group: string, troubles: readonly Trouble[]]

/** Returns the first groups that are paused, or are held by `retryAfter`. */
async function stoppedGroups(session: RecipeSession, { limits }: JobsPaths): Promise<readonly string[]> {
  const lists = await Promise.all(
    ['hold', 'pause'].map((after) => listChildren(session, limits, { after, limit: named })),
  )
  return lists.flat().flatMap((name) => parseLimitName(name)?.group ?? [])
}

/** Combines the troubles of one kind, of which `affected` has at least one. */
function summaryOf(affected: readonly Trouble[], total: number, isLowerBound: boolean): Trouble {
  const sorted = affected.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))
  const worst = sorted[0] as Trouble
  const { kind, severity } = worst
  const headline = `${isLowerBound ? 'at least ' : ''}${counted(total, 'group is', 'groups are')} ${kind}`
  const culprits = sorted.slice(0, named).map(({ group, text }) => `${group} (${text})`)
  return { ...(total === 1 && worst), kind, severity, text: naming(headline, culprits, total) }
}

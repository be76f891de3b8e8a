/**
 * Finds what holds up the jobs of a group. It examines only the group's first jobs, so its cost does not depend on the
 * backlog. That suffices, because the jobs that are held up accumulate, and each of them names its blocker.
 */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { readAhead } from '../../base/read-ahead.ts'
import { deadLetterLabelsOf, recordIn } from '../../core/jobs/records/records.ts'
import { readChildren, readPaths, statsIn } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { counted, naming, pauseTrouble, type Trouble, withError } from '../common/troubles.ts'
import type { JobGroupStatus } from './job-group.ts'
import { readBlockers, readIndex } from './job-index.ts'
import { idOfJob, type JobsPaths, nodeOfJob, parseDeadLetter, runRecordOf, type StoredRun } from './jobs-tree.ts'

/** A group of a job queue, as operators see it. */
export interface GroupView extends JobGroupStatus {
  /** What keeps its jobs from running or succeeding. */
  readonly troubles: readonly Trouble[]
}

/** The number of jobs that are examined in a group, and in one that has a dead letter or has called `retryAfter`. */
const examined = { usually: 10, ifSuspect: 100 } as const

/** Fewer failures with a shorter backoff are routine, unless they hold up other jobs. */
const notable = { failures: 3, backoffMs: 10_000 } as const

/** Reads the records of the jobs' last attempts, without the jobs' values. */
async function lastRunsOf(
  session: RecipeSession,
  { tasks }: JobsPaths,
  names: readonly string[],
): Promise<readonly (readonly [name: string, run: StoredRun, hasHeldGroup: boolean])[]> {
  const started = [...(await statsIn(session, tasks, names))].filter(([, stat]) => stat.numChildren > 0)
  const paths = started.map(([name]) => below(below(tasks, name), 'run'))
  const nodes = await readPaths(session, paths, 'getData')
  return started.flatMap(([name, { version }], index) => {
    const node = nodes[index]
    if (node?.type !== 'getData') return []
    const run = runRecordOf(node.data, node.stat)
    return run.of === version ? [[name, run, 'holdMs' in recordIn(node.data)] as const] : []
  })
}

interface Holdups {
  /** At most one dead letter, one backoff and the group's rate. */
  readonly troubles: readonly Trouble[]
  /** The job that has last called `retryAfter`. */
  readonly deferred: string | undefined
}

/** Finds what holds up these jobs, which belong to the same group or to none. */
export async function holdupsOf(
  session: RecipeSession,
  paths: JobsPaths,
  names: readonly string[],
  now: number,
): Promise<Holdups> {
  const blockers = await readBlockers(session, paths, names)
  const heads = new Set(blockers.flatMap((blocker) => (blocker?.type === 'job' ? [nodeOfJob(blocker.id)] : [])))
  const troubles: Trouble[] = []
  const letters = await readChildren(session, paths.failed, [...heads])
  const letter = letters.find(({ data }) => deadLetterLabelsOf(data).orderKey !== '')
  if (letter !== undefined) {
    const job = idOfJob(letter.name)
    const text = withError(`later jobs wait for the failed job ${job}`, parseDeadLetter(letter.data).error)
    troubles.push({ kind: 'blocked', severity: 'error', text, since: letter.stat.ctime, job })
  }
  const runs = await lastRunsOf(session, paths, [...new Set([...heads, ...names])])
  for (const [name, { suspended, changedAt, pauseMs = 0, failures, error }] of runs) {
    const [job, isHead] = [idOfJob(name), heads.has(name)]
    const until = changedAt + pauseMs > now ? changedAt + pauseMs : undefined
    const isNotable = isHead
      ? failures > 0 || until !== undefined
      : failures >= notable.failures || (failures > 0 && pauseMs >= notable.backoffMs)
    if (suspended !== undefined || !isNotable) continue
    // The trouble lasts through the next attempt, so that it does not come and go.
    const retry = `is ${until === undefined ? 'being retried' : 'in backoff'} after ${counted(failures, 'failure')}`
    const state = withError(failures > 0 ? retry : 'is postponed', error)
    const text = isHead ? `later jobs wait for job ${job}, which ${state}` : `job ${job} ${state}`
    troubles.push({ kind: isHead ? 'blocked' : 'failing', severity: 'warning', text, until, job })
    break
  }
  if (blockers.some((blocker) => blocker?.type === 'rate' && blocker.group !== undefined))
    troubles.push({ kind: 'blocked', severity: 'warning', text: 'it has reached its rate' })
  const [last] = runs.filter(([, , hasHeldGroup]) => hasHeldGroup).sort(([, a], [, b]) => b.changedAt - a.changedAt)
  return { troubles, deferred: last && idOfJob(last[0]) }
}

/** Reports `count` dead letters, and names the first of `names`. */
export async function deadLetterTrouble(
  session: RecipeSession,
  { failed }: JobsPaths,
  count: number,
  names: Promise<readonly string[]>,
): Promise<Trouble> {
  const reading = names.then((found) => readChildren(session, failed, found))
  const [letter] = (await reading.catch(ignoring('COORD_NO_AUTH'))) ?? []
  const culprits = letter === undefined ? [] : [withError(idOfJob(letter.name), parseDeadLetter(letter.data).error)]
  const text = naming(`${counted(count, 'job')} failed`, culprits, count)
  return {
    kind: 'failing',
    severity: 'error',
    text,
    count,
    job: count === 1 ? letter && idOfJob(letter.name) : undefined,
  }
}

/** Returns the troubles of a group, apart from the number of its dead letters. */
export async function stoppagesOf(
  session: RecipeSession,
  paths: JobsPaths,
  { name, waiting, failed, paused, heldUntil }: JobGroupStatus,
  now: number,
): Promise<readonly Trouble[]> {
  const limit = failed > 0 || heldUntil !== undefined ? examined.ifSuspect : examined.usually
  const names = waiting === 0 ? [] : await readIndex(session, paths, 'items', name, { limit })
  const { troubles, deferred: job } = await holdupsOf(session, paths, names, now)
  const text = `${job === undefined ? 'a job' : `job ${job}`} has called retryAfter`
  const hold: Trouble = { kind: 'blocked', severity: 'warning', text, until: heldUntil, job }
  return [...(paused ? [pauseTrouble(paused)] : []), ...troubles, ...(heldUntil === undefined ? [] : [hold])]
}

/** Adds their troubles to the groups. */
export function describeGroups(
  session: RecipeSession,
  paths: JobsPaths,
  groups: Iterable<JobGroupStatus> | AsyncIterable<JobGroupStatus>,
  now: number,
): AsyncGenerator<GroupView, void, undefined> {
  return readAhead(groups, 20, async (group) => {
    const troubles = [...(await stoppagesOf(session, paths, group, now))]
    const { name, failed } = group
    if (failed > 0) {
      // A dead letter that blocks the group has been named already.
      const isNamed = troubles.some(({ severity }) => severity === 'error')
      const first = isNamed ? Promise.resolve([]) : readIndex(session, paths, 'failed', name, { limit: 1 })
      troubles.push(await deadLetterTrouble(session, paths, failed, first))
    }
    return { ...group, troubles }
  })
}

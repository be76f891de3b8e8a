/** Reads a queue's jobs page by page, for `jobs.list()`, `jobs.failed()` and the operator's lists. */
import { isShortPath } from '../../api/values/size-limits.ts'
import { bytesOfBase64 } from '../../base/bytes.ts'
import { indefiniteMs } from '../../core/jobs/run-record.ts'
import { fromJson, type NodeContent, type RecipeSession } from '../common/context.ts'
import { type Child, listChildren, readChildren, readPaths } from '../common/parents.ts'
import { below, isUniqueName } from '../common/paths.ts'
import { attemptErrors, failedStatus, type JobStatus } from './job.ts'
import {
  dueTimeOf,
  idOfJob,
  isGeneratedId,
  type JobsPaths,
  recordLineOf,
  runRecordOf,
  type StoredRun,
  splitRecord,
} from './jobs-tree.ts'

/** A job, as returned by {@link Jobs.list}. Times are in Unix milliseconds. */
export interface ListedJob<T = unknown, R = unknown> extends JobStatus {
  /**
   * The job's value, or undefined if it cannot be decoded. A job that is done has its value only if it was submitted with
   * `keptMs`, and the value has at most 8 KiB.
   */
  readonly value: T | undefined
  /** The result of a job that is done. */
  readonly result: R | undefined
  /** The number of runs so far, as counted by `run.attempt`. `failures` counts only the runs that failed. */
  readonly attempts: number
  /** When the job was submitted. Undefined if unknown, for example for a result that an older release stored. */
  readonly submittedAt: number | undefined
  /** The earliest time at which a waiting job may start. Undefined if it waits for an event or a child job. */
  readonly dueAt: number | undefined
  /** When the current or final run started. */
  readonly startedAt: number | undefined
  /** When the job succeeded or failed permanently. */
  readonly finishedAt: number | undefined
}

/** A listed job whose value and result are still encoded. */
export type EncodedJob = ListedJob<Uint8Array, Uint8Array>

export interface PageOptions {
  /** The node name after which the page starts. */
  readonly after: string | undefined
  readonly limit: number
  readonly signal: AbortSignal | undefined
}

type ListNames = (after: string | undefined, limit: number) => Promise<readonly string[]>

/** The number of jobs that a scan reads at a time, and a page after it has had to skip a job. */
const batchSize = 100

const numberIn = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined)

/** How far a job's submission may seem to lie after its end, because of clock skew, and how far before it. */
const skewMsMax = 60_000
const lifetimeMsMax = 31_536_000_000

/** A job's key starts with the time of its submission (`newKey`). Older keys are random, so the time must be plausible. */
function parseSubmissionTime(key: unknown, finishedAt: number): number | undefined {
  const at = typeof key === 'string' && isGeneratedId(key) ? Number.parseInt(key.slice(0, 12), 16) : 0
  return at <= finishedAt + skewMsMax && at > finishedAt - lifetimeMsMax ? at : undefined
}

/** Reads the run records of unfinished jobs. The entry of a job that has never started is undefined. */
export async function readRuns(
  session: RecipeSession,
  { tasks }: Pick<JobsPaths, 'tasks'>,
  jobs: readonly Pick<Child, 'name'>[],
  signal?: AbortSignal,
): Promise<readonly (StoredRun | undefined)[]> {
  const paths = jobs.map(({ name }) => below(below(tasks, name), 'run'))
  const nodes = await readPaths(session, paths, 'getData', signal)
  return nodes.map((node) => (node.type === 'getData' ? runRecordOf(node.data, node.stat) : undefined))
}

/** Describes a waiting job, or a running one if it has an `assignment`. */
export function describeUnfinished(
  { name, data, stat }: Child,
  stored: StoredRun | undefined,
  assignment?: NodeContent,
): EncodedJob {
  // The run record of a job whose value was replaced describes the previous value, until that run has ended.
  const run = assignment !== undefined || stored?.of === stat.version ? stored : undefined
  const { failures = 0, attempt: attempts = 0, error, errors, by: worker } = run ?? {}
  const { report } = Object(fromJson(recordLineOf(assignment?.data))) as { readonly report?: unknown }
  const backoffEnd = run === undefined ? 0 : run.changedAt + (run.pauseMs ?? 0)
  const dueAt = Math.max(dueTimeOf(data, stat), backoffEnd)
  return {
    id: idOfJob(name),
    state: assignment === undefined ? 'waiting' : 'running',
    value: splitRecord(data).value,
    result: undefined,
    attempts,
    failures,
    error,
    errors: attemptErrors(errors, failures),
    worker,
    report,
    submittedAt: stat.mtime,
    dueAt: assignment === undefined && dueAt < indefiniteMs ? dueAt : undefined,
    startedAt: assignment?.stat.ctime,
    finishedAt: undefined,
  }
}

async function readUnfinished(
  session: RecipeSession,
  paths: JobsPaths,
  jobs: readonly Child[],
  signal: AbortSignal | undefined,
): Promise<readonly EncodedJob[]> {
  const runs = await readRuns(session, paths, jobs, signal)
  const assigned = jobs.flatMap(({ name }, index) => {
    const worker = runs[index]?.worker
    return worker !== undefined && isUniqueName(worker) ? [{ name, path: below(below(paths.inbox, worker), name) }] : []
  })
  const nodes = await readPaths(
    session,
    assigned.map(({ path }) => path),
    'getData',
    signal,
  )
  const assignments = new Map(assigned.map(({ name }, index) => [name, nodes[index]]))
  return jobs.map((job, index) => {
    const node = assignments.get(job.name)
    return describeUnfinished(job, runs[index], node?.type === 'getData' ? node : undefined)
  })
}

export function describeDeadLetter({ name, data, stat }: Child): EncodedJob {
  const { record, value } = splitRecord(data)
  const { attempt, startedAt } = Object(record['failed']) as Readonly<Record<string, unknown>>
  const status = failedStatus(name, data)
  const submittedAt = parseSubmissionTime(record['key'], stat.ctime)
  const times = { submittedAt, dueAt: undefined, startedAt: numberIn(startedAt) }
  const attempts = numberIn(attempt) ?? status.failures
  return { ...status, value, result: undefined, attempts, ...times, finishedAt: stat.ctime }
}

/** Returns no entry for a cancelled job, or for an outcome that a later job with the same id has superseded. */
export function describeResult({ name, data, stat }: Child): readonly EncodedJob[] {
  const { record, value: result } = splitRecord(data)
  const { cancelled, failed, value, attempt, failures, startedAt, key = name } = record
  if (name.includes('@') || cancelled === true || failed !== undefined) return []
  const job: EncodedJob = {
    id: idOfJob(name),
    state: 'done',
    value: typeof value === 'string' ? bytesOfBase64(value) : undefined,
    result,
    attempts: numberIn(attempt) ?? 1,
    failures: numberIn(failures) ?? 0,
    error: undefined,
    errors: [],
    worker: undefined,
    report: undefined,
    submittedAt: parseSubmissionTime(key, stat.ctime),
    dueAt: undefined,
    startedAt: numberIn(startedAt),
    finishedAt: stat.ctime,
  }
  return [job]
}

/**
 * Reads the children of `parent` in batches, in the order of their names. `limit` is the size of the first batch. Skips
 * the nodes that the session may not read.
 */
export async function* readBatches(
  session: RecipeSession,
  parent: string,
  { after: start, limit, signal }: Partial<PageOptions> = {},
  listNames: ListNames = (after, count) => listChildren(session, parent, { after, limit: count, signal }),
): AsyncGenerator<readonly Child[], void, undefined> {
  for (let after = start, count = limit ?? batchSize; ; count = batchSize) {
    const names = await listNames(after, count)
    // Skip paths that exceed the length limit and cannot be read. Release 0.2.0 accepted such long ids.
    const readable = names.filter((name) => isShortPath(below(parent, name).length))
    yield await readChildren(session, parent, readable, signal)
    if (names.length < count) return
    after = names.at(-1)
  }
}

/**
 * Collects a page of the children of `parent`. Skips the nodes that the session may not read or that `describe` omits,
 * and reads on until the page is full, so that only the last page is short.
 */
export async function readPage<T>(
  session: RecipeSession,
  parent: string,
  options: PageOptions,
  describe: (jobs: readonly Child[]) => readonly T[] | Promise<readonly T[]>,
  listNames?: ListNames,
): Promise<readonly T[]> {
  const page: T[] = []
  for await (const batch of readBatches(session, parent, options, listNames)) {
    for (const job of await describe(batch)) page.push(job)
    if (page.length >= options.limit) break
  }
  return page.slice(0, options.limit)
}

/** Lists one page of the jobs in a state, sorted by id. */
export async function listJobs(
  session: RecipeSession,
  paths: JobsPaths,
  state: JobStatus['state'],
  page: PageOptions,
): Promise<readonly EncodedJob[]> {
  if (state === 'failed') return readPage(session, paths.failed, page, (jobs) => jobs.map(describeDeadLetter))
  if (state === 'done') return readPage(session, paths.ended, page, (jobs) => jobs.flatMap(describeResult))
  const { signal } = page
  const describe = async (jobs: readonly Child[]): Promise<readonly EncodedJob[]> =>
    (await readUnfinished(session, paths, jobs, signal)).filter((job) => job.state === state)
  if (state === 'waiting') return readPage(session, paths.tasks, page, describe)
  // Find the running jobs through the workers' inboxes, so that the backlog is not scanned.
  const workers = await listChildren(session, paths.inbox, { signal })
  return readPage(session, paths.tasks, page, describe, async (after, limit) => {
    const lists = workers.map((worker) => listChildren(session, below(paths.inbox, worker), { after, limit, signal }))
    return [...new Set((await Promise.all(lists)).flat())].sort().slice(0, limit)
  })
}

/**
 * Collects metrics on jobs, queues, tasks, sessions and operator changes. A scrape waits briefly for a refresh, and
 * otherwise returns the previously collected values.
 */

import type { RecipeAcl } from '../api/options/recipe-acl.ts'
import type { RecipeContext } from '../api/recipe-context.ts'
import { ignoring } from '../base/errors.ts'
import type { RunTotals } from '../core/jobs/run-totals.ts'
import { auditLogPath } from '../core/tree/path.ts'
import type { Clock } from '../ports/clock.ts'
import type { JobsReading, TroubleReading, WorkReading } from '../ports/metrics.ts'
import { absolutePath } from '../recipes/common/paths.ts'
import type { JobsOverview } from '../recipes/jobs/overview.ts'
import { type QueueOverview, queueOverview } from '../recipes/queues/overview.ts'
import { countFailed } from '../recipes/workers/overview.ts'
import { atMost } from '../system/bounded-waits.ts'
import { describeRecipe, findRecipes } from './descriptions.ts'
import { allJobs } from './job-queues.ts'
import { workKinds } from './layouts.ts'

/** The client through which the metrics are read. */
interface Reader {
  recipeContext(options?: RecipeAcl): RecipeContext
  readonly state: RecipeContext['state']
}

/** How often a process that uses no jobs refreshes the metrics of the whole ensemble. */
const pollIntervalMs = 10_000

/**
 * The minimum delay between two metric refreshes, as a multiple of the last refresh's duration. The delay bounds the
 * collection overhead, because a refresh is expensive when queues have large backlogs.
 */
const pauseFactor = 20
/**
 * The upper bound on the delay between two metric refreshes. The delay is proportional to the last refresh's duration,
 * so without this bound, a refresh slowed by an outage would leave the metrics stale for a long time.
 */
const pauseMsMax = 60_000
/** How much of those delays may be outstanding, so that cheap refreshes can follow each other at once. */
const pauseCreditMs = 5000
/** How long a scrape waits for a refresh. */
const waitMsMax = 1000

/**
 * The maximum number of queues with metrics. This limits label cardinality, because an application may create queues
 * dynamically. The paths of the `workers` recipe have the same limit.
 */
const queuesMax = 100
/**
 * The maximum number of job queues with metrics. This limits label cardinality, because job queue names may be derived
 * from user data.
 */
const jobNamesMax = 100
/** The maximum number of troubles with metrics. */
const troublesMax = 100
/** Like `pauseFactor` and `pauseMsMax`, for the search for troubles, which visits all recipes. */
const searchPauseFactor = 100
const searchPauseMsMax = 300_000
/** The maximum length of a job queue name or path that is exported as a metric label. */
const labelLengthMax = 256
/** The number of items to list in each queue's overview. */
const itemsMax = 20

/** The label of the totals of all job queues without their own label. No queue can have this name. */
const othersLabel = '/other'

type JobsTotals = Omit<JobsOverview, 'paused'> & { readonly runs?: RunTotals | undefined }

/** The metrics that are the same on every member. */
export interface EnsembleWork {
  readonly jobs: readonly JobsTotals[]
  readonly operatorChangeMs: number
  /** Absent unless it was requested, or if a member of 0.14.0 has answered. */
  readonly troubles?: WorkReading['troubles']
}

export async function ensembleWorkOf(context: RecipeContext, hasTroubles: boolean = false): Promise<EnsembleWork> {
  const jobs: JobsTotals[] = []
  let others: JobsTotals | undefined
  for (const { paused, ...found } of await allJobs(context, jobNamesMax)) {
    // Jobs that wait on purpose must fire no alert.
    const queue = paused === undefined ? found : { ...found, oldestAt: undefined }
    const path = absolutePath(context, queue.name.startsWith('/') ? queue.name : `/jobs/${queue.name}`)
    // The other queues have no counters, because their sum would jump whenever one of them comes or goes.
    if (jobs.length < jobNamesMax && queue.name.length <= labelLengthMax)
      jobs.push({ ...queue, runs: context.runTotalsOf?.(path) })
    else others = others === undefined ? { ...queue, name: othersLabel } : sumOf(others, queue)
  }
  const auditLog = await context.session.exists(auditLogPath).catch(ignoring('COORD_NO_AUTH'))
  return {
    jobs: others === undefined ? jobs : [...jobs, others],
    operatorChangeMs: auditLog?.mtime ?? 0,
    troubles: hasTroubles ? await troublesOf(context) : undefined,
  }
}

async function troublesOf(context: RecipeContext): Promise<WorkReading['troubles']> {
  const paths = await findRecipes(context, absolutePath(context, '/'))
  const found: TroubleReading[] = []
  for (const recipe of workKinds)
    for (const path of paths[recipe].toSorted()) {
      const troubles = await describeRecipe(context, recipe, path, 1).then(
        (description) => description.troubles,
        // The replica's reads fail only if the recipe's data has an unexpected format.
        () => [{ kind: 'failing', severity: 'error' }] as const,
      )
      const label = path.slice(context.root.length, context.root.length + labelLengthMax)
      for (const { kind, severity } of troubles) found.push({ recipe, path: label, kind, severity })
    }
  const distinct = [...new Map(found.map((one) => [JSON.stringify(one), one])).values()]
  return distinct.sort((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error')).slice(0, troublesMax)
}

const sumOf = (one: JobsTotals, other: JobsTotals): JobsTotals => ({
  name: one.name,
  waiting: one.waiting + other.waiting,
  running: one.running + other.running,
  failed: one.failed + other.failed,
  workers: one.workers + other.workers,
  oldestAt: one.oldestAt === undefined ? other.oldestAt : Math.min(one.oldestAt, other.oldestAt ?? one.oldestAt),
})

const countersOf = (runs: RunTotals | undefined): Partial<JobsReading> | undefined =>
  runs && {
    runsStarted: runs.started,
    runsCompleted: runs.completed,
    runsFailed: runs.failed,
    waitSeconds: runs.waitMs / 1000,
    runSeconds: runs.runMs / 1000,
  }

export class ObservedWork {
  readonly #readReplica: (hasTroubles: boolean) => Promise<EnsembleWork>
  readonly #clock: Clock
  readonly #queuePaths = new Set<string>()
  #ensemble: EnsembleWork = { jobs: [], operatorChangeMs: 0 }
  #queues: readonly QueueOverview[] = []
  readonly #workersPaths = new Set<string>()
  #failedTasks: WorkReading['failedTasks'] = []
  #troubles: WorkReading['troubles']
  #nextSearchAt = 0
  #usesJobs = false
  readonly #openedSessions = new Set<object>()
  /** When `#ensemble` was last refreshed. */
  #polledAt: number
  /** The refresh in progress. The promise resolves after `waitMsMax` at the latest. */
  #refreshing: Promise<void> | undefined
  /** Whether the scrapes call `refresh`, so that `read` need not start one. */
  #isRefreshAwaited = false
  #nextRefreshAt = 0
  #hasCrashed = false
  #endWait: (() => void) | undefined

  /** `readReplica` reads the member's replica regardless of ACLs. */
  constructor(clock: Clock, readReplica: (hasTroubles: boolean) => Promise<EnsembleWork>) {
    this.#readReplica = readReplica
    this.#clock = clock
    this.#polledAt = clock.now()
  }

  /** Refreshes the job metrics at every scrape, instead of once per poll interval. */
  noteJobs(): void {
    this.#usesJobs = true
  }

  /** Enables metrics for a queue that this process uses. */
  noteQueue(path: string): void {
    if (this.#queuePaths.size < queuesMax) this.#queuePaths.add(path)
  }

  /** Enables metrics for a `workers` recipe that this process uses. */
  noteWorkers(path: string): void {
    if (this.#workersPaths.size < queuesMax) this.#workersPaths.add(path)
  }

  /**
   * Updates the set of open application sessions for the session count metric. `isOpen` is false if the session was
   * closed or lost.
   */
  noteSession(session: object, isOpen: boolean): void {
    if (isOpen) this.#openedSessions.add(session)
    else this.#openedSessions.delete(session)
  }

  /** Never rejects. */
  refresh(reader: Reader): Promise<void> | undefined {
    this.#isRefreshAwaited = true
    this.#startRefresh(reader, pauseCreditMs)
    return this.#refreshing
  }

  /** The timers of a simulated process stop when it crashes, so no scrape may wait for it any longer. */
  onCrash(): void {
    this.#hasCrashed = true
    this.#endWait?.()
  }

  #startRefresh(reader: Reader, creditMs: number): void {
    const isUsed = this.#usesJobs || this.#queuePaths.size + this.#workersPaths.size > 0 || this.#isPollDue
    const mayRead = this.#refreshing === undefined && this.#clock.now() + creditMs >= this.#nextRefreshAt
    if (!isUsed || !mayRead || this.#hasCrashed || reader.state !== 'connected') return
    const refreshed = this.#readAgain(reader).then(() => {
      this.#refreshing = undefined
    })
    const crashed = new Promise<void>((resolve) => {
      this.#endWait = resolve
    })
    this.#refreshing = atMost(this.#clock, waitMsMax, Promise.race([refreshed, crashed]))
  }

  read(reader: Reader): WorkReading {
    if (!this.#isRefreshAwaited) this.#startRefresh(reader, 0)
    const now = this.#clock.wallNow()
    const secondsSince = (then: number = now): number => Math.max(0, now - then) / 1000
    return {
      jobs: this.#ensemble.jobs.map(({ name, waiting, running, failed, workers, oldestAt, runs }) => {
        return { name, waiting, running, failed, workers, oldestSeconds: secondsSince(oldestAt), ...countersOf(runs) }
      }),
      queues: this.#queues.map(({ path, waiting, taken, delayed, oldestAt }) => {
        return { path, waiting, taken, delayed, oldestSeconds: secondsSince(oldestAt) }
      }),
      failedTasks: this.#failedTasks,
      troubles: this.#troubles,
      openedSessions: this.#openedSessions.size,
      operatorChangeSeconds: this.#ensemble.operatorChangeMs / 1000,
    }
  }

  get #isPollDue(): boolean {
    return this.#clock.now() - this.#polledAt >= pollIntervalMs
  }

  async #readAgain(reader: Reader): Promise<void> {
    const began = this.#clock.now()
    try {
      const context = reader.recipeContext()
      if (this.#usesJobs || this.#isPollDue) {
        this.#polledAt = this.#clock.now()
        const hasTroubles = began >= this.#nextSearchAt
        this.#ensemble = await this.#readReplica(hasTroubles)
        if (hasTroubles) {
          this.#troubles = this.#ensemble.troubles
          const pauseMs = Math.min((this.#clock.now() - began) * searchPauseFactor, searchPauseMsMax)
          this.#nextSearchAt = began + Math.max(pollIntervalMs, pauseMs)
        }
      }
      const queues = [...this.#queuePaths].map((path) =>
        queueOverview(context, path, itemsMax).catch(ignoring('COORD_NO_AUTH')),
      )
      this.#queues = (await Promise.all(queues)).filter((queue) => queue !== undefined)
      const failed = [...this.#workersPaths].map((path) =>
        countFailed(context, path).then((count) => ({ path, count }), ignoring('COORD_NO_AUTH')),
      )
      this.#failedTasks = (await Promise.all(failed)).filter((tasks) => tasks !== undefined)
    } catch {
      // Keep the previous values until a refresh succeeds.
    }
    const now = this.#clock.now()
    this.#nextRefreshAt = Math.min(Math.max(now, this.#nextRefreshAt) + (now - began) * pauseFactor, now + pauseMsMax)
  }
}

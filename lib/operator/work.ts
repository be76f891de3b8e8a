/** Finds and summarizes the recipes that operators see, such as job queues and schedules, anywhere in the tree. */

import type { RecipeContext } from '../api/recipe-context.ts'
import { formatSessionId } from '../core/tree/session-id.ts'
import { type Description, describeRecipe, findRecipes, type Troubled } from '../overviews/descriptions.ts'
import type { WorkKind } from '../overviews/layouts.ts'
import { isTransient } from '../recipes/common/failures.ts'
import type { ConfigurationOverview } from '../recipes/config/overview.ts'
import type { EntitiesOverview, OwnerOverview } from '../recipes/entities/overview.ts'
import type { JobsOverview } from '../recipes/jobs/overview.ts'
import type { QueueItemOverview, QueueOverview } from '../recipes/queues/overview.ts'
import type { ScheduleOverview } from '../recipes/schedules/overview.ts'
import type { ServiceOverview } from '../recipes/services/overview.ts'
import type { TaskOverview, WorkerOverview, WorkersOverview } from '../recipes/workers/overview.ts'
import type { Part } from './parts.ts'
import { finderOf } from './search.ts'
import type { PossiblyStale, ProcessView } from './shapes.ts'

export type { Trouble, TroubleKind } from '../recipes/common/troubles.ts'
export type { JobsOverview, Troubled, WorkKind }

/** Returns the process that owns a session, if known. */
export type OwnerOf = (session: bigint | undefined) => ProcessView

/** `T` with its `session` field replaced by a description of the process that owns the session. */
type Owned<T> = Omit<T, 'session'> & ProcessView

export interface QueueView extends Omit<QueueOverview, 'items'>, Troubled {
  /** The first items, in queue order. A taken item has the `session` and process of its consumer. */
  readonly items: readonly (Owned<QueueItemOverview> & { readonly session: string | undefined })[]
}

/**
 * The state of a `workers` recipe. Each worker entry includes its process, because the worker name alone is ambiguous
 * when several processes share a member.
 */
export interface WorkersView extends Omit<WorkersOverview, 'tasks' | 'workers'>, Troubled {
  /** The workers, which can be fewer than `workerCount`. */
  readonly workers: readonly Owned<WorkerOverview>[]
  /** The failed tasks, and then the longest-running tasks. */
  readonly tasks: readonly TaskView[]
}

/** A kind of entity, with the process of each owner. */
export interface EntitiesView extends Omit<EntitiesOverview, 'owners'>, Troubled {
  /** All processes that run the recipe, sorted by address. */
  readonly owners: readonly OwnerView[]
}

export interface ScheduleView extends ScheduleOverview, Troubled {}

export interface ServiceView extends ServiceOverview, Troubled {}

export interface ConfigurationView extends ConfigurationOverview, Troubled {}

/** An owner of entities. */
export interface OwnerView extends Omit<OwnerOverview, 'session'> {
  /** Its process, whose `address` is that of its connection to the ensemble. */
  readonly process: ProcessView
}

/**
 * A task or job as shown to operators. If it is assigned to a worker, the view also identifies the worker's process.
 */
export type TaskView = Owned<TaskOverview>

/** The recipes in the tree, grouped by kind and sorted by path. */
export interface WorkList extends PossiblyStale {
  /**
   * The total number of recipe instances (queues, schedules and so on) that were found. It can exceed the number
   * listed, because each list is truncated to 1,000 entries, chosen evenly across the top-level znodes.
   */
  readonly total: number
  /** The number of those that are not listed. Absent if it is 0. */
  readonly omitted?: number | undefined
  /** With the option `page`, the number of recipes on all pages. */
  readonly found?: number | undefined
  readonly jobs: readonly (JobsOverview & Troubled)[]
  readonly queues: readonly QueueView[]
  readonly schedules: readonly ScheduleView[]
  readonly workers: readonly WorkersView[]
  readonly entities: readonly EntitiesView[]
  readonly services: readonly ServiceView[]
  readonly configurations: readonly ConfigurationView[]
  /** The paths of recipes whose nodes contain data in an unexpected format. Absent if there are none. */
  readonly unreadable?: readonly string[] | undefined
}

export interface WorkOptions {
  /** Restricts the list to this path and its descendants. Defaults to the whole tree. */
  readonly path?: string | undefined
  /** The maximum number of items, tasks or instances listed per recipe. Defaults to 20. */
  readonly limit?: number | undefined
  /**
   * Lists only one page of the recipes of one kind, sorted by path. The paths that contain `search` come first. The others
   * follow, because the caller also searches the texts that it makes of them.
   */
  readonly page?: (Part & { readonly kind: WorkKind }) | undefined
}

export const listedMax = 1000
const limitDefault = 20

export async function workOf(
  context: RecipeContext,
  { path = '/', limit = limitDefault, page }: WorkOptions,
  ownerOf: OwnerOf,
): Promise<WorkList> {
  const paths = await findRecipes(context, `${context.root}${path}`.replace(/(?<=.)\/$/, ''))
  const total = Object.values(paths).reduce((sum, { length }) => sum + length, 0)
  const omitted = Object.values(paths).reduce((sum, { length }) => sum + Math.max(0, length - listedMax), 0)
  const found = page && matchesFirst(paths[page.kind], page)
  const listedOf = (kind: WorkKind): readonly string[] => {
    if (page === undefined) return firstOf(paths[kind])
    return kind === page.kind ? (found ?? []).slice(page.from).slice(0, page.limit) : []
  }
  const all = async <K extends WorkKind>(kind: K): Promise<readonly Description<K>[]> => {
    const views: Description<K>[] = []
    for (const item of listedOf(kind)) {
      try {
        views.push(await describeRecipe(context, kind, item, limit))
      } catch (error) {
        if (isTransient(error)) throw error
        unreadable.push(item)
      }
    }
    return views
  }
  const unreadable: string[] = []
  const work = {
    jobs: await all('jobs'),
    queues: (await all('queue')).map(({ items, ...queue }) => {
      const views = items.map((item) => ({
        ...owned(item, ownerOf),
        session: item.session === undefined ? undefined : formatSessionId(item.session),
      }))
      return { ...queue, items: views }
    }),
    schedules: await all('schedule'),
    workers: (await all('workers')).map(({ tasks, workers, ...counts }) => ({
      ...counts,
      workers: workers.map((worker) => owned(worker, ownerOf)),
      tasks: tasks.map((task) => owned(task, ownerOf)),
    })),
    entities: (await all('entities')).map(({ owners, ...counts }) => ({
      ...counts,
      owners: owners.map(({ session, ...owner }) => ({ ...owner, process: ownerOf(session) })),
    })),
    services: await all('service'),
    configurations: await all('configuration'),
  }
  const counts = found === undefined ? omitted > 0 && { omitted } : { found: found.length }
  return { total, ...counts, ...work, ...(unreadable.length === 0 ? {} : { unreadable }) }
}

function matchesFirst(paths: readonly string[], { search }: Part): readonly string[] {
  const isSought = finderOf(search)
  const ranked = paths.map((path) => ({ path, rank: Number(path === search) + Number(isSought(path)) }))
  return ranked.sort((a, b) => b.rank - a.rank || (a.path < b.path ? -1 : 1)).map(({ path }) => path)
}

/**
 * Selects up to `listedMax` paths, round-robin across top-level nodes, so that a tenant with many queues cannot crowd
 * out the others.
 */
function firstOf(paths: readonly string[]): readonly string[] {
  const counts = new Map<string | undefined, number>()
  const ranked = paths.toSorted().map((path) => {
    const [, top] = path.split('/', 2)
    const rank = counts.get(top) ?? 0
    counts.set(top, rank + 1)
    return { path, rank }
  })
  const listed = ranked.sort((item, other) => item.rank - other.rank).slice(0, listedMax)
  return listed.map(({ path }) => path).sort()
}

/**
 * Replaces a record's `session` field with the process that owns the session. Without `ownerOf`, the process is
 * omitted, because only a member can look up session owners.
 */
export function owned<T extends { readonly session: bigint | undefined }>(
  { session, ...rest }: T,
  ownerOf: OwnerOf = () => ({}),
): Owned<T> {
  return { ...rest, ...ownerOf(session) }
}

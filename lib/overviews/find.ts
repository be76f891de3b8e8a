/**
 * Discovers recipes for the operator tools by recognizing their node layouts. The application can put a recipe at any
 * path, so the search covers the whole tree except the recipes' internal nodes.
 */

import type { RecipeSession } from '../api/recipe-context.ts'
import { pushAll } from '../base/arrays.ts'
import { ignoring } from '../base/errors.ts'
import type { Branch } from '../ports/operating.ts'
import { listChildren, statsIn } from '../recipes/common/parents.ts'
import { below, isUniqueName, nameOf, parentOf } from '../recipes/common/paths.ts'
import { historyName, rollOutName } from '../recipes/config/revision-records.ts'
import { areJobs } from '../recipes/jobs/overview.ts'
import { isItem, queuePathsOf } from '../recipes/queues/queue-tree.ts'
import { pathsOf } from '../recipes/workers/workers-tree.ts'

export const workKinds = ['jobs', 'queue', 'schedule', 'workers', 'service', 'configuration'] as const
export type WorkKind = (typeof workKinds)[number]

interface FoundWork {
  readonly kind: WorkKind
  readonly path: string
}

/**
 * The page size for listing a node's children. The search reads the next page only if the last one contained a recipe,
 * because a node with that many other children usually holds locks or application records.
 */
const childrenMax = 1000

/** A node whose children are still to be inspected: all of them, or those that sort `after` a name. */
interface Visit {
  readonly path: string
  readonly after?: string | undefined
}

interface SearchOptions {
  /** The number of nodes whose children are listed before the search stops. */
  readonly visitsMax?: number
  /** The number of nodes to visit concurrently, which saves a client round trips. */
  readonly concurrency?: number
  /** Called whenever a limit makes the search skip nodes. */
  readonly onCutOff?: (() => void) | undefined
}

/**
 * Searches the tree under `root` for recipes, such as queues and schedules, and yields them in no particular order.
 * Skips nodes that the session has no permission to read.
 */
export async function* findWork(
  session: RecipeSession,
  root: string,
  { visitsMax = Number.POSITIVE_INFINITY, concurrency = 1, onCutOff }: SearchOptions = {},
): AsyncGenerator<FoundWork, void, undefined> {
  const parents: Visit[] = [{ path: root }]
  /** The nodes whose last inspected children included a recipe. */
  const folders = new Set<string>()
  const visit = async ({ path, after }: Visit): Promise<FoundWork[]> => {
    if (after !== undefined && !folders.delete(path)) {
      onCutOff?.()
      return []
    }
    // A search of the local replica skips the nodes that cannot be recipes. It counts no visits, so it must be unlimited.
    const candidates =
      after === undefined &&
      visitsMax === Number.POSITIVE_INFINITY &&
      (await session.findBranches?.(path, needsListing))
    if (candidates && candidates[0] !== path) {
      pushAll(
        parents,
        candidates.map((candidate) => ({ path: candidate })),
      )
      return []
    }
    const listing = listChildren(session, path, { after, limit: childrenMax + 1 })
    const names = (await listing.catch(ignoring('COORD_NO_AUTH'))) ?? []
    const children = names.slice(0, childrenMax)
    // This is visited after the children, which are pushed later.
    if (names.length > childrenMax) parents.push({ path, after: children.at(-1) })
    const kind = after === undefined ? await kindOf(session, path, children) : undefined
    for (const [name, { numChildren }] of await statsIn(session, path, innerOf(kind, children)))
      if (numChildren > 0) parents.push({ path: below(path, name) })
    if (kind === undefined) return []
    folders.add(parentOf(path))
    return [{ kind, path }]
  }
  for (let visitsLeft = visitsMax; parents.length > 0; ) {
    if (visitsLeft === 0) return onCutOff?.()
    const paths = parents.splice(-Math.min(concurrency, visitsLeft))
    visitsLeft -= paths.length
    yield* (await Promise.all(paths.map(visit))).flat()
  }
}

/**
 * Maps a recipe kind to the name of its characteristic child node, such as `items` for a queue. That child identifies
 * the recipe even when the recipe's other child nodes do not exist, as in an idle queue.
 */
const markers: Readonly<Partial<Record<WorkKind, string>>> = { queue: 'items', schedule: 'record', workers: 'tasks' }

/** Whether the node at `path` is the root of a recipe, such as a queue or a schedule, whose kind is in `kinds`. */
export async function isWorkAt(session: RecipeSession, path: string, kinds: readonly WorkKind[]): Promise<boolean> {
  const children = await listChildren(session, path, { limit: childrenMax })
  const found = await kindOf(session, path, children)
  return kinds.some((kind) => (found === undefined ? children.includes(markers[kind] ?? '') : found === kind))
}

/** Returns the children that may contain further recipes. */
function innerOf(kind: WorkKind | undefined, children: readonly string[]): readonly string[] {
  if (kind === 'jobs') return children.filter((name) => name === 'schedules')
  if (kind === 'configuration') return children.filter((name) => name !== historyName && name !== rollOutName)
  return kind === undefined ? children.filter((name) => name !== 'zookeeper') : []
}

const queueNodeNames = Object.values(queuePathsOf('/')).map(nameOf)
const workersNodeNames = Object.values(pathsOf('/')).map(nameOf)

/** The children that `kindOf` and `innerOf` look for. */
const tellingNames = [historyName, rollOutName, 'record', 'inbox', 'delayed', 'taken', 'items', 'zookeeper']

/** Whether a node may be a recipe, or has more children than the search inspects at a time. */
function needsListing(branch: Branch, parentsBelow: number, parentName: string): boolean {
  if (parentsBelow > childrenMax || parentName === 'jobs' || parentName === 'services') return true
  return tellingNames.some((name) => branch.child(name) !== undefined)
}

async function kindOf(
  session: RecipeSession,
  path: string,
  children: readonly string[],
): Promise<WorkKind | undefined> {
  const has = (name: string): boolean => children.includes(name)
  const areAll = (known: readonly string[]): boolean => children.every((name) => known.includes(name))
  if (has(historyName) || has(rollOutName)) return 'configuration'
  if (nameOf(parentOf(path)) === 'jobs' && areJobs(children)) return 'jobs'
  if (nameOf(parentOf(path)) === 'services' && children.some(isUniqueName)) return 'service'
  if (has('record') && areAll(['record', 'line', 'paused', 'run'])) return 'schedule'
  if ((has('workers') || has('tasks')) && has('inbox') && areAll(workersNodeNames)) return 'workers'
  if ((has('delayed') || has('taken')) && areAll(queueNodeNames)) return 'queue'
  // A child named `items` does not prove that this node is a queue, because an application may use the same name. Also
  // check that `items` contains queue items.
  const isQueue = has('items') && areAll(queueNodeNames) && (await hasItems(session, queuePathsOf(path).items))
  return isQueue ? 'queue' : undefined
}

async function hasItems(session: RecipeSession, parent: string): Promise<boolean> {
  return (await listChildren(session, parent, { limit: 100 }).catch(ignoring('COORD_NO_AUTH')))?.some(isItem) === true
}

/**
 * Discovers recipes for the operator tools by recognizing their node layouts. The application can put a recipe at any
 * path, so the search covers the whole tree except the recipes' internal nodes.
 */

import type { RecipeContext } from '../api/recipe-context.ts'
import { pushAll } from '../base/arrays.ts'
import { ignoring } from '../base/errors.ts'
import type { Branch } from '../ports/operating.ts'
import { type NodeReader, nodesOf } from '../recipes/common/node-reader.ts'
import { listChildren, statsIn } from '../recipes/common/parents.ts'
import { below, parentOf } from '../recipes/common/paths.ts'
import { layoutAt, listedLayouts, matchesHint, type WorkKind, workKinds, workLayouts } from './layouts.ts'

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
  context: Pick<RecipeContext, 'session' | 'jobQueues'>,
  root: string,
  { visitsMax = Number.POSITIVE_INFINITY, concurrency = 1, onCutOff }: SearchOptions = {},
): AsyncGenerator<FoundWork, void, undefined> {
  const { session } = context
  const nodes = nodesOf(context)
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
    const kind = after === undefined ? await kindAt(nodes, path, children).catch(ignoring('COORD_NO_AUTH')) : undefined
    const skipped = kind === undefined ? ['zookeeper'] : listedLayouts[kind].root.ownNames
    const inner = children.filter((name) => !skipped.includes(name))
    for (const [name, { numChildren }] of await statsIn(session, path, inner))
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

/** Returns the kind of the listed recipe whose root is at `path`, if any. */
export async function kindAt(
  nodes: NodeReader,
  path: string,
  children?: readonly string[],
): Promise<WorkKind | undefined> {
  const layout = await layoutAt(workLayouts, nodes, path, children ?? (await nodes.list(path, childrenMax)))
  return workKinds.find((kind) => listedLayouts[kind] === layout)
}

/** Whether a node may be a recipe, has a child to skip, or has more children than the search inspects at a time. */
function needsListing(branch: Branch, parentsBelow: number, parentName: string): boolean {
  const has = (name: string): boolean => branch.child(name) !== undefined
  return (
    parentsBelow > childrenMax || has('zookeeper') || workLayouts.some((layout) => matchesHint(layout, parentName, has))
  )
}

/** Finds and summarizes all job queues, for operators and metrics. */
import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import { ignoring } from '../base/errors.ts'
import { readAhead } from '../base/read-ahead.ts'
import { nodesOf } from '../recipes/common/node-reader.ts'
import { childCount, listChildren, statsIn } from '../recipes/common/parents.ts'
import { absolutePath, below, nameOf, parentOf } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import { type JobsOverview, jobsAt } from '../recipes/jobs/overview.ts'
import { findWork, kindAt } from './find.ts'

/** The number of parent nodes that `walk` visits. */
const visitsMax = 500

/** The number of top-level nodes that `search` treats as namespaces. */
const namespacesMax = 100

/** Returns the queues at or below `top` that the state machine knows, except those that are about to be deleted. */
export async function dispatchedQueues(context: RecipeContext, top: string): Promise<string[]> {
  const paths: string[] = []
  for (const path of context.jobQueues?.() ?? []) {
    const isListed = `${path}/`.startsWith(below(top, '')) && nameOf(parentOf(path)) === 'jobs'
    if (isListed && (await childCount(context.session, path)) > 0) paths.push(path)
  }
  return paths
}

/** Adds the queues near `top` that have no dispatcher, such as those that were only paused, or were imported. */
async function search(session: RecipeSession, top: string, found: Set<string>, namesMax?: number): Promise<void> {
  const nodes = nodesOf({ session })
  const list = async (path: string, limit?: number): Promise<readonly string[]> =>
    (await listChildren(session, path, { limit }).catch(ignoring('COORD_NO_AUTH'))) ?? []
  for (const namespace of [top, ...(await list(top, namespacesMax)).map((name) => below(top, name))]) {
    const parent = below(namespace, 'jobs')
    const stats = await statsIn(session, parent, await list(parent, namesMax))
    const unknown = [...stats].flatMap(([name, { numChildren }]) =>
      numChildren === 0 || found.has(below(parent, name)) ? [] : [below(parent, name)],
    )
    const kinds = readAhead(unknown, 10, async (path) => ({
      path,
      kind: await kindAt(nodes, path).catch(ignoring('COORD_NO_AUTH')),
    }))
    for await (const { path, kind } of kinds) if (kind === 'jobs') found.add(path)
  }
}

/** Adds queues at any depth, for a client, which cannot ask the state machine. */
async function walk(session: RecipeSession, top: string, found: Set<string>, onCutOff?: () => void): Promise<void> {
  for await (const { kind, path } of findWork({ session }, top, { visitsMax, concurrency: 50, onCutOff }))
    if (kind === 'jobs') found.add(path)
}

/**
 * Summarizes the job queues that the context may read, for a caller that shows only the first `shown`. Outer namespaces
 * come first, but each takes at most half of those places while others wait, so that no tenant crowds out the rest.
 * A client's search calls `onCutOff` if it may have missed queues.
 */
export async function allJobs(
  context: RecipeContext,
  shown?: number,
  onCutOff?: () => void,
): Promise<readonly JobsOverview[]> {
  const top = absolutePath(context, '/')
  const found = new Set(await dispatchedQueues(context, top))
  await retryAcrossSessions(context, (session) => search(session, top, found, shown))
  if (context.jobQueues === undefined && shown === undefined)
    await retryAcrossSessions(context, (session) => walk(session, top, found, onCutOff))
  const counts = new Map<string, number>()
  const ranked = [...found].sort().map((path) => {
    const namespace = parentOf(parentOf(path))
    const count = (counts.get(namespace) ?? 0) + 1
    counts.set(namespace, count)
    const isExcess = namespace !== top && shown !== undefined && count > shown / 2
    return { path, namespace, excess: Number(isExcess), depth: path.split('/').length }
  })
  ranked.sort(
    (a, b) =>
      a.excess - b.excess || a.depth - b.depth || Number(a.namespace > b.namespace) - Number(a.namespace < b.namespace),
  )
  const all: JobsOverview[] = []
  // A remote client reads several queues at a time. A member reads locally, so it would gain nothing.
  const count = context.jobQueues === undefined ? 10 : 1
  const overviews = readAhead(ranked, count, ({ path }) => jobsAt(context, path).catch(ignoring('COORD_NO_AUTH')))
  for await (const overview of overviews) if (overview !== undefined) all.push(overview)
  return all
}

/** Builds the COORD_NO_NODE errors for targets that do not exist, with close matches from all namespaces. */

import type { RecipeContext, RecipeSession } from '../api/recipe-context.ts'
import { CoordError, hasCode } from '../base/errors.ts'
import { findWork } from '../overviews/find.ts'
import type { WorkKind } from '../overviews/layouts.ts'
import { listChildren } from '../recipes/common/parents.ts'
import { absolutePath, below, nameOf, parentOf } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import { closeMatches, didYouMean, suggestionText } from './suggestions.ts'

/**
 * Limits on the search for suggestions, which is best effort: the number of children read per node, and the number of
 * parent nodes visited.
 */
const childrenMax = 1000
const visitsMax = 2000

/**
 * Runs a search for suggestions. Returns no suggestions on a `CoordError`, so that a failed search does not mask the
 * original error.
 */
async function search(
  context: RecipeContext,
  find: (session: RecipeSession) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  try {
    return await retryAcrossSessions(context, find)
  } catch (error) {
    if (error instanceof CoordError) return []
    throw error
  }
}

/** The paths of the recipes of one kind, relative to the root of the context. */
export function workPaths(context: RecipeContext, kind: WorkKind): Promise<readonly string[]> {
  return search(context, async () => {
    const paths: string[] = []
    for await (const found of findWork(context, absolutePath(context, '/'), { visitsMax }))
      if (found.kind === kind) paths.push(found.path.slice(context.root.length))
    return paths
  })
}

/**
 * Builds the `COORD_NO_NODE` error for an unknown job, task, worker or instance id, and suggests similar ids from the
 * children of `parents`.
 */
export async function unknownId(
  context: RecipeContext,
  problem: string,
  id: string,
  parents: readonly string[],
  idOf: (name: string) => string = (name) => name,
): Promise<CoordError> {
  const names = await search(context, async (session) => {
    const lists = await Promise.all(parents.map((parent) => listChildren(session, parent, { limit: childrenMax })))
    return lists.flat()
  })
  return new CoordError('COORD_NO_NODE', `${problem}${didYouMean(id, names.map(idOf))}`)
}

/** Returns the existing paths that differ from `path` only by a namespace prefix, or by a typo in one segment. */
async function similarPaths(session: RecipeSession, path: string): Promise<readonly string[]> {
  let missing = path
  while (missing !== '/' && (await session.exists(parentOf(missing))) === undefined) missing = parentOf(missing)
  const parent = parentOf(missing)
  const siblings = closeMatches(nameOf(missing), await listChildren(session, parent, { limit: childrenMax }))
  const namespaces = await listChildren(session, '/', { limit: childrenMax })
  const candidates = [
    ...namespaces.map((namespace) => `/${namespace}${path}`),
    ...siblings.map((name) => below(parent, name) + path.slice(missing.length)),
  ]
  const stats = await Promise.all(candidates.map((candidate) => session.exists(candidate).catch(() => undefined)))
  return candidates.filter((_, index) => stats[index] !== undefined)
}

/** Runs a change. If it fails because `path` does not exist, adds close matches to the error. */
export async function suggestingPaths<T>(context: RecipeContext, path: string, change: () => Promise<T>): Promise<T> {
  try {
    return await change()
  } catch (error) {
    if (!hasCode(error, 'COORD_NO_NODE')) throw error
    const matches = await search(context, async (session) =>
      (await session.exists(path)) === undefined ? similarPaths(session, path) : [],
    )
    if (matches.length === 0) throw error
    const { message, path: failedPath } = error as CoordError
    throw new CoordError('COORD_NO_NODE', `${message}${suggestionText(matches)}`, { path: failedPath })
  }
}

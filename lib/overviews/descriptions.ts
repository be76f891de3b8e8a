/** Describes the recipes with their troubles. The dashboard, the CLI and the metrics all print this one answer. */
import type { RecipeContext } from '../api/recipe-context.ts'
import type { Listing } from '../recipes/common/layout.ts'
import { below } from '../recipes/common/paths.ts'
import type { Trouble } from '../recipes/common/troubles.ts'
import { findWork } from './find.ts'
import { dispatchedQueues } from './job-queues.ts'
import { listedLayouts, type WorkKind, workKinds } from './layouts.ts'

export interface Troubled {
  /** What keeps the recipe from doing its work, errors first. Absent only if a member of 0.14.0 has answered. */
  readonly troubles?: readonly Trouble[] | undefined
}

type OverviewOf<K extends WorkKind> = Awaited<ReturnType<(typeof listedLayouts)[K]['listing']['summarize']>>

export type Description<K extends WorkKind> = OverviewOf<K> & { readonly troubles: readonly Trouble[] }

/** Returns the paths of the recipes at or below `top`. */
export async function findRecipes(context: RecipeContext, top: string): Promise<Record<WorkKind, readonly string[]>> {
  const found = new Map(workKinds.map((kind) => [kind, new Set<string>()]))
  for await (const { kind, path } of findWork(context, top)) found.get(kind)?.add(path)
  for (const path of await dispatchedQueues(context, top)) found.get('jobs')?.add(path)
  for (const path of context.emptiedServices?.() ?? [])
    if (`${path}/`.startsWith(below(top, ''))) found.get('service')?.add(path)
  return Object.fromEntries([...found].map(([kind, paths]) => [kind, [...paths]])) as Record<WorkKind, string[]>
}

/** Adds its troubles to the overview of the recipe at an absolute path. */
export async function withTroubles<K extends WorkKind>(
  context: RecipeContext,
  kind: K,
  path: string,
  overview: OverviewOf<K>,
): Promise<Description<K>> {
  const listing: Listing<unknown> = listedLayouts[kind].listing
  const found = await listing.troubles(overview, context, path)
  const troubles = found.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))
  return Object.assign({}, overview, { troubles })
}

export async function describeRecipe<K extends WorkKind>(
  context: RecipeContext,
  kind: K,
  path: string,
  limit: number,
): Promise<Description<K>> {
  const overview = await listedLayouts[kind].listing.summarize(context, path, limit)
  return withTroubles(context, kind, path, overview as OverviewOf<K>)
}

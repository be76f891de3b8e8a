/**
 * The ACL of the ancestors that a recipe creates above its own path, such as `/jobs`. Other recipes share these nodes.
 *
 * A shared ancestor gets the recipe's ACL, and also lets every identity create children that could have created the
 * ancestor itself. It grants nothing else: read permission would reveal the names of the recipe's nodes, and delete
 * permission would expose the nodes themselves.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { type Acl, creatorsOf, withCreators } from '../../core/tree/acl.ts'
import { parentOf } from './paths.ts'

export type AncestorContext = Pick<RecipeContext, 'root' | 'recipePaths' | 'protectedNamespace'>

/**
 * Returns the context for a recipe whose own nodes are at and below `paths`, which are relative to the namespace. The
 * last segment of a path does not matter, so `/jobs/*` stands for any job queue. A recipe that is part of another
 * recipe keeps the paths of the outer one.
 */
export function contextAt<V>(context: RecipeContext<V>, ...paths: readonly string[]): RecipeContext<V> {
  if (context.session.acl === undefined || context.recipePaths !== undefined) return context
  // The recipe itself rejects an invalid path.
  const absolute = paths.map((path) => context.root + (typeof path !== 'string' || path === '/' ? '' : path))
  return Object.create(context, { recipePaths: { value: absolute } }) as RecipeContext<V>
}

/** Returns the ACL for each missing node of a path, from the top down. Undefined stands for the recipe's own ACL. */
export async function ancestorAcls(
  context: AncestorContext,
  session: RecipeSession,
  missing: readonly string[],
  signal: AbortSignal | undefined,
): Promise<readonly Acl[]> {
  const [top] = missing
  const { acl } = session
  if (top === undefined || !isAboveRecipe(context, top)) return []
  const inherited = await session.getCreators(parentOf(top), { signal })
  const namespaceAcl = context.protectedNamespace?.acl
  return missing.map((path) => {
    if (!isAboveRecipe(context, path)) return undefined
    if (!isInProtectedNamespace(context, path)) return withCreators(acl, inherited)
    return namespaceAcl === acl ? undefined : withCreators(acl, creatorsOf(namespaceAcl))
  })
}

/** Counts the nearest ancestors of `path` that must not inherit any permission. */
export function countProtectedAncestors(context: AncestorContext, path: string): number {
  let count = 0
  for (let at = parentOf(path); at !== '/'; at = parentOf(at)) {
    if (isAboveRecipe(context, at) && !isInProtectedNamespace(context, at)) break
    count += 1
  }
  return count
}

export function isAboveRecipe({ recipePaths = [] }: AncestorContext, path: string): boolean {
  return !recipePaths.includes(path) && recipePaths.some((own) => own.startsWith(`${path}/`))
}

function isInProtectedNamespace({ protectedNamespace }: AncestorContext, ancestor: string): boolean {
  return protectedNamespace !== undefined && ancestor.length >= protectedNamespace.root.length
}

/**
 * Types and helpers for the first argument (`target`) of the standalone recipe functions, which is a client or a
 * session.
 */
import { canDecide } from '../../api/feature-level.ts'
import { checkOptions, namesOf } from '../../api/options/checks.ts'
import type { RecipeAcl } from '../../api/options/recipe-acl.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import type { Session } from '../../api/session.ts'
import { CoordError } from '../../base/errors.ts'

/** A `Client`, `Coord` or `Session` with values of type `V`, on which a recipe operates. */
export type RecipeTarget<V> = Pick<Session<V>, 'getData' | 'setData'>

/** A `Client`, `Coord` or `Session` with any value type, for recipes that store no application values. */
export type AnyRecipeTarget = Pick<Session<never>, 'setData'>

const recipeAclNames = namesOf<RecipeAcl>({ acl: true })

/**
 * Caches one recipe context per client or session, for recipes that do not specify an ACL. A separate context per lock
 * would cost 100 MB for 10,000 locks.
 */
const contexts = new WeakMap<object, RecipeContext>()

/**
 * Returns the recipe context for a client or session. If a recipe name is passed as `recipe`, also validates `options`:
 * any option other than `acl` causes an error that names the recipe.
 */
export function contextOf<V = unknown>(
  target: AnyRecipeTarget,
  options?: RecipeAcl,
  recipe?: string,
): RecipeContext<V> {
  if (recipe !== undefined) checkOptions(recipe, options, recipeAclNames)
  const { recipeContext } = (target ?? {}) as { readonly recipeContext?: (options?: RecipeAcl) => RecipeContext<V> }
  if (typeof recipeContext !== 'function')
    throw new TypeError("a recipe's first argument must be a Client, a Coord or a Session")
  if (options?.acl !== undefined) return recipeContext.call(target, options)
  const known = contexts.get(target) as RecipeContext<V> | undefined
  if (known !== undefined) return known
  const context = recipeContext.call(target, options)
  contexts.set(target, context as RecipeContext)
  return context
}

/** Rejects a ZooKeeper client from a copy of the package that supplies no backends. Its workers would get no jobs. */
export function requireBackend(context: RecipeContext, recipe: string): void {
  if ('backends' in context || canDecide(context.session)) return
  throw new CoordError(
    'COORD_UNIMPLEMENTED',
    `${recipe}() needs a client from connectZooKeeper of release 0.15.0 or later: upgrade the copy of the package that connects, or call client.${recipe}()`,
  )
}

/** Returns a target on which every recipe uses `context`, for the recipes that another recipe is built from. */
export function targetOf<V>(context: RecipeContext<V>): RecipeTarget<V> {
  return { recipeContext: () => context } as unknown as RecipeTarget<V>
}

/** The `acl` option of recipes. Namespaces and `joinEnsemble` set its default with `recipeAcl`. */
import type { AclEntry } from '../../core/tree/acl.ts'
import { forwarding, isPlain } from './checks.ts'

/** The ACL option that recipes accept. */
export interface RecipeAcl {
  /**
   * The ACL of the nodes that the recipe creates, which controls access to the recipe's locks, items and registrations.
   * Defaults to the client's `recipeAcl`. Without either, the nodes inherit their parent's ACL and follow its changes.
   *
   * A job that a worker may not read is offered to another worker. That delays the job by a second, and uses up no
   * attempt. The retry of a job with an ACL of its own may return to the worker that has failed it.
   */
  readonly acl?: readonly AclEntry[] | undefined
}

/**
 * A client or namespace that has a `recipeAcl`. Ancestors at or below its root admit only that ACL. Recipes use the
 * nodes that they find, so whoever may create in an ancestor could plant a queue or a finished `runOnce`.
 */
export interface ProtectedNamespace {
  /** The path of the outermost protected namespace, if several are nested. */
  readonly root: string
  /** The `recipeAcl` of the outermost protected namespace. */
  readonly rootAcl: readonly AclEntry[]
  /** The `recipeAcl` of the innermost protected namespace. */
  readonly acl: readonly AclEntry[]
}

/** Returns a recipe's options without a field `acl`. The ACL is passed separately, in the `RecipeContext`. */
export function withoutAcl<O extends RecipeAcl | undefined>(options: O): O {
  // Pass invalid options through unchanged. The recipe validates them, so the error message will include the recipe's
  // name.
  if (typeof options !== 'object' || options === null || options.acl === undefined) return options
  if (!isPlain(options)) return forwarding(options)
  const { acl: _, ...rest } = options
  return rest as O
}

/** What the operations of queues and semaphores share: they make the reads and the transaction of a consumer. */
import { type Acl, isPermitted } from '../tree/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { type EvaluationContext, evaluate } from '../tree/evaluate.ts'
import { anyVersion, type SubOperation } from '../tree/operation.ts'
import { markRecipeParents } from '../tree/recipe-parents.ts'
import { pathLengthMax } from '../tree/request-limits.ts'
import type { Steps } from '../tree/steps.ts'
import type { Znode } from '../tree/znode.ts'
import type { ConsumerWrite } from './protocol.ts'

export function foldersOf(tree: DataTree, root: string, ...names: readonly string[]): (Znode | undefined)[] {
  const queue = tree.find(root)
  return names.map((name) => queue && tree.childOf(queue, name))
}

/** Whether the session may read all of these nodes that exist. */
export const mayReadAll = ({ identities }: EvaluationContext, nodes: readonly (Znode | undefined)[]): boolean =>
  nodes.every((node) => node === undefined || isPermitted(node.acl, 'r', identities))

/** Applies the writes as a recipe's transaction, and returns whether it has succeeded. */
export function* commit(
  context: EvaluationContext,
  writes: readonly ConsumerWrite[],
  requested: { readonly acl: Acl } | undefined,
): Steps<boolean> {
  if (writes.some(({ path }) => path.length > pathLengthMax)) return false
  const operations = writes.map((write): SubOperation => {
    const { type, path } = write
    if (type === 'delete') return { type, path, version: anyVersion, isOfRecipe: true }
    const { mode, data } = write
    return markRecipeParents({ type, path, mode, data, acl: requested?.acl, isOfRecipe: requested === undefined })
  })
  const evaluated = evaluate(context, { type: 'multi', operations })
  return ('type' in evaluated ? evaluated : yield* evaluated).type !== 'error'
}

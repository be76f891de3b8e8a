/**
 * Evaluates the `claim` operation, which claims the first free item of the queue at its path. It makes the reads and the
 * transaction of a consumer that lists the items (recipes/queues/takes.ts), so the same permissions, quotas and watches
 * apply, but consumers do not race for one item.
 *
 * In every unusual case, it changes nothing and declines. The consumer then lists the items, and meets any error itself.
 */
import { type Acl, isPermitted } from '../tree/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import { type Decider, type EvaluationContext, evaluate } from '../tree/evaluate.ts'
import { anyVersion, type SubOperation } from '../tree/operation.ts'
import { joinPath } from '../tree/path.ts'
import { pathLengthMax } from '../tree/request-limits.ts'
import { requireIntact } from '../tree/snapshot.ts'
import type { Steps } from '../tree/steps.ts'
import type { Znode } from '../tree/znode.ts'
import { childrenMax, duePrefixOf, isClaimable, isItem, passedMax } from './protocol.ts'

type Request = DecisionRequest<'claim'>
type Answer = DecisionAnswer<'claim'>

/** The number of names that are tried besides those of claimed and passed items. It affects results. */
const spareNames = 16

/** From this number on, the text order of sequential names is not their order of creation. */
const longSequence = 1e10
/** The approximate number of changes that cost as much as one step of a sort. */
const changesPerSortStep = 500
/** The approximate number of names that are compared in the time of one change. */
const namesPerChange = 200

const declined: Answer = { of: 'claim', isDeclined: true, hasMore: false }
const nothingFree: Answer = { of: 'claim', isDeclined: false, hasMore: false }

export class Claims implements Decider<'claim'> {
  authorizesItems(): boolean {
    return true
  }

  *decide(
    context: EvaluationContext,
    root: string,
    request: Request,
    requested?: { readonly acl: Acl },
  ): Steps<Answer> {
    const { tree, identities, stamp } = context
    if (request.passed.length > passedMax) return declined
    const folders = foldersOf(tree, root, 'items', 'taken', 'line', 'delayed')
    if (folders.some((folder) => folder !== undefined && !isPermitted(folder.acl, 'r', identities))) return declined
    const [items, taken, line, delayed] = folders
    const [count, claimed] = [items?.numChildren ?? 0, taken?.numChildren ?? 0]
    if (!isClaimable(count, claimed) || (items?.creates ?? 0) > longSequence) return declined
    // Due items precede the others, and only consumers move them.
    const mayHaveDue = delayed !== undefined && (yield* mayBeDue(delayed, stamp.timeMs))
    if (mayHaveDue && !request.hasMovedDue) return declined
    const free = count - claimed
    const otherWaiters = Math.max(0, (line?.numChildren ?? 0) - (request.waiter === undefined ? 0 : 1))
    if (items === undefined || free <= (request.reserved ?? otherWaiters)) return nothingFree
    yield* sortChildren(items)
    const name = firstFree(tree, items, taken, new Set(request.passed))
    if (!name || !isPermitted(tree.childOf(items, name)?.acl, 'r', identities)) return declined
    const operations = claimOf(root, name, request, taken !== undefined, requested)
    if (operations.some(({ path }) => path.length > pathLengthMax)) return declined
    const evaluated = evaluate(context, { type: 'multi', operations })
    const { type } = 'type' in evaluated ? evaluated : yield* evaluated
    if (type === 'error') return declined
    return { of: 'claim', isDeclined: false, hasMore: free - 1 > otherWaiters && !mayHaveDue, name, token: stamp.zxid }
  }

  changesOf({ passed }: Request, tree: DataTree, root: string): number {
    const [taken, ...sorted] = foldersOf(tree, root, 'taken', 'items', 'delayed')
    const unsorted = sorted.find((folder) => folder?.needsSorting)
    const compared = Math.floor(((taken?.numChildren ?? 0) + passed.length) / namesPerChange)
    return 4 + compared + Math.min(unsorted?.numChildren ?? 0, childrenMax)
  }

  records(): [] {
    return []
  }

  restore(): void {
    requireIntact(false, 'claims have no snapshot records')
  }
}

function foldersOf(tree: DataTree, root: string, ...names: readonly string[]): (Znode | undefined)[] {
  const queue = tree.find(root)
  return names.map((name) => queue && tree.childOf(queue, name))
}

function* sortChildren(folder: Znode): Steps<void> {
  while (!folder.sortSome()) yield changesPerSortStep
}

function* mayBeDue(delayed: Znode, timeMs: number): Steps<boolean> {
  if (delayed.numChildren > childrenMax) return true
  yield* sortChildren(delayed)
  const [first] = delayed.listChildren(undefined, 1)
  return first !== undefined && first < duePrefixOf(timeMs + 1)
}

/** Returns the first item that has no claim, and prefers those that are not `passed`. */
function firstFree(
  tree: DataTree,
  items: Znode,
  taken: Znode | undefined,
  passed: ReadonlySet<string>,
): string | undefined {
  const isFree = (name: string): boolean => isItem(name) && tree.childOf(items, name)?.numChildren === 0
  const claimed = taken?.listChildren() ?? []
  const skipped: string[] = []
  let at = 0
  for (const name of items.listChildren(undefined, claimed.length + passed.size + spareNames)) {
    // A claimed name need not be an item: an operator may have deleted the item.
    while (at < claimed.length && claimed[at] !== name && (claimed[at] as string) < name) at += 1
    if (claimed[at] === name) at += 1
    else if (passed.has(name)) skipped.push(name)
    else if (isFree(name)) return name
  }
  return skipped.find(isFree)
}

function claimOf(
  root: string,
  name: string,
  { nonce, waiter }: Request,
  hasFolder: boolean,
  requested: { readonly acl: Acl } | undefined,
): SubOperation[] {
  const marker = {
    type: 'create',
    mode: 'ephemeral',
    data: undefined,
    acl: requested?.acl,
    isOfRecipe: requested === undefined,
  } as const
  const folder = joinPath(root, 'taken')
  const operations: SubOperation[] = [
    { ...marker, path: joinPath(root, `items/${name}/taken`), data: nonce },
    { ...marker, path: joinPath(folder, name) },
  ]
  if (!hasFolder) operations.unshift({ ...marker, path: folder, mode: 'container', isRecipeParent: true })
  if (waiter !== undefined)
    operations.push({ type: 'delete', path: joinPath(root, `line/${waiter}`), version: anyVersion, isOfRecipe: true })
  return operations
}

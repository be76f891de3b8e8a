/**
 * Evaluates the `take` operation, which takes the first free item of a queue or the oldest value of a channel. If none is
 * free for the consumer, it joins the wait queue. It makes the transaction of a consumer that reads the nodes itself, so
 * the same permissions, quotas and watches apply, and both kinds of consumer can share a queue.
 *
 * In every unusual case, it changes nothing and declines. The consumer then reads the nodes, and meets any error itself.
 */
import type { Acl } from '../tree/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import type { Decider, EvaluationContext } from '../tree/evaluate.ts'
import { joinPath } from '../tree/path.ts'
import { missingContainers } from '../tree/recipe-parents.ts'
import type { Steps } from '../tree/steps.ts'
import type { Znode } from '../tree/znode.ts'
import { changesOfClaim, firstFree, mayBeDue, namesPerChange, sortChildren } from './claims.ts'
import { crowdMin, hasLimit, isClaimable, longSequence, passedMax, type TakeOutcome, writesOf } from './protocol.ts'
import { commit, foldersOf, mayReadAll } from './transactions.ts'

type Request = DecisionRequest<'take'>
type Answer = DecisionAnswer<'take'> & { readonly outcome: TakeOutcome }

// These limits bound the work of one entry, and affect results.
/** The most offers or waiters whose ages are compared. */
const comparedMax = 10_000
/** The most bytes in a waiter. */
const dataBytesMax = 4096

const declined: Answer = { of: 'take', outcome: 'declined', free: 0, waiters: 0 }

export class Takes implements Decider<'take'> {
  authorizesItems(): boolean {
    return true
  }

  *decide(
    context: EvaluationContext,
    root: string,
    request: Request,
    requested?: { readonly acl: Acl },
  ): Steps<Answer> {
    const answer = yield* answerOf(context, root, request)
    let writes = writesOf(root, request, answer)
    if (answer.outcome === 'taken' || answer.outcome === 'joined') {
      const folder = answer.outcome === 'joined' ? 'line' : request.isChannel ? 'receipts' : 'taken'
      const containers = missingContainers(context.tree, joinPath(root, folder), request.containersAfter)
      if (containers === undefined) return declined
      writes = [...containers.map((path) => ({ type: 'create', path, mode: 'container' }) as const), ...writes]
    }
    return writes.length === 0 || (yield* commit(context, writes, requested)) ? answer : declined
  }

  changesOf({ isChannel, passed, leaver }: Request, tree: DataTree, root: string): number {
    const [offers, line] = foldersOf(tree, root, 'offers', 'line').map((folder) => folder?.numChildren ?? 0)
    const compared = (isChannel ? (offers as number) : 0) + (leaver === undefined ? 0 : (line as number))
    const own = isChannel ? 4 : changesOfClaim(tree, root, passed.length)
    return own + Math.floor(Math.min(compared, 2 * comparedMax) / namesPerChange)
  }
}

/** Chooses the outcome, and changes nothing. */
function* answerOf(context: EvaluationContext, root: string, request: Request): Steps<Answer> {
  const { tree, stamp } = context
  const { isChannel, id, data, passed } = request
  if (!/^[\da-f]{32}$/.test(id) || passed.length > passedMax || (data?.length ?? 0) > dataBytesMax) return declined
  const folders = foldersOf(tree, root, 'line', ...(isChannel ? ['offers'] : ['items', 'taken', 'delayed']))
  if (!mayReadAll(context, folders)) return declined
  const [line, source, taken, delayed] = folders
  const [count, claimed, waiters] = [source?.numChildren ?? 0, taken?.numChildren ?? 0, line?.numChildren ?? 0]
  if (isChannel ? count > comparedMax : !isClaimable(count, claimed) || (source?.creates ?? 0) > longSequence)
    return declined
  const [waiter, leaver] = [request.waiter, request.leaver].map((name) =>
    name === undefined ? undefined : line && tree.childOf(line, name),
  )
  if (request.leaver !== undefined && leaver === undefined) return declined
  // Due items precede the others, and only consumers move them.
  const mustMove = !request.hasMovedDue && delayed !== undefined && (yield* mayBeDue(delayed, stamp.timeMs))
  const free = mustMove ? 0 : Math.max(0, count - claimed)
  const counts = { of: 'take', free, waiters } as const
  if (request.waiter !== undefined && waiter === undefined) return { ...counts, outcome: 'lost' }
  const isFree =
    line !== undefined && leaver !== undefined && waiter !== undefined
      ? passesTurn(tree, line, leaver, waiter, free)
      : free > (request.reserved ?? waiters)
  if (source === undefined || !isFree) {
    if (data === undefined) return { ...counts, outcome: 'empty' }
    return { ...counts, outcome: 'joined', name: `${id}-${String(line?.creates ?? 0).padStart(10, '0')}` }
  }
  if (!isChannel) yield* sortChildren(source)
  const name = isChannel ? oldestOffer(tree, source) : firstFree(tree, source, taken, new Set(passed))
  const node = name === undefined ? undefined : tree.childOf(source, name)
  if (node === undefined || !mayReadAll(context, [node])) return declined
  return { ...counts, outcome: 'taken', name, ...(isChannel ? { value: node.copyOfData() } : { token: stamp.zxid }) }
}

/**
 * Whether `waiter` may take what was due to `leaver`. In a surge, the first waiter has always just given up, so nobody
 * would be served if its turn were lost. No waiter without a limit is passed.
 */
function passesTurn(tree: DataTree, line: Znode, leaver: Znode, waiter: Znode, free: number): boolean {
  if (free === 0 || line.numChildren < crowdMin || line.numChildren > comparedMax) return false
  let earlier = 0
  for (const [name] of line.children()) {
    const other = tree.childOf(line, name) as Znode
    if (other.czxid < leaver.czxid) earlier += 1
    else if (other.czxid < waiter.czxid && (other.dataLength > dataBytesMax || !hasLimit(other.copyOfData())))
      return false
    if (earlier >= free) return false
  }
  return true
}

/** Returns the name of the oldest child, unless that is no offer. */
function oldestOffer(tree: DataTree, offers: Znode): string | undefined {
  let oldest: { readonly name: string; readonly czxid: bigint } | undefined
  for (const [name] of offers.children()) {
    const { czxid } = tree.childOf(offers, name) as Znode
    if (oldest === undefined || czxid < oldest.czxid || (czxid === oldest.czxid && name < oldest.name))
      oldest = { name, czxid }
  }
  return oldest !== undefined && /\d{10}$/.test(oldest.name) ? oldest.name : undefined
}

/**
 * Evaluates the `handOver` operation, which takes the oldest offers of the channel at its path. It makes the reads and
 * transactions of consumers that list the offers (recipes/queues/synchronous-queue.ts), so the same permissions, quotas
 * and watches apply.
 *
 * If a consumer is in the wait queue, and in every unusual case, it changes nothing and declines.
 */
import type { Acl } from '../tree/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import type { Decider, EvaluationContext } from '../tree/evaluate.ts'
import { joinPath } from '../tree/path.ts'
import { requireIntact } from '../tree/snapshot.ts'
import type { Steps } from '../tree/steps.ts'
import type { Znode } from '../tree/znode.ts'
import { handOversMax, longSequence, writesOf } from './protocol.ts'
import { commit, foldersOf, mayReadAll } from './transactions.ts'

type Request = DecisionRequest<'handOver'>
type Answer = DecisionAnswer<'handOver'>

// These limits affect results.
/** The most offers, because each operation sorts them. */
const offersMax = 250
/** The most bytes of values in an answer, which every replica keeps until the client has received it. */
const answerBytesMax = 0x1_0000

/** The approximate number of offers that are sorted in the time of one change. */
const offersPerChange = 20
const offerName = /-(\d{10})$/

const declined: Answer = { of: 'handOver', isDeclined: true, offers: [] }

export class HandOvers implements Decider<'handOver'> {
  authorizesItems(): boolean {
    return true
  }

  *decide(
    context: EvaluationContext,
    root: string,
    request: Request,
    requested?: { readonly acl: Acl },
  ): Steps<Answer> {
    const [{ tree }, { count }] = [context, request]
    const [folder, line, receipts] = foldersOf(tree, root, 'offers', 'line', 'receipts')
    if (count > handOversMax || !mayReadAll(context, [folder, line]) || (line?.numChildren ?? 0) > 0) return declined
    if (folder === undefined || folder.numChildren === 0) return { of: 'handOver', isDeclined: false, offers: [] }
    const offers: Answer['offers'][number][] = []
    let bytes = 0
    for (const name of oldestFirst(folder).slice(0, count)) {
      const offer = tree.childOf(folder, name) as Znode
      bytes += offer.dataLength
      if (bytes > answerBytesMax || !mayReadAll(context, [offer])) break
      offers.push({ name, data: offer.copyOfData() })
    }
    if (offers.length === 0) return declined
    const answer: Answer = { of: 'handOver', isDeclined: false, offers }
    const writes = writesOf(root, request, answer)
    if (receipts === undefined) writes.unshift({ type: 'create', path: joinPath(root, 'receipts'), mode: 'container' })
    return (yield* commit(context, writes, requested)) ? answer : declined
  }

  changesOf({ count }: Request, tree: DataTree, root: string): number {
    const offered = Math.min(tree.find(joinPath(root, 'offers'))?.numChildren ?? 0, offersMax)
    return 1 + 2 * Math.min(count, offered) + Math.floor(offered / offersPerChange)
  }

  records(): [] {
    return []
  }

  restore(): void {
    requireIntact(false, 'hand-overs have no snapshot records')
  }
}

/** Returns the names of the offers. The list is empty if there are too many, or if one has no usual sequence number. */
function oldestFirst(folder: Znode): string[] {
  if (folder.numChildren > offersMax || folder.creates > longSequence) return []
  const offers = folder.childNames().map((name) => ({ name, sequence: Number(offerName.exec(name)?.[1]) }))
  if (offers.some(({ sequence }) => Number.isNaN(sequence))) return []
  return offers.sort((left, right) => left.sequence - right.sequence).map(({ name }) => name)
}

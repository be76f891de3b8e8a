/** Finds the data that a restore would leave behind, so that no ensemble starts without it in silence (rule A13). */
import { formatZxid, type Zxid } from '../../base/zxid.ts'
import { type ArchiveObject, type Chain, type Listing, listPartNames, seriesOf } from './layout.ts'
import type { Expectation } from './series.ts'

/**
 * Returns a warning if the archive has objects beyond the chain and the process's own state. Throws if they belong to a
 * series of which nothing can be restored.
 */
export function checkForGap(listing: Listing, chain: Chain | undefined, expectation: Expectation): string | undefined {
  const { mark, cluster, ownZxid } = expectation
  const end = chain !== undefined && chain.end > ownZxid ? chain.end : ownZxid
  // A mark shows that nothing was confirmed in any other directory, or on a snapshot without a head.
  const isRelevant = ({ directory, kind }: ArchiveObject): boolean =>
    mark === undefined || (kind !== 'part' && [mark.directory, `${mark.series}/${cluster}`].includes(directory))
  const beyond = listing.objects.filter((object) => object.zxid > end && isRelevant(object))
  const last = beyond.findLast(({ kind }) => kind !== 'part') ?? beyond.at(-1)
  if (last === undefined) return undefined
  const gap = `v1/${last.directory}/ has data up to zxid ${formatZxid(last.zxid)}, but ${describeMissing(listing, last, chain)}`
  const hasEarlierData = ownZxid > 0n || (chain !== undefined && seriesOf(chain.head) === seriesOf(last))
  // Parts without a head are also what a crash during the first snapshot leaves.
  if (!hasEarlierData && last.kind !== 'part')
    throw new Error(
      `${gap}. Put the missing objects back. To accept the loss, delete the objects below v1/${seriesOf(last)}/`,
    )
  return `${gap}. The new ensemble starts ${end > 0n ? `without the writes after zxid ${formatZxid(end as Zxid)}` : 'empty'}`
}

function describeMissing({ objects }: Listing, { directory }: ArchiveObject, chain: Chain | undefined): string {
  const names = new Set(objects.map(({ name }) => name))
  const head = objects.findLast((object) => object.directory === directory && object.kind === 'head')
  if (head === undefined) return 'the head of its snapshot is missing'
  const part = listPartNames(head).find((name) => !names.has(name))
  return `${part ?? `the log segment after zxid ${formatZxid(chain?.end ?? head.zxid)}`} is missing`
}

/** Throws unless a backup would replace nothing. The series of a mark without a chain holds only unfinished attempts. */
export function requireEmpty({ objects }: Listing, { mark }: Expectation): void {
  const other = objects.find((object) => seriesOf(object) !== mark?.series)
  if (other === undefined) return
  throw new Error(
    `restoreFrom needs an empty archive, but this one has objects below v1/${seriesOf(other)}/. Use a new archive name, or delete those objects`,
  )
}

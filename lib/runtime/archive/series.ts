/** Chooses the chain from which a new ensemble starts, or explains why no ensemble may start (rules A5 to A7). */
import { formatZxid, type Zxid } from '../../base/zxid.ts'
import type { ArchiveMark, Predecessor } from '../../core/lease/record.ts'
import type { ArchiveStore } from './archive-store.ts'
import {
  type Chain,
  findChain,
  findCompleteHeads,
  type Head,
  type Listing,
  requireKnownFormat,
  seriesOf,
} from './layout.ts'

interface Series {
  readonly name: string
  /** The chain of the series' latest ensemble. */
  readonly chain: Chain
  readonly head: Head
}

export interface Expectation {
  /** The mark in the lease record, or undefined if the record is missing. */
  readonly mark: ArchiveMark | undefined
  /** The ensemble in the lease record. */
  readonly cluster: string
}

export async function chooseChain(
  store: ArchiveStore,
  { mark, cluster }: Expectation,
  signal: AbortSignal,
): Promise<Chain | undefined> {
  const listing = await store.list(signal)
  requireKnownFormat(listing, mark?.series)
  const others = await readSeries(store, listing, mark?.series, signal)
  if (mark === undefined) return chooseOnlySeries(others)
  // The recorded ensemble may have finished its first snapshot without moving the mark.
  const chain = findChain(listing, `${mark.series}/${cluster}`) ?? findChain(listing, mark.directory)
  // This holds for a survivor too. With another store, it would miss the writes that were confirmed after the mark.
  if ((chain?.end ?? 0n) < mark.zxid) {
    const found = chain === undefined ? 'has no complete snapshot' : `ends at zxid ${formatZxid(chain.end)}`
    throw new Error(
      `the bootstrap lease records data up to zxid ${formatZxid(mark.zxid as Zxid)}, but v1/${mark.directory}/ ${found}. Check the archive option, or put the missing objects back. To accept the loss, delete the lease record`,
    )
  }
  const isAdopted = seriesOf(mark) !== mark.series && chain?.head.directory === mark.directory
  const rival = others.find((other) => {
    const { series, zxid = 0n } = mark.origin ?? {}
    const hasOriginGrown = !isAdopted && other.name === series && other.chain.end > zxid
    return hasOriginGrown || (chain !== undefined && continues(other, { name: mark.series, chain }))
  })
  if (rival === undefined) return chain
  throw new Error(
    `the data of the series ${mark.series} was continued elsewhere, in the series ${describe(rival)}. Stop the replicas that use it. Then delete the objects of the series that you do not want, and the lease record`,
  )
}

/** Returns the only series that no other series continues. The highest zxid does not identify the right history. */
function chooseOnlySeries(all: readonly Series[]): Chain | undefined {
  const candidates = all.filter((series) => !all.some((other) => continues(other, series)))
  if (candidates.length <= 1) return candidates[0]?.chain
  throw new Error(
    `the lease record is missing, and the archive holds several series: ${candidates.map(describe).join(', ')}. Delete the objects of the series that you do not want`,
  )
}

/** Whether a series began with everything that the `earlier` series holds. */
function continues({ head: { origin } }: Series, earlier: Pick<Series, 'name' | 'chain'>): boolean {
  return origin?.series === earlier.name && origin.zxid >= earlier.chain.end
}

/** Returns the directory with the newest complete snapshot of each series, except for the `own` series. */
export function findOtherSeries({ objects }: Listing, own: string | undefined): Map<string, string> {
  const heads = findCompleteHeads(objects.filter((object) => seriesOf(object) !== own))
  return new Map(heads.map((head) => [seriesOf(head), head.directory]))
}

async function readSeries(
  store: ArchiveStore,
  listing: Listing,
  own: string | undefined,
  signal: AbortSignal,
): Promise<Series[]> {
  const all: Series[] = []
  for (const [name, directory] of findOtherSeries(listing, own)) {
    const chain = findChain(listing, directory) as Chain
    all.push({ name, chain, head: await store.getHead(chain.head.name, signal) })
  }
  return all
}

function describe({ name, chain, head }: Series): string {
  return `v1/${name}/ (last snapshot at ${new Date(head.takenAt).toISOString()}, log up to zxid ${formatZxid(chain.end)})`
}

/** Without the old lease record, nothing shows how the archived ensemble ended, or whether it has. */
export function adoptionText({ clusterId, archivedAt = 0 }: Predecessor): string {
  return `the lease record was missing, so this ensemble started with a copy of the archive of the ensemble ${clusterId}, whose last write is from ${new Date(archivedAt).toISOString()}. Nothing is lost if that ensemble was closed and its archive is intact. If it is still running, give each environment its own archive`
}

/** Chooses the chain from which a new ensemble starts, or explains why no ensemble may start (rules A5 to A7). */
import { formatZxid, type Zxid } from '../../base/zxid.ts'
import { type ArchiveMark, backupZxid, type Predecessor } from '../../core/lease/record.ts'
import {
  type Chain,
  DamagedObject,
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
  /** The names of the heads of its complete snapshots, newest first. */
  readonly heads: readonly string[]
}

export interface Expectation {
  /** The mark in the lease record, or undefined if the record is missing. */
  readonly mark: ArchiveMark | undefined
  /** The ensemble in the lease record. */
  readonly cluster: string
  /** The last zxid of the process's own state, or 0. */
  readonly ownZxid: Zxid
}

type ReadHead = (name: string) => Promise<Head>

export async function chooseChain(
  listing: Listing,
  { mark, cluster }: Expectation,
  readHead: ReadHead,
): Promise<Chain | undefined> {
  requireKnownFormat(listing, mark?.series)
  const others = findOtherSeries(listing, mark?.series)
  if (mark === undefined) return chooseOnlySeries(others, readHead)
  // The recorded ensemble may have finished its first snapshot without moving the mark.
  const chain = findChain(listing, `${mark.series}/${cluster}`) ?? findChain(listing, mark.directory)
  // This holds for a survivor too. With another store, it would miss the writes that were confirmed after the mark.
  if (mark.zxid !== backupZxid && (chain?.end ?? 0n) < mark.zxid) {
    const found = chain === undefined ? 'has no complete snapshot' : `ends at zxid ${formatZxid(chain.end)}`
    const isUnusable = chain === undefined && listing.objects.some(({ directory }) => directory === mark.directory)
    const leftovers = isUnusable ? ` and the objects below v1/${mark.directory}/` : ''
    const backup = listing.objects.length === 0 ? '. restoreFrom also applies only without that record' : ''
    throw new Error(
      `the bootstrap lease records data up to zxid ${formatZxid(mark.zxid as Zxid)}, but v1/${mark.directory}/ ${found}. Check the archive option, or put the missing objects back. To accept the loss, delete the lease record${leftovers}${backup}`,
    )
  }
  const isAdopted = seriesOf(mark) !== mark.series && chain?.head.directory === mark.directory
  const { series, zxid = 0n } = mark.origin ?? {}
  const grownOrigin = others.find((other) => !isAdopted && other.name === series && other.chain.end > zxid)
  const rival = grownOrigin ?? (chain && (await findContinuation({ name: mark.series, chain }, others, readHead)))
  if (rival === undefined) return chain
  throw new Error(
    `the data of the series ${mark.series} was continued elsewhere, in the series ${await describe(rival, readHead)}. Stop the replicas that use it. Then delete the objects of the series that you do not want, and the lease record`,
  )
}

/** Returns the only series that no other series continues. The highest zxid does not identify the right history. */
async function chooseOnlySeries(all: readonly Series[], readHead: ReadHead): Promise<Chain | undefined> {
  const candidates: Series[] = []
  for (const series of all) if ((await findContinuation(series, all, readHead)) === undefined) candidates.push(series)
  if (candidates.length <= 1) return candidates[0]?.chain
  const descriptions = await Promise.all(candidates.map((series) => describe(series, readHead)))
  throw new Error(
    `the lease record is missing, and the archive holds several series: ${descriptions.join(', ')}. Delete the objects of the series that you do not want`,
  )
}

/** Finds a series that began with everything that the `earlier` series holds. Older series need not be readable. */
async function findContinuation(
  earlier: Pick<Series, 'name' | 'chain'>,
  all: readonly Series[],
  readHead: ReadHead,
): Promise<Series | undefined> {
  for (const series of all.filter(({ chain }) => chain.end > earlier.chain.end)) {
    const origin = (await readIntactHead(series, readHead))?.origin
    if (origin?.series === earlier.name && origin.zxid >= earlier.chain.end) return series
  }
  return undefined
}

/** Only damage is skipped. A head that cannot be downloaded may be intact, and may belong to a continuation. */
async function readIntactHead({ heads }: Series, readHead: ReadHead): Promise<Head | undefined> {
  for (const name of heads) {
    try {
      return await readHead(name)
    } catch (error) {
      if (!(error instanceof DamagedObject)) throw error
    }
  }
  return undefined
}

/** Returns each series that has a complete snapshot, except for the `own` series. */
export function findOtherSeries(listing: Listing, own: string | undefined): Series[] {
  const all = findCompleteHeads(listing.objects.filter((object) => seriesOf(object) !== own))
  return [...new Map(all.map((head) => [seriesOf(head), head.directory]))].map(([name, directory]) => ({
    name,
    chain: findChain(listing, directory) as Chain,
    heads: all
      .filter((head) => seriesOf(head) === name)
      .map((head) => head.name)
      .reverse(),
  }))
}

async function describe(series: Series, readHead: ReadHead): Promise<string> {
  const head = await readIntactHead(series, readHead)
  const snapshot = head === undefined ? 'damaged snapshot' : `last snapshot at ${new Date(head.takenAt).toISOString()}`
  return `v1/${series.name}/ (${snapshot}, log up to zxid ${formatZxid(series.chain.end)})`
}

/** Without the old lease record, nothing shows how the archived ensemble ended, or whether it has. */
export function adoptionText({ clusterId, archivedAt = 0 }: Predecessor): string {
  return `the lease record was missing, so this ensemble started with a copy of the archive of the ensemble ${clusterId}, whose last write is from ${new Date(archivedAt).toISOString()}. Nothing is lost if that ensemble was closed and its archive is intact. If it is still running, give each environment its own archive`
}

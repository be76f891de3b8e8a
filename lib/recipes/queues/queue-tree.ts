/** The node layout of a queue, and the formats of item names and ids. */
import { dueName, duePrefixOf, isItem } from '../../core/queues/protocol.ts'
import type { Stat } from '../common/nodes.ts'
import { below, childPaths } from '../common/paths.ts'

export { isItem }

export type QueuePaths = Readonly<Record<'items' | 'taken' | 'line' | 'delayed', string>>

export const queuePathsOf = (root: string): QueuePaths => childPaths(root, 'items', 'taken', 'line', 'delayed')

/** Returns the path of the ephemeral node that a consumer creates under an item to claim it. */
export const claimOn = ({ items }: QueuePaths, name: string): string => below(below(items, name), 'taken')

const priorityDigits = 9
export const priorityMax: number = 10 ** priorityDigits - 1

/** Returns the sort prefix (rank) of an item's node name: the zero-padded priority, or `i` in a FIFO queue. */
export function rankOf(priority: number | undefined): string {
  return priority === undefined ? 'i' : String(priority).padStart(priorityDigits, '0')
}

/**
 * Returns the name prefix of an item's sequential node. Sorting the node names gives the delivery order. When a delayed
 * item becomes due, its prefix includes `delayedId` and sorts ahead of the non-delayed items of the same priority.
 */
export function itemPrefix(rank: string, delayedId?: string): string {
  if (delayedId === undefined) return `${rank}-`
  return rank === 'i' ? `d-${delayedId}-` : `${rank}--${delayedId}-`
}

const delayedName = /^(\d{15})~(i|\d{9})~[\da-f]{32}$/

/**
 * A delayed item: its id, its due time in milliseconds since the Unix epoch, and the priority prefix (`rank`) that it
 * gets when it is moved into the queue.
 */
export interface Delayed {
  readonly id: string
  readonly dueAt: number
  readonly rank: string
}

/**
 * Builds the id of a delayed item. The id is also the item's node name while it is delayed, and does not change when
 * the item becomes due. `unique` is a string of 32 hexadecimal digits.
 */
export function delayedIdOf(dueAt: number, rank: string, unique: string): string {
  return `${duePrefixOf(dueAt)}~${rank}~${unique}`
}

export const isDelayed = (name: string): boolean => delayedName.test(name)

/** Parses the id of a delayed item. Returns undefined for any other id. */
export function delayedOf(id: string): Delayed | undefined {
  const match = delayedName.exec(id)
  return match === null ? undefined : { id, dueAt: Number(match[1]), rank: match[2] as string }
}

/**
 * Returns the id of a queue item, normally `<name>@<czxid>`. An item that was enqueued with a delay keeps its original
 * id, which is embedded in its node name.
 */
export function itemIdOf(name: string, czxid: bigint): string {
  return dueName.exec(name)?.[1] ?? `${name}@${czxid.toString(16)}`
}

/** Parses an id of the form `<name>@<czxid>`. Returns undefined for any other id. */
export function itemOf(id: string): { readonly name: string; readonly czxid: bigint } | undefined {
  const match = /^([^/@]+)@([\da-f]{1,16})$/.exec(id)
  return match === null ? undefined : { name: match[1] as string, czxid: BigInt(`0x${match[2]}`) }
}

/**
 * Derives an item's delivery count from its stat. Each delivery creates an ephemeral child of the item, so `cversion`
 * increases by two for every past delivery (create and delete), and by one for the current delivery.
 */
export function attemptsOf({ cversion }: Pick<Stat, 'cversion'>): number {
  return Math.ceil(cversion / 2)
}

/**
 * Counts the earlier deliveries of a taken item that failed. A delivery that ends through no fault of the item rewrites
 * the item's node, so `version` counts the others. A crash writes nothing, and therefore counts as a failure.
 */
export function countFailures(stat: Pick<Stat, 'cversion' | 'version'>): number {
  return Math.max(0, attemptsOf(stat) - 1 - stat.version)
}

/**
 * The names, limits and transactions that the operations `claim`, `lease` and `take` share with the recipes of
 * queues, channels and semaphores. They are part of the log format.
 */
import { valueOfText } from '../../base/bytes.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import { joinPath } from '../tree/path.ts'

// These limits bound the work of one entry.
/** The most children of a folder. A replica sorts them at the first claim, and keeps them sorted while claims follow. */
export const childrenMax = 250_000
/** The most claimed items. Finding the first free item compares that many names. */
const claimedMax = 10_000
/** The most items that a request lets others pass. */
export const passedMax = 1000

/** From this number on, the text order of sequential names is not their order of creation. */
export const longSequence = 1e10

/** Whether the operation serves a queue of this size. */
export const isClaimable = (items: number, claimed: number): boolean => items <= childrenMax && claimed <= claimedMax

// At the end of its counter, ZooKeeper gives negative numbers to concurrent items.
/** The name of a delayed item that has become due. It captures the item's id. */
export const dueName: RegExp = /^(?:d|\d{9}-)-(\d{15}~(?:i|\d{9})~[\da-f]{32})--?\d{10,}$/
const putName = /^(?:i|\d{9})--?\d{10,}$/

/** Whether a child of `items` or `taken` is a queue item. Any other child belongs to the application. */
export const isItem = (name: string): boolean => putName.test(name) || dueName.test(name)

/** Returns the start of the name of a delayed item with this due time. */
export const duePrefixOf = (dueAt: number): string => String(dueAt).padStart(15, '0')

/** A write of a consumer's transaction. */
export type ConsumerWrite =
  | { readonly type: 'delete'; readonly path: string }
  | {
      readonly type: 'create'
      readonly path: string
      readonly mode: 'ephemeral' | 'container'
      readonly data?: Uint8Array | undefined
    }

/** Returns the writes that claim a queue's item. */
export const claimOf = (root: string, name: string, nonce?: Uint8Array): [ConsumerWrite, ConsumerWrite] => [
  { type: 'create', path: joinPath(root, `items/${name}/taken`), mode: 'ephemeral', data: nonce },
  { type: 'create', path: joinPath(root, `taken/${name}`), mode: 'ephemeral' },
]

/** Returns the writes that take a channel's value. The receipt is a container, so that it cannot outlast a dead producer. */
export const handOverOf = (root: string, name: string): [ConsumerWrite, ConsumerWrite] => [
  { type: 'delete', path: joinPath(root, `offers/${name}`) },
  { type: 'create', path: joinPath(root, `receipts/${name}`), mode: 'container' },
]

/**
 * The outcome of a `take` operation:
 *
 * - `taken`: the consumer has an item or a value, and its waiter is deleted.
 * - `joined`: the consumer has a new waiter.
 * - `empty`: nothing is free for the consumer.
 * - `lost`: the consumer's waiter does not exist.
 * - `declined`: nothing has changed, and the consumer must use ordinary reads and writes.
 */
export type TakeOutcome = 'taken' | 'joined' | 'empty' | 'lost' | 'declined'

/** The length from which a wait queue is crowded, so that a waiter that gives up may pass its turn on. */
export const crowdMin = 8

/** Whether the data of a waiter says that its call has a timeout or a signal. */
export const hasLimit = (data: Uint8Array | undefined): boolean =>
  decoder.decode(data?.subarray(0, 16)) === '{"hasLimit":true'

/** Encodes a semaphore's number of permits as the start of a waiter's or lease's name. */
export const tagOf = (permits: number): string => Math.min(permits, 0xffff_ffff).toString(16).padStart(8, '0')

/**
 * Returns the path of a lease that the operation creates. Its sequence number is 0, so that a caller that validates its
 * own lease counts this one as earlier.
 */
export const leasePathOf = (root: string, id: string): string => joinPath(root, `leases/${id}-0000000000`)

const decoder = new TextDecoder()

/** Returns the size that `resize` has stored in a semaphore's node. Any other data belongs to the application. */
export function storedPermitsIn(data: Uint8Array | undefined): number | undefined {
  if (data === undefined || data.length === 0) return undefined
  try {
    const { permits } = JSON.parse(decoder.decode(data)) as { readonly permits?: number }
    return Number.isSafeInteger(permits) && (permits as number) > 0 ? permits : undefined
  } catch {
    return undefined
  }
}

/** Returns the writes that an operation has made, apart from the creation of a folder. */
export function writesOf(root: string, request: DecisionRequest, answer: DecisionAnswer): ConsumerWrite[] {
  const leave = (waiter: string | undefined): ConsumerWrite[] =>
    waiter === undefined ? [] : [{ type: 'delete', path: joinPath(root, `line/${waiter}`) }]
  if (request.of === 'claim' && answer.of === 'claim' && answer.name !== undefined)
    return [...claimOf(root, answer.name, request.nonce), ...leave(request.waiter)]
  if (request.of === 'take' && answer.of === 'take') {
    const { outcome, name = '' } = answer
    const left = outcome === 'declined' ? [] : leave(request.leaver)
    if (outcome === 'joined')
      return [{ type: 'create', path: joinPath(root, `line/${name}`), mode: 'ephemeral', data: request.data }, ...left]
    if (outcome !== 'taken') return left
    const taking = request.isChannel ? handOverOf(root, name) : claimOf(root, name, valueOfText(`"${request.id}"`))
    return [...taking, ...leave(request.waiter), ...left]
  }
  if (request.of !== 'lease' || answer.of !== 'lease' || answer.token === undefined) return []
  const path = leasePathOf(root, request.id)
  return [{ type: 'create', path, mode: 'ephemeral', data: request.data }, ...leave(request.waiter)]
}

/**
 * A cached listing of a wait queue, shared by all waiters of one session. If every waiter listed the queue itself at
 * every release, the total work would be quadratic in the queue's length.
 *
 * A new waiter always gets the highest sequence number, so a waiter never gains predecessors. Any listing that was read
 * after a waiter was created therefore contains every node that can block it.
 */

import type { RecipeSession } from '../../api/recipe-context.ts'
import { ignoring } from '../../base/errors.ts'
import { untilAborted } from '../../system/bounded-waits.ts'
import { sequenceOf } from './sequences.ts'

/** The name and czxid of a waiter node. */
export interface WaiterId {
  readonly name: string
  readonly token: bigint
}

/** A node that blocks later waiters. */
interface Predecessor {
  readonly name: string
  readonly sequence: number
}

interface Listing {
  /** The zxid of the last change to the children, or 0 if the parent node does not exist. */
  readonly pzxid: bigint
  readonly names: ReadonlySet<string>
  /** The blocking nodes that are not known to be deleted, sorted by sequence number. */
  readonly predecessors: Predecessor[]
}

export class WaitQueueOrder {
  readonly session: RecipeSession
  readonly queuePath: string
  readonly #waitsFor: (name: string) => boolean
  #listing: Listing = { pzxid: 0n, names: new Set(), predecessors: [] }
  #reading: Promise<Listing> | undefined
  #ahead: Promise<Listing | undefined> | undefined

  constructor(session: RecipeSession, queuePath: string, waitsFor: (name: string) => boolean) {
    this.session = session
    this.queuePath = queuePath
    this.#waitsFor = waitsFor
  }

  /**
   * Starts a listing for the next `read`. Call it right after requesting a waiter's node: a session responds in order,
   * so the listing contains the node, and a remote client saves a round trip.
   */
  listAhead(): void {
    // Wait for a microtask, so that the listing also contains the nodes of concurrent calls.
    this.#ahead = Promise.resolve()
      .then(() => this.#list())
      .catch(() => undefined)
  }

  /**
   * Lists the wait queue, unless the cached listing was read after the waiter's node was created. Resolves with whether
   * the new listing contains the waiter, or with undefined if the cached listing was used.
   */
  async read({ name, token }: WaiterId, signal: AbortSignal | undefined): Promise<boolean | undefined> {
    const ahead = this.#ahead
    this.#ahead = undefined
    const early = ahead && (await untilAborted(ahead, signal))
    if (early !== undefined && early.pzxid >= token) return early.names.has(name)
    if (this.#listing.pzxid >= token) return undefined
    // Concurrent waiters share one listing. A listing that is already in flight may predate this waiter and must then
    // be repeated.
    const isUnderWay = this.#reading !== undefined
    let listing = await untilAborted(this.#list(), signal)
    if (isUnderWay && listing.pzxid < token) listing = await untilAborted(this.#list(), signal)
    return listing.names.has(name)
  }

  /** Lists the wait queue again. Resolves with whether the listing contains the waiter. */
  async refresh({ name }: WaiterId, signal: AbortSignal | undefined): Promise<boolean> {
    return (await untilAborted(this.#list(), signal)).names.has(name)
  }

  /** Returns the waiter's nearest predecessor that is not known to be deleted. Call `read` first. */
  before({ name }: WaiterId): Predecessor | undefined {
    const own = Number(sequenceOf(name))
    return this.#listing.predecessors.findLast(({ sequence }) => sequence < own)
  }

  /** Removes a deleted node from the cached listing. */
  noteGone(node: Predecessor): void {
    const { predecessors } = this.#listing
    const index = predecessors.indexOf(node)
    if (index !== -1) predecessors.splice(index, 1)
  }

  #list(): Promise<Listing> {
    this.#reading ??= this.#listNow().finally(() => {
      this.#reading = undefined
    })
    return this.#reading
  }

  async #listNow(): Promise<Listing> {
    const found = await this.session.getChildren(this.queuePath).catch(ignoring('COORD_NO_NODE'))
    const children = found?.children ?? []
    const predecessors = children.filter(this.#waitsFor).map((name) => ({ name, sequence: Number(sequenceOf(name)) }))
    predecessors.sort((a, b) => a.sequence - b.sequence)
    this.#listing = { pzxid: found?.stat.pzxid ?? 0n, names: new Set(children), predecessors }
    return this.#listing
  }
}

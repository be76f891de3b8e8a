/**
 * Ends a client's lost session before its next session opens. A new leader gives every session a full timeout, so
 * after a loss of quorum the lost session's ephemeral nodes would otherwise block their own client.
 *
 * Invariant: no process relies on a session that is ended here (design D9).
 *
 * - Only the client names its predecessor, after it has aborted the session's locks in the application's thread. The
 *   host cannot decide this, because a remote client's lease outlasts its connection.
 * - A session that was taken over is left alone. The expiry names the generation that was checked, so the state
 *   machine ignores it if a takeover commits first.
 */

import type { Zxid } from '../../base/zxid.ts'
import type { ExpireSessionRequest } from '../../core/tree/operation.ts'
import { erase, insert } from '../../core/tree/path-index.ts'
import type { SessionId } from '../../core/tree/session-id.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { SessionOpening } from '../../ports/session-link.ts'
import type { Replica } from '../replica.ts'

/**
 * A lost session keeps its ephemeral nodes until its aborted callbacks have settled or the leader expires it. It keeps
 * them for at least this long after the loss, for work that the library cannot see, such as under `lock()`.
 */
const stopMs = 1000
const pollMs = 100

interface Successor {
  readonly options: Pick<SessionOpening, 'isStopping' | 'requestTimeoutMs'>
  predecessorZxid: Zxid | undefined
  openIfReady(): void
}

interface Predecessor {
  readonly id: SessionId
  readonly passwordHash: Uint8Array
  /** Set while the session's callbacks are given time to stop. */
  stopTimer?: Timer | undefined
  /** The generation whose expiry was submitted to the current leader. */
  expiringGeneration?: number | undefined
}

export class Predecessors {
  readonly #clock: Clock
  readonly #replica: Replica
  readonly #submit: (request: ExpireSessionRequest) => void
  readonly #bySuccessor = new Map<Successor, Predecessor>()
  readonly #successors = new Map<SessionId, Set<Successor>>()

  constructor(clock: Clock, replica: Replica, submit: (request: ExpireSessionRequest) => void) {
    this.#clock = clock
    this.#replica = replica
    this.#submit = submit
  }

  add(successor: Successor, id: SessionId, passwordHash: Uint8Array, lostAt: number): void {
    const predecessor: Predecessor = { id, passwordHash }
    this.#bySuccessor.set(successor, predecessor)
    insert(this.#successors, id, successor)
    this.#awaitStop(successor, predecessor, Math.min(lostAt, this.#clock.now()))
  }

  #awaitStop(successor: Successor, predecessor: Predecessor, lostAt: number): void {
    const { isStopping, requestTimeoutMs } = successor.options
    // The minimum alone must not make the successor's calls time out.
    const minimumMs = Math.min(stopMs, requestTimeoutMs / 2)
    const leftMs = isStopping?.() === true ? pollMs : Math.ceil(lostAt + minimumMs - this.#clock.now())
    predecessor.stopTimer = undefined
    if (leftMs <= 0) return
    predecessor.stopTimer = this.#clock.setTimer(Math.min(leftMs, pollMs), () => {
      this.#awaitStop(successor, predecessor, lostAt)
      successor.openIfReady()
    })
  }

  delete(successor: Successor): void {
    const predecessor = this.#bySuccessor.get(successor)
    if (predecessor === undefined) return
    predecessor.stopTimer?.cancel()
    this.#bySuccessor.delete(successor)
    erase(this.#successors, predecessor.id, successor)
  }

  /** Whether the session is waiting for its predecessor to end. */
  isDelaying(successor: Successor): boolean {
    return this.#bySuccessor.has(successor)
  }

  /**
   * Submits the predecessor's expiry if it is due, and returns whether the successor may open. The replica must have
   * applied the successor's creation, or it may not contain the predecessor yet.
   */
  tryEnd(successor: Successor): boolean {
    const predecessor = this.#bySuccessor.get(successor)
    if (predecessor === undefined) return true
    const { id, passwordHash, stopTimer, expiringGeneration } = predecessor
    const { sessions, tree } = this.#replica.state
    const session = sessions.get(id)
    // Only a client's own attachments set `endsWithLife`. The owner id would not reveal a takeover by the same process.
    if (session?.owner?.endsWithLife !== true || !sessions.isOwn(id, passwordHash)) {
      this.delete(successor)
      return true
    }
    const request = { type: 'expireSession', session: id, generation: session.generation } as const
    const isDue = stopTimer === undefined || tree.ephemeralCount(id) === 0
    if (isDue && expiringGeneration !== session.generation && sessions.isExpirable(request)) {
      predecessor.expiringGeneration = session.generation
      successor.predecessorZxid = this.#replica.state.lastZxid
      this.#submit(request)
    }
    return false
  }

  /** Called after an entry has attached, released or ended a session. */
  onChanged(id: SessionId): void {
    for (const successor of [...(this.#successors.get(id) ?? [])]) successor.openIfReady()
  }

  /** Called under a new leader, which may not have received the submitted expiries. */
  onResumed(): void {
    for (const predecessor of this.#bySuccessor.values()) predecessor.expiringGeneration = undefined
  }
}

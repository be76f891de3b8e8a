/**
 * Ends a client's lost sessions on behalf of its next session. A new leader gives every session a full timeout, so
 * after a loss of quorum a lost session's ephemeral nodes would otherwise block their own client.
 *
 * Invariant: no process relies on a session that is ended here (design D9).
 *
 * - Only the client names its predecessors, after it has aborted their locks in the application's thread. The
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
  readonly options: Pick<SessionOpening, 'isStopping'>
  predecessorZxid: Zxid | undefined
  advance(): void
}

interface Predecessor {
  readonly id: SessionId
  readonly passwordHash: Uint8Array
  /** The generation whose expiry was submitted to the current leader. */
  expiringGeneration?: number | undefined
}

interface Wait {
  readonly predecessors: Set<Predecessor>
  /** Set while the callbacks of the predecessors are given time to stop. */
  stopTimer?: Timer | undefined
}

export class LostSessions {
  readonly #clock: Clock
  readonly #replica: Replica
  readonly #submit: (request: ExpireSessionRequest) => void
  readonly #bySuccessor = new Map<Successor, Wait>()
  readonly #successors = new Map<SessionId, Set<Successor>>()

  constructor(clock: Clock, replica: Replica, submit: (request: ExpireSessionRequest) => void) {
    this.#clock = clock
    this.#replica = replica
    this.#submit = submit
  }

  add(successor: Successor, predecessors: readonly Predecessor[], lostAt: number): void {
    const wait: Wait = { predecessors: new Set(predecessors) }
    this.#bySuccessor.set(successor, wait)
    for (const { id } of predecessors) insert(this.#successors, id, successor)
    this.#awaitStop(successor, wait, Math.min(lostAt, this.#clock.now()))
  }

  #awaitStop(successor: Successor, wait: Wait, lostAt: number): void {
    const leftMs = successor.options.isStopping?.() === true ? pollMs : Math.ceil(lostAt + stopMs - this.#clock.now())
    wait.stopTimer = undefined
    if (leftMs <= 0) return
    wait.stopTimer = this.#clock.setTimer(Math.min(leftMs, pollMs), () => {
      this.#awaitStop(successor, wait, lostAt)
      successor.advance()
    })
  }

  delete(successor: Successor): void {
    const wait = this.#bySuccessor.get(successor)
    if (wait === undefined) return
    wait.stopTimer?.cancel()
    this.#bySuccessor.delete(successor)
    for (const { id } of wait.predecessors) erase(this.#successors, id, successor)
  }

  /**
   * Submits the expiries that are due. Returns `ending` if only their commits are outstanding, and `kept` if a
   * predecessor must stay for now. The replica must have applied the successor's attachment, or it may not contain the
   * predecessors yet.
   */
  tryEnd(successor: Successor): 'ended' | 'ending' | 'kept' {
    const wait = this.#bySuccessor.get(successor)
    if (wait === undefined) return 'ended'
    const { sessions, tree, lastZxid } = this.#replica.state
    let isKept = false
    for (const predecessor of wait.predecessors) {
      const { id, passwordHash, expiringGeneration } = predecessor
      const session = sessions.get(id)
      // Only a client's own attachments set `endsWithLife`. The owner id would not reveal a takeover by the same process.
      if (session?.owner?.endsWithLife !== true || !sessions.hasPassword(id, passwordHash)) {
        wait.predecessors.delete(predecessor)
        erase(this.#successors, id, successor)
        continue
      }
      const request = { type: 'expireSession', session: id, generation: session.generation } as const
      const isDue = wait.stopTimer === undefined || tree.ephemeralCount(id) === 0
      if (!isDue || !sessions.isExpirable(request)) isKept = true
      else if (expiringGeneration !== session.generation) {
        predecessor.expiringGeneration = session.generation
        successor.predecessorZxid = lastZxid
        this.#submit(request)
      }
    }
    if (wait.predecessors.size > 0) return isKept ? 'kept' : 'ending'
    this.delete(successor)
    return 'ended'
  }

  /** Called after an entry has attached, released or ended a session. */
  onChanged(id: SessionId): void {
    for (const successor of [...(this.#successors.get(id) ?? [])]) successor.advance()
  }

  /** Called under a new leader, which may not have received the submitted expiries. */
  onResumed(): void {
    for (const { predecessors } of this.#bySuccessor.values())
      for (const predecessor of predecessors) predecessor.expiringGeneration = undefined
  }
}

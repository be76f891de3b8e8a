/**
 * Tracks the zxid through which the archive is *confirmed*, and the calls that wait for it (rule A3). Every later
 * ensemble has the confirmed entries. The leader advances the zxid, and reports it to the members that query it.
 */
import type { ErrorCode } from '../../base/errors.ts'
import { oneLine } from '../../base/foreign-text.ts'
import { epochOf, type Zxid, zxidZero } from '../../base/zxid.ts'
import type { ArchiveMark } from '../../core/lease/record.ts'
import type { Peer } from '../../core/peer.ts'
import type { MemberId } from '../../core/zab/configuration.ts'
import type { Message, MessageOf } from '../../core/zab/message.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { Archiver } from './archiver.ts'
import { isLeading } from './source.ts'

export interface ConfirmationsContext {
  readonly clock: Clock
  /** Undefined without the `archive` option. Such a member only tells its followers that it does not archive. */
  readonly archiver: Archiver | undefined
  readonly peer: () => Peer
  readonly send: (to: MemberId, message: Message) => void
  /** The mark in this process's last renewal of the lease, while that renewal is valid. */
  readonly renewedMark: () => ArchiveMark | undefined
}

export interface ArchiveWaiter {
  /** Whether to give up when a call to the archive fails. */
  readonly yields: boolean
  readonly settle: (error?: { readonly code: ErrorCode; readonly reason: string }) => void
}

const queryMs = 1000

export class Confirmations {
  /** The last time at which this member began to lead, or heard from a member that has an archive. */
  queriedAt = 0
  readonly #context: ConfirmationsContext
  #confirmed = zxidZero
  /** The local waiters and their zxids, in ascending order. */
  readonly #waiters = new Map<ArchiveWaiter, Zxid>()
  /** The highest zxid that a local waiter has needed. */
  #wanted = zxidZero
  /** The zxid that each follower is waiting for. */
  readonly #followers = new Map<MemberId, Zxid>()
  #report: MessageOf<'archiveReport'> | undefined
  #timer: Timer | undefined

  constructor(context: ConfirmationsContext) {
    this.#context = context
  }

  /** Why the ensemble does not write to the archive, or undefined if it does. */
  get inactivity(): string | undefined {
    return this.#report?.isActive === false ? 'the leader was started without the archive option' : undefined
  }

  /** Why the leader's last call to the archive has failed. */
  get failure(): string | undefined {
    return isLeading(this.#context.peer()) ? this.#context.archiver?.failure : this.#report?.failure
  }

  get lagMs(): number {
    return this.#context.archiver?.lagMs ?? 0
  }

  get confirmed(): Zxid {
    return this.#confirmed
  }

  /** Whether any member is waiting for entries that have not been uploaded. */
  get isAwaited(): boolean {
    const uploaded = this.#context.archiver?.mark?.zxid ?? zxidZero
    const wanted = [this.#waiters.size > 0 ? this.#wanted : zxidZero, ...this.#followers.values()]
    return wanted.some((zxid) => zxid > uploaded)
  }

  /** Settles the waiter once everything that this member has applied is confirmed. Returns a function that cancels it. */
  wait(waiter: ArchiveWaiter): () => void {
    const zxid = this.#context.peer().state.lastZxid
    const obstacle = this.#findObstacle(waiter)
    if (obstacle !== undefined || zxid <= this.#confirmed) {
      waiter.settle(obstacle)
      return () => {}
    }
    const isNew = this.#waiters.size === 0 || zxid !== this.#wanted
    this.#waiters.set(waiter, zxid)
    this.#wanted = zxid
    if (isLeading(this.#context.peer())) this.#context.archiver?.wake()
    else if (isNew) this.#query()
    return () => this.#waiters.delete(waiter)
  }

  start(): void {
    if (this.#context.archiver === undefined) return
    this.#timer = this.#context.clock.setTimer(queryMs, () => this.start())
    this.#query()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  onServingChanged(): void {
    this.queriedAt = this.#context.clock.now()
    this.#followers.clear()
    this.#report = undefined
    this.#query()
  }

  onMessage(from: MemberId, message: MessageOf<'archiveQuery' | 'archiveReport'>): void {
    const peer = this.#context.peer()
    if (message.type === 'archiveReport') {
      this.#report = { ...message, failure: message.failure && oneLine(message.failure) }
      if (this.#context.archiver !== undefined) this.#context.archiver.leaderLagMs = message.lagMs
      this.#confirm(message.confirmed)
      // Keep the unarchived entries, so that this member needs no snapshot if it becomes the leader.
      peer.zab.log.keptAfter = message.isActive ? this.#confirmed : undefined
      return
    }
    if (!isLeading(peer)) return
    this.queriedAt = this.#context.clock.now()
    this.#followers.set(from, message.wanted)
    if (message.wanted > this.#confirmed) this.#context.archiver?.wake()
    this.#sendReport(from)
  }

  /**
   * Confirms the uploaded entries on the leader. Its renewal is still valid, so a replacement lists the archive later.
   * That renewal has a mark of this epoch, which no other directory and no other store can satisfy.
   */
  update(): void {
    const { archiver, peer, renewedMark } = this.#context
    if (archiver === undefined || !isLeading(peer())) return
    const uploaded = (archiver.mark?.zxid ?? zxidZero) as Zxid
    const marked = (renewedMark()?.zxid ?? zxidZero) as Zxid
    const { epoch } = peer().status
    this.#confirm(epochOf(marked) === epoch && epochOf(uploaded) === epoch ? uploaded : zxidZero)
    for (const follower of [...this.#followers.keys()]) this.#sendReport(follower)
  }

  #confirm(zxid: Zxid): void {
    if (zxid > this.#confirmed) this.#confirmed = zxid
    const isHealthy = this.failure === undefined && this.inactivity === undefined
    for (const [waiter, needed] of this.#waiters) {
      const isConfirmed = needed <= this.#confirmed
      if (!isConfirmed && isHealthy) break
      const obstacle = isConfirmed ? undefined : this.#findObstacle(waiter)
      if (!isConfirmed && obstacle === undefined) continue
      this.#waiters.delete(waiter)
      waiter.settle(obstacle)
    }
  }

  #findObstacle({ yields }: ArchiveWaiter): Parameters<ArchiveWaiter['settle']>[0] {
    const reason = this.inactivity ?? (yields ? this.failure : undefined)
    return reason === undefined ? undefined : { code: 'COORD_ARCHIVE_UNAVAILABLE', reason }
  }

  #query(): void {
    const { archiver, peer, send } = this.#context
    const { role } = peer().zab
    if (archiver === undefined || role.name !== 'following' || !peer().status.serving) return
    send(role.leader.id, { type: 'archiveQuery', wanted: this.#waiters.size > 0 ? this.#wanted : zxidZero })
  }

  #sendReport(to: MemberId): void {
    const { archiver, send } = this.#context
    const { failure, lagMs } = this
    const confirmed = this.#confirmed
    if ((this.#followers.get(to) as Zxid) <= confirmed) this.#followers.delete(to)
    send(to, { type: 'archiveReport', confirmed, isActive: archiver !== undefined, lagMs, failure })
  }
}

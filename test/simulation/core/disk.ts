/**
 * A member's virtual disk. Changes become durable atomically, in order and after a delay. A crash preserves a prefix of
 * the pending changes, or nothing if the member is volatile.
 */

import { type Zxid, zxidZero } from '../../../lib/base/zxid.ts'
import type { PeerStart } from '../../../lib/core/peer.ts'
import type { SnapshotRecord } from '../../../lib/core/tree/operation.ts'
import { type Batch, lastOf } from '../../../lib/core/zab/batch.ts'
import type { MemberRecord } from '../../../lib/core/zab/configuration.ts'
import type { ClockBound } from '../../../lib/core/zab/log-clock.ts'
import type { Epochs, MembershipState } from '../../../lib/core/zab/membership-state.ts'
import type { PersistChange } from '../../../lib/core/zab/output.ts'
import type { CoreSnapshot, SnapshotHead } from '../../../lib/core/zab/state-machine.ts'
import { stateFrom } from '../../unit/core/tree/state.ts'
import { Violation } from './invariants/invariant.ts'

/** A snapshot as stored on disk. */
export interface StoredSnapshot extends SnapshotHead {
  readonly records: readonly SnapshotRecord[]
}

/** A pending disk write: a change from the core, or a checkpoint from the runtime. */
export interface DiskJob {
  readonly token: number | undefined
  readonly change: Omit<PersistChange, 'install'> & {
    readonly install?: StoredSnapshot | undefined
    readonly checkpoint?: StoredSnapshot | undefined
  }
}

/** Reads a whole snapshot at once, because a virtual disk does not need to yield. */
export function readOut({ zxid, configurations, marks, state }: CoreSnapshot): StoredSnapshot {
  return { zxid, configurations, marks, records: state.take(Number.POSITIVE_INFINITY) }
}

/** The disk job for a change that the core persists. */
export function jobOf(token: number, change: PersistChange): DiskJob {
  return { token, change: { ...change, install: change.install && readOut(change.install) } }
}

/** The durable contents of a disk. */
export class DiskImage {
  epochs: Epochs | undefined
  membershipState: MembershipState | undefined
  soleStarts: PersistChange['soleStarts']
  snapshot: StoredSnapshot | undefined
  /** The stored doubt, as the runtime records it (runtime/store/doubt-note.ts). */
  doubtedAt: Zxid | undefined
  /** The log clock bound relative to world time, which all processes on a machine can read. */
  clock: ClockBound | undefined
  /** The log after the checkpoint. */
  batches: Batch[] = []
  readonly #ends = new Set<Zxid>()

  /** Clones the image for simulations that branch (test/simulation/search). */
  copy(): DiskImage {
    const copy = new DiskImage()
    copy.epochs = this.epochs
    copy.membershipState = this.membershipState
    copy.soleStarts = this.soleStarts
    copy.snapshot = this.snapshot
    copy.doubtedAt = this.doubtedAt
    copy.clock = this.clock
    copy.batches = [...this.batches]
    for (const end of this.#ends) copy.#ends.add(end)
    return copy
  }

  get lastZxid(): Zxid {
    const last = this.batches.at(-1)
    return last === undefined ? (this.snapshot?.zxid ?? zxidZero) : lastOf(last)
  }

  holds(zxid: Zxid): boolean {
    return zxid <= (this.snapshot?.zxid ?? zxidZero) || this.#ends.has(zxid)
  }

  apply({ change }: DiskJob): void {
    const { truncateAfter, install, append, checkpoint } = change
    if (truncateAfter !== undefined) {
      if (truncateAfter < (this.snapshot?.zxid ?? zxidZero)) {
        throw new Violation('CommittedLogDurability', 'the log is cut below the checkpoint')
      }
      // A crash after such a write would leave a store that looks like an old copy (`isBehind`).
      if (this.epochs === undefined || this.epochs.accepted <= this.epochs.current) {
        throw new Violation('Marks', 'the log is cut before a later epoch has been accepted')
      }
      this.#keep((end) => end <= truncateAfter)
      if (this.lastZxid !== truncateAfter) throw new Violation('Disk', 'the log is cut where no batch ends')
    }
    if (install !== undefined) {
      this.snapshot = install
      this.#keep(() => false)
    }
    if (append !== undefined) {
      if (append.previous !== this.lastZxid) throw new Violation('Disk', 'a hole in the log')
      this.batches.push(append)
      this.#ends.add(lastOf(append))
    }
    if (checkpoint !== undefined && checkpoint.zxid >= (this.snapshot?.zxid ?? zxidZero)) {
      if (checkpoint.zxid > this.lastZxid) throw new Violation('Disk', 'a checkpoint is ahead of the log')
      this.snapshot = checkpoint
      this.#keep((end) => end > checkpoint.zxid)
      // Members only checkpoint sound states, so a checkpoint clears the doubt.
      this.doubtedAt = undefined
    }
    if (change.doubtedAt !== undefined && change.doubtedAt !== zxidZero) this.doubtedAt = change.doubtedAt
    if (change.clock !== undefined) this.clock = change.clock
    if (change.epochs !== undefined) this.epochs = change.epochs
    if (change.soleStarts !== undefined) this.soleStarts = change.soleStarts
    if (change.membershipState !== undefined) this.membershipState = change.membershipState
  }

  #keep(isKept: (end: Zxid) => boolean): void {
    this.batches = this.batches.filter((batch) => isKept(lastOf(batch)))
    for (const end of this.#ends) if (!isKept(end)) this.#ends.delete(end)
  }

  startOf(self: MemberRecord): PeerStart {
    return {
      self,
      epochs: this.epochs,
      membershipState: this.membershipState,
      configurations: this.snapshot?.configurations,
      watermarks: this.snapshot?.marks,
      soleStarts: this.soleStarts,
      state: this.snapshot === undefined ? undefined : stateFrom(this.snapshot.records),
      batches: [...this.batches],
      doubtedAt: this.doubtedAt,
    }
  }
}

export class Disk {
  image: DiskImage = new DiskImage()
  /** If set, runs instead of the completion of the next commit. */
  failNext: (() => void) | undefined
  readonly #queue: DiskJob[] = []
  #isBusy = false

  /** The number of changes that are not durable yet. */
  get backlog(): number {
    return this.#queue.length
  }

  /** Queues a change. `later` runs an action after this disk's delay, unless the member has crashed. */
  write(job: DiskJob, later: (action: () => void) => void, done: (job: DiskJob) => void): void {
    this.#queue.push(job)
    if (!this.#isBusy) this.#run(later, done)
  }

  /** Writes all queued changes in one group commit, as the runtime does. */
  #run(later: (action: () => void) => void, done: (job: DiskJob) => void): void {
    this.#isBusy = true
    const count = this.#queue.length
    later(() => {
      const { failNext } = this
      this.failNext = undefined
      if (failNext !== undefined) {
        failNext()
        return
      }
      const jobs = this.#queue.splice(0, count)
      for (const job of jobs) this.image.apply(job)
      this.#isBusy = false
      if (this.#queue.length > 0) this.#run(later, done)
      for (const job of jobs) done(job)
    })
  }

  /** Simulates a power failure in which only the first `kept` queued changes become durable. */
  crash(kept: number): void {
    this.failNext = undefined
    for (const job of this.#queue.splice(0, this.#queue.length).slice(0, kept)) this.image.apply(job)
    this.#isBusy = false
  }

  wipe(): void {
    this.#queue.length = 0
    this.#isBusy = false
    this.image = new DiskImage()
  }
}

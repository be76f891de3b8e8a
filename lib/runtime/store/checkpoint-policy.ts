/**
 * Decides when a durable member writes a checkpoint. Frequent checkpoints are expensive for a large state, while
 * infrequent checkpoints leave a long log to replay on restart. A checkpoint is therefore due when the log reaches a
 * fixed fraction of the state's size, in entries or in bytes. Minimum thresholds apply to small states.
 *
 * The policy bounds both costs. While a tree is being populated, all checkpoints together write four to five times its
 * final size. A restart replays about one log entry per three state records (or the minimum threshold), plus the
 * entries that arrived during the last checkpoint. The thresholds are lower while the write rate is low, because most
 * restarts happen in such periods.
 *
 * A log of few entries with many changes each is slow to replay too. While a member starts, each change therefore counts
 * as an entry. Later changes do not, because that would make batched writes pay for more checkpoints.
 *
 * As in ZooKeeper, each member lowers the thresholds by a different jitter for each checkpoint, so that the members do
 * not all checkpoint at the same time.
 */
import { stableHash } from '../../base/stable-hash.ts'

interface CheckpointLimits {
  /** The number of log entries at which a checkpoint is due. */
  readonly checkpointEntries: number
  /** The log size in bytes at which a checkpoint is due. */
  readonly checkpointBytes: number
  /**
   * Scales the limits for large states. The entry limit is at least this fraction of the state's record count, and the
   * byte limit is at least this fraction of the last checkpoint's size.
   */
  readonly checkpointShare: number
  /** The maximum jitter, as a fraction by which the limits may be lowered. */
  readonly checkpointSpread: number
  /** While the write rate is low, a checkpoint is already due at this fraction of the entry and byte limits. */
  readonly checkpointQuietShare: number
}

export interface LogSize {
  readonly entries: number
  readonly bytes: number
}

export class CheckpointPolicy {
  readonly #limits: CheckpointLimits
  readonly #member: string
  #begun = 0
  /**
   * The next checkpoint is due at this fraction of the limits. The fraction includes jitter, so that members do not
   * checkpoint simultaneously.
   */
  #share: number
  /** The number of entries applied since the last checkpoint started. */
  #entries = 0
  #bytes: number
  /** The size of the log when the member began to serve. Undefined until then, and zero once a checkpoint has begun. */
  #startLog: LogSize | undefined
  #isDemanded = false
  #isPaused = false

  /** `member` seeds the jitter and must differ between members. `logBytes` is the size of the existing log. */
  constructor(limits: CheckpointLimits, member: string, logBytes = 0) {
    this.#limits = limits
    this.#member = member
    this.#share = this.#nextShare()
    this.#bytes = logBytes
  }

  noteApplied(): void {
    this.#entries += 1
  }

  /** Counts an entry's tree changes, except the first, which `noteApplied` counts. */
  noteChanged(count: number): void {
    if (this.#startLog === undefined) this.#entries += count - 1
  }

  noteServing(): void {
    this.#startLog ??= this.#log
  }

  noteAppended(bytes: number): void {
    this.#bytes += bytes
  }

  /** Makes a checkpoint due regardless of the limits, because the store's current contents cannot be trusted. */
  demand(): void {
    this.#isDemanded = true
  }

  /** From now on, only `demand` makes a checkpoint due. */
  pause(): void {
    this.#isPaused = true
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /**
   * Whether a checkpoint is due.
   * @param records The number of records that the checkpoint would contain.
   * @param bytes The size of the last checkpoint, or 0 if there is none.
   * @param isQuiet Whether the write rate is low.
   */
  isDue(records: number, bytes: number, isQuiet: boolean = false): boolean {
    if (this.#isDemanded || this.#isPaused) return this.#isDemanded
    const share = isQuiet ? this.#share * this.#limits.checkpointQuietShare : this.#share
    return this.isLong(this.#log, records, bytes, share)
  }

  /** Whether a checkpoint was already due when the member began to serve. See `isDue`. */
  wasDueAtStart(records: number, bytes: number): boolean {
    return this.isLong(this.#startLog ?? this.#log, records, bytes)
  }

  get #log(): LogSize {
    return { entries: this.#entries, bytes: this.#bytes }
  }

  /** Whether a log of this size makes a checkpoint due. See `isDue`. */
  isLong(log: LogSize, records: number, bytes: number, share: number = this.#share): boolean {
    const { checkpointEntries, checkpointBytes, checkpointShare } = this.#limits
    return (
      log.entries >= share * Math.max(checkpointEntries, records * checkpointShare) ||
      log.bytes >= share * Math.max(checkpointBytes, bytes * checkpointShare)
    )
  }

  begin(): void {
    this.#entries = 0
    this.#bytes = 0
    this.#startLog = { entries: 0, bytes: 0 }
    this.#isDemanded = false
    this.#begun += 1
    this.#share = this.#nextShare()
  }

  #nextShare(): number {
    return 1 - this.#limits.checkpointSpread * (stableHash(`${this.#member} ${this.#begun}`) / 2 ** 32)
  }
}

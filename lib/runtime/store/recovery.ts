/**
 * Builds the core's initial state from the store's contents. The state is built while the checkpoint is streamed in,
 * and is decoded in slices so that a large store does not block the application's event loop. Inconsistent contents
 * cause COORD_STORE_DAMAGED.
 */
import { epochOf } from '../../base/zxid.ts'
import type { PeerStart } from '../../core/peer.ts'
import { ReplicatedState } from '../../core/state/apply.ts'
import { TreeRestoration } from '../../core/state/restoration.ts'
import { type Batch, countOf, lastOf, packed } from '../../core/zab/batch.ts'
import type { SnapshotHead } from '../../core/zab/state-machine.ts'
import type { Clock } from '../../ports/clock.ts'
import type { StoredState } from '../../ports/storage.ts'
import { decodeBatch } from '../../wire/log.ts'
import {
  decodeEpochs,
  decodeMembershipState,
  decodeSnapshotHead,
  decodeSoleStarts,
  readRecords,
} from '../../wire/stored.ts'
import type { LogSize } from './checkpoint-policy.ts'
import { clockBoundIn } from './clock-note.ts'
import { doubtIn } from './doubt-note.ts'

/** The approximate number of bytes decoded per slice, which is about a thousand nodes or log entries. */
const bytesAtOnce = 0x2_0000

interface RecoveryHandlers {
  readonly clock: Clock
  /** Yields to the event loop. */
  nextTurn(): Promise<void>
  /** Reports how many of the checkpoint chunks and log records have been processed. */
  progress(done: number, total: number): void
}

export class Recovery {
  readonly #handlers: RecoveryHandlers
  readonly #restoration = new TreeRestoration()
  #head: SnapshotHead | undefined
  /** The error from a chunk that passed the store's checks but could not be decoded. `start` rethrows it. */
  #failure: { readonly error: unknown } | undefined
  #done = 0
  /** The sizes of the checkpoint and the log, in bytes. The values are final once recovery has finished. */
  checkpointBytes = 0
  logBytes = 0
  logRecords = 0
  /** The part of the log after the checkpoint that already existed when the log's last epoch began. */
  olderLog: LogSize = { entries: 0, bytes: 0 }
  #bytesInTurn = 0

  constructor(handlers: RecoveryHandlers) {
    this.#handlers = handlers
  }

  /** The feature level of the checkpoint, which is known even if its records cannot be decoded. */
  get checkpointLevel(): number | undefined {
    return this.#head?.configurations.at(-1)?.configuration.features
  }

  /** Consumes one checkpoint chunk while the store opens (see `ChunkTaker`). */
  readonly take = async (chunk: Uint8Array, total: number): Promise<void> => {
    if (this.#failure !== undefined) return
    try {
      if (this.#head === undefined) this.#head = decodeSnapshotHead(chunk)
      else readRecords(chunk, this.#restoration)
    } catch (error) {
      this.#failure = { error }
    }
    this.checkpointBytes += chunk.length
    this.#bytesInTurn += chunk.length
    this.#done += 1
    if (this.#bytesInTurn < bytesAtOnce && this.#done < total) return
    this.#bytesInTurn = 0
    await this.#endTurn(total)
  }

  /**
   * Returns the core's initial state, without the log. If the storage returned the checkpoint as a whole instead of
   * streaming it, the checkpoint is decoded here.
   */
  async start({ values, checkpoint, records }: StoredState): Promise<Omit<PeerStart, 'self' | 'batches'>> {
    const chunks = checkpoint?.chunks ?? []
    const total = this.#done + chunks.length + records.length
    for (const chunk of chunks) await this.take(chunk, total)
    if (this.#failure !== undefined) throw this.#failure.error
    const head = this.#head
    const epochs = values.get('epochs')
    const membershipState = values.get('belonging')
    const soleStarts = values.get('starts')
    return {
      epochs: epochs === undefined ? undefined : decodeEpochs(epochs),
      membershipState: membershipState === undefined ? undefined : decodeMembershipState(membershipState),
      configurations: head?.configurations,
      watermarks: head?.marks,
      soleStarts: soleStarts === undefined ? undefined : decodeSoleStarts(soleStarts),
      state: head === undefined ? undefined : new ReplicatedState(this.#restoration.finish()),
      doubtedAt: doubtIn({ values }),
      clock: clockBoundIn({ values }, this.#handlers.clock),
    }
  }

  /**
   * Passes the log entries that follow the checkpoint to the consensus core, a few batches at a time. Every request is
   * decoded here to detect corruption early, so that the store can be restored from the other members. The core keeps
   * each batch in encoded form until the batch is applied.
   */
  async readLog({ records }: StoredState, resume: (batches: readonly Batch[]) => void): Promise<void> {
    const total = this.#done + records.length
    this.logRecords = records.length
    let batches: Batch[] = []
    const read = { entries: 0, bytes: 0 }
    let epoch = 0
    for (const { bytes } of records) {
      let batch: Batch
      try {
        batch = decodeBatch(bytes)
      } catch (error) {
        // An earlier batch may have raised the feature level, which explains the error.
        resume(batches)
        throw error
      }
      if (lastOf(batch) > (this.#head?.zxid ?? 0n)) {
        if (epochOf(batch.first) !== epoch) this.olderLog = { ...read }
        epoch = epochOf(batch.first)
        read.entries += countOf(batch)
        read.bytes += bytes.length
        batches.push(packed(batch))
      }
      this.logBytes += bytes.length
      this.#bytesInTurn += bytes.length
      this.#done += 1
      if (this.#bytesInTurn < bytesAtOnce && this.#done < total) continue
      this.#bytesInTurn = 0
      resume(batches)
      batches = []
      await this.#endTurn(total)
    }
  }

  #endTurn(total: number): Promise<void> {
    this.#handlers.progress(this.#done, total)
    return this.#handlers.nextTurn()
  }
}

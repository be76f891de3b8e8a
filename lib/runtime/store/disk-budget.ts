/**
 * Keeps room on a store's volume for the next checkpoint. Only a checkpoint shortens the log, and it is written beside
 * the previous checkpoint. The data may therefore take half of the space that the log leaves.
 */
import { usageHint } from '../../base/budget-error.ts'
import { bytesText } from '../../base/byte-text.ts'
import { diskShareOf, rejectedAt, unlimited } from '../../core/zab/budgets.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { DiskUsage } from '../../ports/metrics.ts'
import type { Storage, StorageChange, StorageSpace } from '../../ports/storage.ts'
import type { MemberOptions } from '../member-options.ts'

const measureIntervalMs = 1000
/** Smaller changes of the budget are not announced to the other members. */
const changeShareMin = 0.005
const warningShare = 0.75
/** The log's reserve is divided into this many steps. */
const stepsPerReserve = 12
/** A record can take twice its size, because it may leave the rest of a log segment unused. */
const logCostMax = 2
/**
 * A running checkpoint measures its volume this often. Once the store's capacity has fallen below this share, the
 * checkpoint must leave room for one of the store's own compactions.
 */
const crowding = { intervalMs: 100, share: 0.95, compactionBytes: 32 * 2 ** 20 } as const
const sampleBytesMin = 2 ** 20

export interface DiskBudgetHandlers {
  budgetChanged(): void
  warn(message: string): void
}

export class DiskBudget {
  /** The maximum size of a checkpoint. */
  bytes: number = unlimited
  /** Undefined if there is no budget. */
  readonly #measureSpace: Storage['measureSpace']
  readonly #storage: Storage
  readonly #clock: Clock
  readonly #handlers: DiskBudgetHandlers
  /** The space, in bytes before compression. */
  #space: StorageSpace | undefined
  #measureAt = Number.NEGATIVE_INFINITY
  #measuring: Promise<void> | undefined
  /** The size of the checkpoint and the log before compression: now, and when the next measurement is due. */
  #storedBytes = 0
  #measureAtBytes = 0
  /** An upper bound for the space that commits have taken since the last completed measurement began. */
  #takenBytes = 0
  /** The chunks of the unfinished checkpoint. If it is abandoned, the next checkpoint reuses their space. */
  #stagedBytes = 0
  /** Counts the commits: all of them, those before the last measurement, and those before the last exact one. */
  readonly #commits = { all: 0, measured: -1, exact: -1 }
  /** The free and used bytes on the volume: now, and when the latest checkpoint began. */
  readonly #volumeBytes = { now: 0, atCheckpoint: 0 }
  #isLow = false
  #timer: Timer | undefined

  constructor({ storage, clock, memoryBudget, diskBudget }: MemberOptions, handlers: DiskBudgetHandlers) {
    const isOff = [memoryBudget, diskBudget].includes(Number.POSITIVE_INFINITY)
    this.#measureSpace = isOff ? undefined : storage.measureSpace?.bind(storage)
    this.#storage = storage
    this.#clock = clock
    this.#handlers = handlers
  }

  /** Whether nothing was written since a measurement before which the store had freed all obsolete data. */
  get isExact(): boolean {
    return this.#commits.exact === this.#commits.all
  }

  /** A lower bound for the free space, unless another program has taken some. */
  get freeBytes(): number {
    return (this.#space?.freeBytes ?? Number.POSITIVE_INFINITY) - this.#takenBytes
  }

  /** The size of the largest commit, and of the shortest log that is worth a checkpoint. */
  get stepBytes(): number {
    return this.#space === undefined ? Number.POSITIVE_INFINITY : this.#logReserve / stepsPerReserve
  }

  /** Measures the volume of a store that has just been opened. */
  async open(storedBytes: number): Promise<void> {
    await this.#measuring
    this.#storedBytes = storedBytes
    this.#stagedBytes = 0
    this.#commits.all += 1
    await this.refine()
  }

  noteCommitted({ stage, checkpoint }: StorageChange, logBytes: number, storedBytes: number): void {
    const chunkBytes = stage?.chunks.reduce((sum, { length }) => sum + length, 0) ?? 0
    this.#stagedBytes = checkpoint !== undefined ? 0 : chunkBytes + (stage?.from === 0 ? 0 : this.#stagedBytes)
    this.#takenBytes += logCostMax * logBytes + chunkBytes
    this.#storedBytes = storedBytes
    this.#commits.all += 1
    if (checkpoint === undefined) this.refresh()
  }

  /** Renews an outdated measurement in the background. */
  refresh(): void {
    if (this.#measureSpace === undefined) return
    if (this.#storedBytes > this.#measureAtBytes || this.#clock.now() >= this.#measureAt)
      this.#measuring ??= this.#measure(false)
  }

  /** Measures again. If the last measurement is still current, first waits until the store has freed obsolete data. */
  refine(): Promise<void> {
    this.#measuring ??= this.#measure(this.#commits.measured === this.#commits.all)
    return this.#measuring
  }

  /** Never rejects. A volume that cannot be measured has no budget. */
  async #measure(isExact: boolean): Promise<void> {
    const [commits, takenBytes, storedBytes] = [this.#commits.all, this.#takenBytes, this.#storedBytes]
    if (isExact) await this.#storage.reclaimSpace?.().catch(() => {})
    const space = await this.#measureSpace?.().catch(() => undefined)
    this.#takenBytes -= takenBytes
    this.#commits.measured = commits
    if (isExact) this.#commits.exact = commits
    this.#space = space?.compresses === true ? uncompressed(space, Math.min(storedBytes, this.#storedBytes)) : space
    // New data may compress worse.
    this.#measureAtBytes = space?.compresses === true ? storedBytes + space.freeBytes / 32 : unlimited
    this.#measuring = undefined
    this.#measureAt = this.#clock.now() + measureIntervalMs
    if (space?.isUnsteady === true && this.bytes < unlimited) return
    if (space !== undefined) this.#volumeBytes.now = space.freeBytes + space.usedBytes
    const bytes = Math.max(1, Math.min(unlimited, Math.floor((this.#capacity - this.#logReserve) / 2)))
    if (Math.abs(bytes - this.bytes) <= changeShareMin * bytes) return
    this.bytes = bytes
    this.#handlers.budgetChanged()
  }

  /** Whether the store needs free space to delete data, so that it cannot recover from a full volume on its own. */
  get needsHeadroom(): boolean {
    return this.#space?.headroomBytes !== undefined
  }

  noteCheckpointBegun(): void {
    this.#volumeBytes.atCheckpoint = this.#volumeBytes.now
  }

  /** Whether another program has taken the room of the running checkpoint, which the caller must then abandon. */
  async isCrowdedOut(checkpointBytes: number): Promise<boolean> {
    const isOutdated = this.#clock.now() >= this.#measureAt - measureIntervalMs + crowding.intervalMs
    if (isOutdated) {
      await this.#measuring
      this.#measuring ??= this.#measure(false)
      await this.#measuring
    }
    if (this.#volumeBytes.now >= crowding.share * this.#volumeBytes.atCheckpoint) return false
    if (this.#freeBeside(checkpointBytes) >= Math.min(checkpointBytes, crowding.compactionBytes)) return false
    // Such a store does not overwrite the chunks in place.
    this.#stagedBytes = 0
    return true
  }

  /** Whether the rest of a checkpoint of this size fits. */
  fits(checkpointBytes: number): boolean {
    return this.#freeBeside(checkpointBytes) >= Math.min(this.stepBytes, this.freeBytes / 2)
  }

  /** Whether a checkpoint must start now, so that writes need not wait for it. */
  needsCheckpoint(checkpointBytes: number, logBytes: number): boolean {
    return logBytes >= this.stepBytes && this.#freeBeside(checkpointBytes) < 1.5 * this.#logReserve
  }

  /** Whether these bytes of log leave room for the checkpoint, and for the store's preallocation or compaction. */
  hasRoomForLog(checkpointBytes: number, bytes: number): boolean {
    return (
      this.#freeBeside(checkpointBytes) - logCostMax * bytes >= (this.#space?.headroomBytes ?? this.#logReserve / 2)
    )
  }

  #freeBeside(checkpointBytes: number): number {
    return this.freeBytes - Math.max(0, checkpointBytes - this.#stagedBytes)
  }

  usageOf(usedBytes: number): DiskUsage | undefined {
    if (this.bytes >= unlimited) return undefined
    return { usedBytes, budgetBytes: this.bytes, ...rejectedAt(diskShareOf({ disk: usedBytes }, { disk: this.bytes })) }
  }

  /** Warns if space is low, and then keeps measuring, because another program may free space while nobody writes. */
  check(dataBytes: number): void {
    const isLow = dataBytes >= (this.#isLow ? 0.8 : 1) * warningShare * this.bytes
    if (isLow && !this.#isLow)
      this.#handlers.warn(
        `the store's volume is enough for ${bytesText(this.bytes)} of data, and the data takes about ${bytesText(dataBytes)}. A store needs room for further copies of its data, and for the log: enlarge the volume or delete data, or growth will be rejected. ${usageHint}`,
      )
    this.#isLow = isLow
    if (!isLow) this.stop()
    else
      this.#timer ??= this.#clock.setTimer(measureIntervalMs, () => {
        this.#timer = undefined
        this.refresh()
        this.check(dataBytes)
      })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  get #capacity(): number {
    return this.#space === undefined ? Number.POSITIVE_INFINITY : this.#space.freeBytes + this.#space.usedBytes
  }

  get #logReserve(): number {
    return Math.min(this.#space?.logReserveBytes ?? 0, 0.55 * this.#capacity)
  }
}

/** Assumes that further data compresses as well as the stored data. */
function uncompressed(
  { freeBytes, usedBytes, logReserveBytes, headroomBytes }: StorageSpace,
  storedBytes: number,
): StorageSpace {
  const ratio = Math.max(1, storedBytes / Math.max(usedBytes, sampleBytesMin))
  return {
    freeBytes: ratio * freeBytes,
    usedBytes: ratio * usedBytes,
    logReserveBytes: ratio * logReserveBytes,
    headroomBytes: headroomBytes && ratio * headroomBytes,
  }
}

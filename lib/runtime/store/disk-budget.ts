/**
 * Keeps room on a store's volume for the next checkpoint. Only a checkpoint shortens the log, and it is written beside
 * the previous checkpoint. The data may therefore take half of the space that the log leaves.
 */
import { usageHint } from '../../base/budget-error.ts'
import { bytesText } from '../../base/byte-text.ts'
import { unlimited } from '../../core/zab/budgets.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { Storage, StorageSpace } from '../../ports/storage.ts'
import type { MemberOptions } from '../member-options.ts'

const measureIntervalMs = 1000
/** Smaller changes of the budget are not announced to the other members. */
const changeShareMin = 0.005
const warningShare = 0.75
/** The share of the log's reserve that stays free for the writes during a checkpoint. */
const logGrowthShare = 1 / 6
const sampleBytesMin = 2 ** 20

/** The bytes of the previous checkpoint, of the log since then, and of the next checkpoint. */
export interface StoreSizes {
  readonly previous: number
  readonly log: number
  readonly next: number
}

export interface DiskBudgetHandlers {
  budgetChanged(): void
  warn(message: string): void
}

export class DiskBudget {
  /** The maximum size of a checkpoint. */
  bytes: number = unlimited
  /** Undefined if there is no budget. */
  readonly #measureSpace: Storage['measureSpace']
  readonly #clock: Clock
  readonly #handlers: DiskBudgetHandlers
  /** The space, in bytes before compression. */
  #space: StorageSpace | undefined
  #measureAt = Number.NEGATIVE_INFINITY
  #isMeasuring = false
  /** The size of the checkpoint and the log before compression: now, and when the next measurement is due. */
  #storedBytes = 0
  #measureAtBytes = 0
  /**
   * A checkpoint takes and frees space, so it outdates the measured free space until it has ended. An abandoned one
   * stays `'staged'`, because only the next checkpoint frees its chunks.
   */
  #checkpoint: 'staged' | 'ended' | 'measuring' | 'measured' = 'ended'
  #isLow = false
  #timer: Timer | undefined

  constructor({ storage, clock, memoryBudget, diskBudget }: MemberOptions, handlers: DiskBudgetHandlers) {
    const isOff = [memoryBudget, diskBudget].includes(Number.POSITIVE_INFINITY)
    this.#measureSpace = isOff ? undefined : storage.measureSpace?.bind(storage)
    this.#clock = clock
    this.#handlers = handlers
  }

  /** Never rejects. A volume that cannot be measured has no budget. */
  async measure(storedBytes: number): Promise<void> {
    this.#isMeasuring = true
    this.#storedBytes = storedBytes
    if (this.#checkpoint === 'ended') this.#checkpoint = 'measuring'
    const space = await this.#measureSpace?.().catch(() => undefined)
    if (this.#checkpoint === 'measuring') this.#checkpoint = 'measured'
    this.#space = space?.compresses === true ? uncompressed(space, Math.min(storedBytes, this.#storedBytes)) : space
    // New data may compress worse.
    this.#measureAtBytes = space?.compresses === true ? storedBytes + space.freeBytes / 32 : unlimited
    this.#isMeasuring = false
    this.#measureAt = this.#clock.now() + measureIntervalMs
    const bytes = Math.max(1, Math.min(unlimited, Math.floor((this.#capacity - this.#logReserve) / 2)))
    if (Math.abs(bytes - this.bytes) <= changeShareMin * bytes) return
    this.bytes = bytes
    this.#handlers.budgetChanged()
  }

  /** Renews an outdated measurement in the background. */
  refresh(storedBytes: number = this.#storedBytes): void {
    this.#storedBytes = storedBytes
    if (this.#measureSpace === undefined || this.#isMeasuring) return
    if (storedBytes > this.#measureAtBytes || this.#clock.now() >= this.#measureAt) void this.measure(storedBytes)
  }

  noteCheckpoint(phase: 'staged' | 'ended'): void {
    this.#checkpoint = phase
  }

  /** Whether the next checkpoint fits. Files that the store is still removing count as free. */
  fits({ previous, log, next }: StoreSizes): boolean {
    const { freeBytes = unlimited, isSettled = false } = this.#space ?? {}
    // Prefer the free space to the estimate: once other files have grown, the log's own files can exceed its reserve.
    if (isSettled && this.#checkpoint === 'measured')
      return next + Math.min(logGrowthShare * this.#logReserve, freeBytes / 2) <= freeBytes
    return next <= freeBytes || previous + log + next + this.#logReserve / 2 <= this.#capacity
  }

  /** Whether the log is so long that a checkpoint must start now. */
  needsCheckpoint({ previous, log, next }: StoreSizes): boolean {
    return log >= this.#logReserve / 8 && previous + log + next + 1.5 * this.#logReserve >= this.#capacity
  }

  /** Whether a longer log would take the room of the checkpoint that is being written. */
  isCritical({ previous, log, next }: StoreSizes): boolean {
    return previous + log + next + 0.75 * this.#logReserve >= this.#capacity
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
function uncompressed({ freeBytes, usedBytes, logReserveBytes }: StorageSpace, storedBytes: number): StorageSpace {
  const ratio = Math.max(1, storedBytes / Math.max(usedBytes, sampleBytesMin))
  return { freeBytes: ratio * freeBytes, usedBytes: ratio * usedBytes, logReserveBytes: ratio * logReserveBytes }
}

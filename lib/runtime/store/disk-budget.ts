/**
 * Keeps room on a store's volume for the next checkpoint. Only a checkpoint shortens the log, and it is written beside
 * the previous checkpoint. The data may therefore take half of the space that the log leaves.
 */
import { bytesText } from '../../base/byte-text.ts'
import { unlimited } from '../../core/zab/budgets.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Storage, StorageSpace } from '../../ports/storage.ts'

const measureIntervalMs = 1000
/** Smaller changes of the budget are not announced to the other members. */
const changeShareMin = 0.02
const warningShare = 0.75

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
  readonly #storage: Storage
  readonly #clock: Clock
  readonly #handlers: DiskBudgetHandlers
  #space: StorageSpace | undefined
  #measureAt = Number.NEGATIVE_INFINITY
  #hasWarned = false

  constructor(storage: Storage, clock: Clock, handlers: DiskBudgetHandlers) {
    this.#storage = storage
    this.#clock = clock
    this.#handlers = handlers
  }

  /** Never rejects. A volume that cannot be measured has no budget. */
  async measure(): Promise<void> {
    this.#measureAt = Number.POSITIVE_INFINITY
    this.#space = await this.#storage.measureSpace?.().catch(() => undefined)
    this.#measureAt = this.#clock.now() + measureIntervalMs
    const bytes = Math.max(1, Math.min(unlimited, Math.floor((this.#capacity - this.#logReserve) / 2)))
    if (Math.abs(bytes - this.bytes) <= changeShareMin * bytes) return
    this.bytes = bytes
    this.#handlers.budgetChanged()
  }

  /** Renews an old measurement in the background. */
  refresh(): void {
    if (this.#storage.measureSpace !== undefined && this.#clock.now() >= this.#measureAt) void this.measure()
  }

  /** Whether the next checkpoint fits. Files that the store is still removing count as free. */
  fits({ previous, log, next }: StoreSizes): boolean {
    return (
      next <= (this.#space?.freeBytes ?? unlimited) || previous + log + next + this.#logReserve / 2 <= this.#capacity
    )
  }

  /** Whether the log is so long that a checkpoint must start now. */
  needsCheckpoint({ previous, log, next }: StoreSizes): boolean {
    return log >= this.#logReserve / 8 && previous + log + next + 1.5 * this.#logReserve >= this.#capacity
  }

  /** Whether a longer log would take the room of the checkpoint that is being written. */
  isCritical({ previous, log, next }: StoreSizes): boolean {
    return previous + log + next + 0.75 * this.#logReserve >= this.#capacity
  }

  warnIfLow(dataBytes: number): void {
    const isLow = dataBytes >= (this.#hasWarned ? 0.8 : 1) * warningShare * this.bytes
    if (isLow && !this.#hasWarned)
      this.#handlers.warn(
        `the store's volume is enough for ${bytesText(this.bytes)} of data, and the data takes about ${bytesText(dataBytes)}. A store needs twice its data plus the log: enlarge the volume or delete data, or growth will be rejected`,
      )
    this.#hasWarned = isLow
  }

  get #capacity(): number {
    return this.#space === undefined ? Number.POSITIVE_INFINITY : this.#space.freeBytes + this.#space.usedBytes
  }

  get #logReserve(): number {
    return Math.min(this.#space?.logReserveBytes ?? 0, this.#capacity / 2)
  }
}

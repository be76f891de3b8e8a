/**
 * A simulated disk: an abstract-level database with a write cache. A batch enters the cache immediately and becomes
 * durable after a sync, which takes time. A machine crash loses unsynced batches. LevelDB applies whole batches in
 * order, so a prefix of the cache may survive and a torn batch is discarded.
 *
 * The production store (adapters/storage-level) runs on top of this disk, so simulations also exercise its integrity
 * checks.
 */
import type { Level } from '../../adapters/storage-level/index.ts'
import type { VirtualProcess } from './process.ts'

/** The contents of a disk at one moment. */
export type DiskImage = ReadonlyMap<string, Uint8Array>

/** Whether the batch of a failed sync reached the disk. Both outcomes occur on real machines. */
export type SyncError = 'written' | 'lost'

/** The stages of a batch: written to the cache, about to be synced, and synced to the disk. */
export type DiskStep = 'written' | 'syncing' | 'synced'

type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string }
type Batch = readonly Operation[]

/** The per-process state of an open database. */
interface Handle {
  /**
   * The keys that the process has not reread since a batch failed. Used to check that the store is reloaded before the
   * next write.
   */
  unread: Set<string> | undefined
}

export class VirtualDisk {
  readonly durable: boolean
  /** Returns the duration of a sync in milliseconds. */
  syncMs: () => number
  /** The bandwidth, which adds to the duration of a sync. */
  bytesPerMs: number = Number.POSITIVE_INFINITY
  /** While the disk is full, each batch fails and is not written. */
  isFull = false
  /** Called for every sync that fails. */
  onFailed: (reason: string) => void = () => {}
  /** Called at each stage of a batch, before the writing process continues. The callback may crash the machine. */
  onStep: (step: DiskStep) => void = () => {}
  /**
   * Counts batches written after a failure without first rereading the whole store. The storage contract requires this
   * to stay 0.
   */
  writesAfterFailure = 0
  #entries = new Map<string, Uint8Array>()
  /** The batches that are written but not synced, in order. */
  #cache: Batch[] = []
  #errors: SyncError[] = []

  #hurry: (() => void) | undefined

  constructor(durable: boolean, syncMs: () => number = () => 0) {
    this.durable = durable
    this.syncMs = syncMs
  }

  get unsynced(): number {
    return this.#cache.length
  }

  /** Makes the next commit fail. The writer cannot know whether the batch was stored. */
  failNextCommit(error: SyncError = 'lost'): void {
    this.#errors.push(error)
  }

  /**
   * Simulates a crash. The defaults model a process crash, in which all unsynced batches survive.
   * @param kept The number of unsynced batches that survive. Pass a lower number to model a power failure.
   * @param torn Whether to also persist half of the first lost batch, as a torn write that violates batch atomicity.
   */
  crash(kept: number = this.#cache.length, torn = false): void {
    const next = this.#cache[kept]
    if (!this.durable) this.#entries.clear()
    else for (const batch of this.#cache.slice(0, kept)) this.#write(batch)
    if (this.durable && torn && next !== undefined) this.#write(next.slice(0, Math.ceil(next.length / 2)))
    this.#cache = []
  }

  /** Erases all contents, as if the disk had been replaced. */
  wipe(): void {
    this.#entries.clear()
    this.#cache = []
  }

  /** Copies the contents, like a backup or the snapshot of a virtual machine. */
  image(): DiskImage {
    return new Map(this.#entries)
  }

  /** Replaces the contents with an image. */
  restore(image: DiskImage): void {
    this.#entries = new Map(image)
    this.#cache = []
  }

  /** Flips one bit. `at`, in [0, 1), selects the position. Returns false if there was no data to damage. */
  flipBit(at: number): boolean {
    const keys = [...this.#entries.keys()].sort()
    const key = keys[Math.floor(at * keys.length)]
    const value = key === undefined ? undefined : this.#entries.get(key)?.slice()
    if (key === undefined || value === undefined || value.length === 0) return false
    const position = Math.floor(at * keys.length * value.length) % value.length
    value[position] = (value[position] as number) ^ (1 << (position % 8))
    this.#entries.set(key, value)
    return true
  }

  /** Opens the database for a process. */
  level(process: VirtualProcess): Level {
    const handle: Handle = { unread: undefined }
    return {
      supports: { permanence: this.durable },
      open: async () => {},
      close: async () => this.crash(),
      get: async (key) => {
        handle.unread?.delete(key)
        return this.#entries.get(key)
      },
      iterator: ({ gte, lt }) => {
        let rest: [string, Uint8Array][] | undefined
        const noted = (found: [string, Uint8Array][]): [string, Uint8Array][] => {
          for (const [key] of found) handle.unread?.delete(key)
          return found
        }
        return {
          all: async () => noted(this.#range(gte, lt)),
          nextv: async (size) => {
            rest ??= this.#range(gte, lt)
            return noted(rest.splice(0, size))
          },
          close: async () => {},
        }
      },
      keys: ({ gte, lt }) => ({
        all: async () => {
          const keys = this.#range(gte, lt).map(([key]) => key)
          for (const key of keys) handle.unread?.delete(key)
          return keys
        },
      }),
      batch: (operations) => this.#commit(process, operations as unknown as Batch, handle),
    }
  }

  #range(gte: string, lt: string): [string, Uint8Array][] {
    return [...this.#entries].filter(([key]) => key >= gte && key < lt).sort(([a], [b]) => (a < b ? -1 : 1))
  }

  #write(batch: Batch): void {
    for (const operation of batch) {
      if (operation.type === 'put') this.#entries.set(operation.key, operation.value)
      else this.#entries.delete(operation.key)
    }
  }

  /** Completes the sync in progress immediately. Used when a simulated slow-disk fault ends. */
  hurry(): void {
    this.#hurry?.()
  }

  #commit(process: VirtualProcess, batch: Batch, handle: Handle): Promise<void> {
    // A dead process must not write, although some of its promise chains may still be running.
    if (process.isDead) return new Promise(() => {})
    if (handle.unread !== undefined && handle.unread.size > 0) this.writesAfterFailure += 1
    handle.unread = undefined
    if (!this.isFull) this.#cache.push(batch)
    this.onStep('written')
    return new Promise((resolve, reject) => {
      if (process.isDead) return
      const fail = (reason: string): void => {
        handle.unread = new Set(this.#entries.keys())
        this.onFailed(reason)
        reject(new Error(reason))
      }
      const synced = (): void => {
        this.#hurry = undefined
        this.onStep('syncing')
        if (process.isDead) return
        const error = this.#errors.shift()
        const index = this.#cache.indexOf(batch)
        if (index !== -1) this.#cache.splice(index, 1)
        if (index === -1) fail('no space left on device')
        else if (error === 'lost') fail('the sync failed: input/output error')
        else {
          this.#write(batch)
          this.onStep('synced')
          if (process.isDead) return
          if (error === undefined) resolve()
          else fail('the sync failed after the write: input/output error')
        }
      }
      const bytes = batch.reduce((sum, operation) => sum + (operation.type === 'put' ? operation.value.length : 0), 0)
      const syncMs = this.syncMs() + bytes / this.bytesPerMs
      // With no latency, complete the sync without requiring the test to advance the clock.
      if (syncMs === 0) {
        process.clock.defer(synced)
        return
      }
      const timer = process.clock.setTimer(syncMs, synced)
      this.#hurry = (): void => {
        timer.cancel()
        this.#hurry = undefined
        if (!process.isDead) process.clock.defer(synced)
      }
    })
  }
}

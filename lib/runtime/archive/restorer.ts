/**
 * Reads the archive before this process records a new ensemble (rule A4). The restore runs beside the lease loop, so
 * that it can be abandoned as soon as a leader returns or another process is faster.
 */
import { type BackoffRange, nextBackoffMs } from '../../base/backoff.ts'
import { messageOf } from '../../base/errors.ts'
import { oneLine } from '../../base/foreign-text.ts'
import { zxidZero } from '../../base/zxid.ts'
import type { ArchiveReading, LeaseAction } from '../../core/lease/protocol.ts'
import { type ArchiveMark, backupZxid } from '../../core/lease/record.ts'
import { ReplicatedState } from '../../core/state/apply.ts'
import { TreeRestoration } from '../../core/state/restoration.ts'
import type { Clock } from '../../ports/clock.ts'
import { readSnapshotFile } from '../store/snapshot-file.ts'
import type { ArchiveSettings, ArchiveStore } from './archive-store.ts'
import { checkForGap, requireEmpty } from './gaps.ts'
import { GrowthWatch } from './growth-watch.ts'
import {
  type Chain,
  DamagedObject,
  deriveKeys,
  findChain,
  type Head,
  type Listing,
  requireKnownFormat,
  seriesOf,
} from './layout.ts'
import { type Replayed, replayChain } from './replay.ts'
import { chooseChain } from './series.ts'

type Request = Extract<LeaseAction, { type: 'restore' }>
type Loaded = Partial<Replayed> & Pick<ArchiveReading, 'backupTakenAt'>

interface RestorerContext {
  readonly clock: Clock
  readonly store: ArchiveStore
  readonly settings: ArchiveSettings
  readonly warn: (message: string) => void
  readonly onRestored: () => void
}

/** How long after a restore the new ensemble may take to start, before the join times out. */
const startingMs = 30_000
/** How many attempts extend the join timeout. Those of a damaged archive would otherwise extend it forever. */
const attemptsMax = 3
const retryMs: BackoffRange = { first: 1000, max: 30_000 }

export class Restorer {
  /** The result of the last restore, until `reset`. */
  reading: ArchiveReading | undefined
  /** Why the last restore has failed, until `reset`. */
  failure: string | undefined
  readonly #context: RestorerContext
  #running: { readonly key: string; readonly cancel: AbortController; hasProgressed?: boolean } | undefined
  #state: ReplicatedState | undefined
  #growth: GrowthWatch | undefined
  readonly #warnings = new Set<string>()
  #isReadingBackup = false
  #hasWarned = false
  #busyUntil = Number.NEGATIVE_INFINITY
  #attempts = 0
  #backoff: { readonly ms: number; readonly until: number } | undefined

  constructor(context: RestorerContext) {
    this.#context = context
  }

  /** Whether a download is running or has just ended. Every call has a timeout, so a running download makes progress. */
  get isProgressing(): boolean {
    return this.#context.clock.now() < this.#busyUntil
  }

  /** Describes the restore that is running or has failed. */
  get text(): string | undefined {
    if (this.#isReadingBackup) return `this replica is reading the backup ${this.#context.settings.backup}`
    const archive = `the archive (${this.#context.store.description})`
    // The application receives warnings only once it has joined, but sees this text while it waits.
    if (this.failure === undefined) return this.#growth?.text ?? (this.#running && `this replica is reading ${archive}`)
    return `no new ensemble starts, because ${archive} cannot be restored: ${this.failure}`
  }

  /** Starts the restore, unless it is already running or has just failed. */
  start(request: Request): void {
    if (this.#running?.key === request.key) return
    if (this.#backoff !== undefined && this.#context.clock.now() < this.#backoff.until) return
    this.#cancel()
    const cancel = new AbortController()
    this.#running = { key: request.key, cancel }
    this.#restore(request, cancel.signal).catch((error: unknown) => {
      if (!cancel.signal.aborted) this.#onFailed(error)
    })
  }

  /** Call this regularly while the lease record lists no ensemble. */
  watchForGrowth(): void {
    if (this.#running !== undefined || this.failure !== undefined) return
    this.#growth ??= new GrowthWatch(this.#context)
    void this.#growth.poll()
  }

  stopWatching(): void {
    this.#growth?.stop()
    this.#growth = undefined
  }

  /** Hands over the restored state, if the archive was ahead of this process. */
  takeState(): ReplicatedState | undefined {
    const state = this.#state
    this.#state = undefined
    return state
  }

  onServingChanged(isServing: boolean): void {
    this.reset()
    if (!isServing || !this.#hasWarned) return
    this.#hasWarned = false
    // The application may receive the earlier warning only now, and must not follow its advice.
    this.#context.warn('an ensemble is serving, so the earlier failure to restore the archive needs no further action')
  }

  /** Abandons the restore and frees its state. */
  reset(): void {
    this.#cancel()
    this.failure = undefined
    this.#backoff = undefined
    this.#attempts = 0
  }

  #cancel(): void {
    this.#running?.cancel.abort()
    this.#running = undefined
    this.#isReadingBackup = false
    this.reading = undefined
    this.#state = undefined
    this.#busyUntil = Math.min(this.#busyUntil, this.#context.clock.now() + startingMs)
  }

  async #restore(request: Request, signal: AbortSignal): Promise<void> {
    const { store, onRestored } = this.#context
    const listing = await store.list(signal, { onPage: () => this.#onProgress(signal) })
    this.#growth?.compare(listing)
    // The objects are stale if the lease lists an ensemble that was not archived. Only a backup can apply then.
    const isStale = request.mark === undefined && request.cluster !== ''
    const chain = isStale ? undefined : await chooseChain(listing, request, (name) => store.getHead(name, signal))
    const gap = isStale ? undefined : checkForGap(listing, chain, request)
    let loaded: Loaded = {}
    if (chain !== undefined) loaded = await this.#loadChain(listing, chain, request, signal)
    else if (request.ownZxid === zxidZero) loaded = await this.#loadBackup(listing, request, signal)
    signal.throwIfAborted()
    if (gap !== undefined) this.#warnOnce(`the archive (${store.description}) is incomplete: ${gap}`)
    this.reset()
    const { state, clusterId, archivedAt, backupTakenAt } = loaded
    const [zxid, mark] = [state?.lastZxid ?? zxidZero, advanceMark(request.mark, chain)]
    this.#state = state
    this.reading = { key: request.key, zxid, clusterId, archivedAt, backupTakenAt, mark }
    onRestored()
  }

  /**
   * Loads the chain's snapshot and log if they end at a higher zxid than this process's own state. If an object is
   * damaged, another chain in the same directory is used instead, provided that it ends at the same zxid.
   */
  async #loadChain(
    listing: Listing,
    chain: Chain,
    request: Request,
    signal: AbortSignal,
    hasSecret = false,
  ): Promise<Loaded> {
    const { store, clock } = this.#context
    const isAhead = chain.end > request.ownZxid
    let head: Head | undefined
    try {
      head = await store.getHead(chain.head.name, signal)
      if (!hasSecret) this.#requireSecret(chain, head)
      this.#onProgress(signal)
      return isAhead ? await replayChain(store, chain, head, clock, signal) : {}
    } catch (error) {
      if (!(error instanceof DamagedObject)) throw error
      if (!isAhead && request.mark !== undefined) return {}
      const rest = { ...listing, objects: listing.objects.filter(({ name }) => name !== error.object) }
      const other = findChain(rest, chain.head.directory)
      // Reaching the mark is not enough, because confirmations run ahead of it.
      if (other?.end !== chain.end) throw error
      const loaded = await this.#loadChain(rest, other, request, signal, hasSecret || head !== undefined)
      this.#warnOnce(
        `in the archive (${store.description}), ${error.message}. All data was restored from other objects`,
      )
      return loaded
    }
  }

  #requireSecret(chain: Chain, head: Head): void {
    const { secrets, formerSecrets } = this.#context.settings
    const own = deriveKeys([...secrets, ...formerSecrets], seriesOf(chain.head))
    if (head.keys.length > 0 && !head.keys.some((key) => own.includes(key)))
      throw new Error(
        `v1/${seriesOf(chain.head)}/ was written with another secret. Give each environment its own archive. If you have replaced the secret, pass the old one as formerSecret`,
      )
  }

  /** Loads the file of `restoreFrom`, if any, now that neither the archive nor this process has data (rule A14). */
  async #loadBackup(listing: Listing, request: Request, signal: AbortSignal): Promise<Loaded> {
    const { backup } = this.#context.settings
    if (backup === undefined) {
      if (request.mark?.zxid !== backupZxid) return {}
      throw new Error(
        'the last ensemble started from a backup, but stopped before it had archived it. Set restoreFrom again. To start empty, delete the lease record',
      )
    }
    requireKnownFormat(listing)
    requireEmpty(listing, request)
    this.#onProgress(signal)
    this.#isReadingBackup = true
    const tree = new TreeRestoration()
    const { clusterId, takenAt } = await readSnapshotFile(backup, { signal }, tree).catch((cause: unknown) => {
      throw new Error(`it is empty, and restoreFrom failed: ${messageOf(cause)}`, { cause })
    })
    return { state: new ReplicatedState(tree.finish()), clusterId, backupTakenAt: takenAt }
  }

  /** Extends the join timeout until the running attempt ends. */
  #onProgress(signal: AbortSignal): void {
    signal.throwIfAborted()
    if (this.#running !== undefined) this.#running.hasProgressed = true
    if (this.#attempts < attemptsMax) this.#busyUntil = Number.POSITIVE_INFINITY
  }

  #warnOnce(message: string): void {
    if (!this.#warnings.has(message)) this.#context.warn(message)
    this.#warnings.add(message)
  }

  #onFailed(error: unknown): void {
    const { clock, warn } = this.#context
    const isFirst = this.failure === undefined
    const ms = nextBackoffMs(retryMs, this.#backoff?.ms ?? 0)
    this.#backoff = { ms, until: clock.now() + ms }
    if (this.#running?.hasProgressed === true) this.#attempts += 1
    // Objects that an operator puts back are no sign of another service.
    this.stopWatching()
    this.#cancel()
    const advice =
      error instanceof DamagedObject
        ? '. To accept the loss of that object and of all later writes, delete it and then the lease record'
        : ''
    this.failure = `${oneLine(messageOf(error))}${advice}`
    this.#hasWarned = true
    if (isFirst) warn(this.text as string)
  }
}

/**
 * Returns the mark for the next ensemble, which names only what was seen in the store. Without a previous mark, the
 * chain becomes the origin of a new series, whose name the lease protocol chooses.
 */
function advanceMark(mark: ArchiveMark | undefined, chain: Chain | undefined): ArchiveReading['mark'] {
  if (chain === undefined) return mark
  const { head, end: zxid } = chain
  const isAdopted = seriesOf(head) !== mark?.series
  return {
    ...mark,
    directory: head.directory,
    zxid,
    origin: isAdopted ? { series: seriesOf(head), zxid } : mark?.origin,
  }
}

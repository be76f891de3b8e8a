/**
 * Reads the archive before this process records a new ensemble (rule A4). The restore runs beside the lease loop, so
 * that it can be abandoned as soon as a leader returns or another process is faster.
 */
import { type BackoffRange, nextBackoffMs } from '../../base/backoff.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { oneLine } from '../../base/foreign-text.ts'
import { zxidZero } from '../../base/zxid.ts'
import type { ArchiveReading, LeaseAction } from '../../core/lease/protocol.ts'
import type { ArchiveMark } from '../../core/lease/record.ts'
import type { ReplicatedState } from '../../core/state/apply.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ArchiveSettings, ArchiveStore } from './archive-store.ts'
import { type Chain, deriveKeys, seriesOf } from './layout.ts'
import { replayChain } from './replay.ts'
import { chooseChain } from './series.ts'

type Request = Extract<LeaseAction, { type: 'restore' }>

export interface RestorerContext {
  readonly clock: Clock
  readonly store: ArchiveStore
  readonly settings: ArchiveSettings
  readonly warn: (message: string) => void
  readonly onRestored: () => void
}

/** How long after a restore the new ensemble may take to start, before the join times out. */
const startingMs = 30_000
/** How many downloads extend the join timeout. Those of a damaged archive would otherwise extend it forever. */
const downloadsMax = 3
const retryMs: BackoffRange = { first: 1000, max: 30_000 }

export class Restorer {
  /** The result of the last restore, until `reset`. */
  reading: ArchiveReading | undefined
  /** Why the last restore has failed, until `reset`. */
  failure: string | undefined
  readonly #context: RestorerContext
  #running: { readonly key: string; readonly cancel: AbortController } | undefined
  #state: ReplicatedState | undefined
  #hasWarned = false
  #busyUntil = Number.NEGATIVE_INFINITY
  #downloads = 0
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
    const archive = `the archive (${this.#context.store.description})`
    if (this.failure === undefined) return this.#running && `this replica is reading ${archive}`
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
    this.#downloads = 0
  }

  #cancel(): void {
    this.#running?.cancel.abort()
    this.#running = undefined
    this.reading = undefined
    this.#state = undefined
    this.#busyUntil = Math.min(this.#busyUntil, this.#context.clock.now() + startingMs)
  }

  async #restore(request: Request, signal: AbortSignal): Promise<void> {
    const { store, clock, settings, onRestored } = this.#context
    const chain = await chooseChain(store, request, signal)
    const head = chain && (await store.getHead(chain.head.name, signal))
    let replayed: Awaited<ReturnType<typeof replayChain>> | undefined
    if (chain !== undefined && head !== undefined) {
      const own = deriveKeys([...settings.secrets, ...settings.formerSecrets], seriesOf(chain.head))
      if (head.keys.length > 0 && !head.keys.some((key) => own.includes(key)))
        throw new Error(
          `v1/${seriesOf(chain.head)}/ was written with another secret. Give each environment its own archive. If you have replaced the secret, pass the old one as formerSecret`,
        )
      signal.throwIfAborted()
      this.#downloads += 1
      if (this.#downloads <= downloadsMax) this.#busyUntil = Number.POSITIVE_INFINITY
      if (chain.end > request.ownZxid) replayed = await replayChain(store, chain, head, clock, signal)
    }
    signal.throwIfAborted()
    this.reset()
    this.#state = replayed?.state
    const { clusterId, archivedAt } = replayed ?? {}
    const zxid = replayed?.state.lastZxid ?? zxidZero
    this.reading = { key: request.key, zxid, clusterId, archivedAt, mark: advanceMark(request.mark, chain) }
    onRestored()
  }

  #onFailed(error: unknown): void {
    const { clock, warn } = this.#context
    const isFirst = this.failure === undefined
    const ms = nextBackoffMs(retryMs, this.#backoff?.ms ?? 0)
    this.#backoff = { ms, until: clock.now() + ms }
    this.#cancel()
    const advice = hasCode(error, 'COORD_SNAPSHOT_DAMAGED')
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

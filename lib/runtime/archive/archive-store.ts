/** Wraps the `Archive` port with timeouts and retries, so that a call fails only during an outage (rule A11). */
import { type BackoffRange, nextBackoffMs } from '../../base/backoff.ts'
import { adapterMessageOf } from '../../base/errors.ts'
import { oneLine } from '../../base/foreign-text.ts'
import { withPageRunner } from '../../base/paged-call.ts'
import type { Archive } from '../../ports/archive.ts'
import type { Clock } from '../../ports/clock.ts'
import { callHedged, type HedgedRequest, NoResponse } from './hedged-call.ts'
import { decodeHead, type Head, type Listing, objectBytes, parseListing } from './layout.ts'

export interface ArchiveSettings {
  readonly store: Archive
  readonly secrets: readonly string[]
  /** Secrets that are accepted only for restoring. */
  readonly formerSecrets: readonly string[]
  /** The path of the `restoreFrom` option. */
  readonly backup?: string | undefined
}

interface ListCallbacks {
  /** Called after each page, if the adapter lists in pages. */
  readonly onPage?: () => void
  /** Called if a listing without pages exceeds the usual timeout. It continues if its own timeout has grown. */
  readonly onOverdue?: (error: NoResponse) => void
}

type Kind = 'put' | 'get' | 'list' | 'page' | 'delete'

const writeMs = 6000
const readMs = 30_000
/** The timeout of a listing without pages grows, so that a long listing cannot prevent every restart. */
const listMs: BackoffRange = { first: readMs, max: 8 * readMs }
/** A request is slow after twice the latency of the last one of its kind, within this range, plus its transfer time. */
const slowMs: BackoffRange = { first: 400, max: 3000 }
const transferMsOf = (bytes: number): number => Math.floor(bytes / 1024)
/** An upload gets longer, because on a slow link its repetition takes bandwidth that `close()` needs. */
const uploadMsOf = (bytes: number): number => Math.min(4 * transferMsOf(bytes), slowMs.max + 2 * transferMsOf(bytes))

export const describeFailure = (error: unknown): string =>
  oneLine(adapterMessageOf(error)).slice(0, 1000).replace(/\.$/, '')

export class ArchiveStore {
  readonly description: string
  /** The number of uploads that succeeded only when they were repeated. */
  repeatedPuts = 0
  readonly #port: Archive
  readonly #clock: Clock
  readonly #latencyMs = new Map<Kind, number>()
  #listMs = listMs.first

  constructor(port: Archive, clock: Clock) {
    this.description = port.description
    this.#port = port
    this.#clock = clock
  }

  /**
   * Reads the object back if a repetition began during the request that succeeded. An adapter may use one temporary file
   * for both requests, which the repetition has then truncated.
   */
  async put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    const timeoutMs = writeMs + 4 * transferMsOf(bytes.length)
    let requests = 0
    const request = async (limit: AbortSignal): Promise<number> => {
      const number = ++requests
      await this.#port.put(name, bytes, limit)
      return number
    }
    const succeeded = await this.#call('put', timeoutMs, signal, request, bytes.length)
    if (succeeded === requests || (await this.get(name, signal, bytes.length)).equals(bytes)) return
    await callHedged({ clock: this.#clock, signal, timeoutMs, hedgeMs: undefined }, request)
  }

  async get(name: string, signal: AbortSignal, expectedBytes: number = objectBytes): Promise<Buffer> {
    const bytes = await this.#call('get', readMs, signal, (limit) => this.#port.get(name, limit), expectedBytes)
    if (bytes === undefined) throw new Error(`${name} is missing`)
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  async getHead(name: string, signal: AbortSignal): Promise<Head> {
    return decodeHead(name, await this.get(name, signal, 0))
  }

  async list(signal: AbortSignal, { onPage, onOverdue }: ListCallbacks = {}): Promise<Listing> {
    const startedAt = this.#clock.now()
    const overdue = onOverdue && this.#clock.setTimer(readMs, () => onOverdue(new NoResponse(readMs)))
    try {
      const names = await this.#call('list', this.#listMs, signal, (limit, stopHedging) =>
        this.#port.list(
          withPageRunner(limit, async (request) => {
            stopHedging()
            overdue?.cancel()
            const page = await this.#call('page', readMs, limit, (pageLimit) => request(pageLimit))
            onPage?.()
            return page
          }),
        ),
      )
      this.#listMs = nextBackoffMs(listMs, Math.round(this.#clock.now() - startedAt))
      return parseListing(names)
    } catch (error) {
      if (error instanceof NoResponse) this.#listMs = nextBackoffMs(listMs, this.#listMs)
      throw error
    } finally {
      overdue?.cancel()
    }
  }

  /**
   * Makes one call of each kind. All processes write the same object, so that an interrupted probe leaves no garbage. If
   * that fails, the store may be limiting the writes per key, so the process uses a name with its `id`.
   */
  async probe(id: string, signal: AbortSignal): Promise<void> {
    const write = (name: string): Promise<string> =>
      this.put(name, Buffer.from('embedded-coord'), signal).then(() => name)
    await this.list(signal)
    await this.get(await write('probe').catch(() => write(`probe.${id}`)), signal, 0)
    await this.delete(`probe.${id}`, signal)
  }

  delete(name: string, signal: AbortSignal): Promise<void> {
    return this.#call('delete', readMs / 3, signal, (limit) => this.#port.delete(name, limit))
  }

  #call<T>(kind: Kind, timeoutMs: number, signal: AbortSignal, request: HedgedRequest<T>, bytes = 0): Promise<T> {
    const transferMs = kind === 'put' ? uploadMsOf(bytes) : transferMsOf(bytes)
    const hedgeMs = nextBackoffMs(slowMs, this.#latencyMs.get(kind) ?? 0) + transferMs
    const onSuccess = (durationMs: number, isRepetition: boolean): void => {
      this.#latencyMs.set(kind, durationMs - transferMsOf(bytes))
      if (isRepetition && kind === 'put') this.repeatedPuts += 1
    }
    return callHedged({ clock: this.#clock, signal, timeoutMs, hedgeMs, onSuccess }, request)
  }
}

/** Wraps the `Archive` port with timeouts, which also apply if the adapter ignores its signal. */
import { onAbort } from '../../base/aborts.ts'
import { sleep, unlessAborted } from '../../base/sleep.ts'
import type { Archive } from '../../ports/archive.ts'
import type { Clock } from '../../ports/clock.ts'
import { decodeHead, type Head, type Listing, parseListing } from './layout.ts'

export interface ArchiveSettings {
  readonly store: Archive
  readonly secrets: readonly string[]
  /** Secrets that are accepted only for restoring. */
  readonly formerSecrets: readonly string[]
}

const deleteMs = 10_000
/** The timeout of a download or a listing. */
export const readMs = 30_000
/** How long a small request may take before it counts as lost. */
const smallRequestMs = 3000
export const putMsOf = (bytes: number): number => smallRequestMs + Math.ceil(bytes / 512)

type StoreCall<T> = (limit: AbortSignal) => Promise<T>

function requireObject(name: string, bytes: Uint8Array | undefined): Buffer {
  if (bytes === undefined) throw new Error(`${name} is missing`)
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

export class ArchiveStore {
  readonly description: string
  isClosing = false
  readonly #port: Archive
  readonly #clock: Clock

  constructor(port: Archive, clock: Clock) {
    this.description = port.description
    this.#port = port
    this.#clock = clock
  }

  put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#call(putMsOf(bytes.length), signal, (limit) => this.#port.put(name, bytes, limit))
  }

  async get(name: string, signal: AbortSignal): Promise<Buffer> {
    return requireObject(name, await this.#call(readMs, signal, (limit) => this.#port.get(name, limit)))
  }

  async getHead(name: string, signal: AbortSignal): Promise<Head> {
    const bytes = await this.#callHedged(readMs, signal, (limit) => this.#port.get(name, limit))
    return decodeHead(name, requireObject(name, bytes))
  }

  async list(signal: AbortSignal, timeoutMs: number = readMs): Promise<Listing> {
    return parseListing(await this.#callHedged(timeoutMs, signal, (limit) => this.#port.list(limit)))
  }

  /** Makes one call of each kind. The written object is never deleted, because other processes are reading it. */
  async probe(signal: AbortSignal): Promise<void> {
    await this.put('probe', Buffer.from('embedded-coord'), signal)
    await this.get('probe', signal)
    await this.list(signal)
    await this.delete('probe.missing', signal)
  }

  delete(name: string, signal: AbortSignal): Promise<void> {
    return this.#call(deleteMs, signal, (limit) => this.#port.delete(name, limit))
  }

  /**
   * While the member closes, repeats a read whose first request is pending, and takes the first result. A slow read
   * needs its long timeout, but the last upload waits for these reads, and a lost request would outlast `close()`.
   * The interval grows, because the repetitions of a slow read occupy connections that the upload needs.
   */
  async #callHedged<T>(ms: number, signal: AbortSignal, call: StoreCall<T>): Promise<T> {
    signal.throwIfAborted()
    const race = new AbortController()
    const release = onAbort(signal, () => race.abort(signal.reason))
    const repeat = async (resolve: (result: T) => void): Promise<void> => {
      for (let requests = 1; !race.signal.aborted; ) {
        await sleep(this.#clock, requests * smallRequestMs, race.signal)
        if (!this.isClosing) continue
        requests += 1
        this.#call(ms, race.signal, call).then(resolve, () => {})
      }
    }
    try {
      return await new Promise<T>((resolve, reject) => {
        this.#call(ms, race.signal, call).then(resolve, reject)
        void repeat(resolve)
      })
    } finally {
      race.abort()
      release()
    }
  }

  async #call<T>(ms: number, signal: AbortSignal, call: StoreCall<T>): Promise<T> {
    signal.throwIfAborted()
    const limit = new AbortController()
    const timer = this.#clock.setTimer(ms, () => limit.abort(new Error(`no response within ${ms} ms`)))
    const release = onAbort(signal, () => limit.abort(signal.reason))
    try {
      return await unlessAborted(call(limit.signal), limit.signal)
    } finally {
      timer.cancel()
      release()
    }
  }
}

/** Wraps the `Archive` port with timeouts, which also apply if the adapter ignores its signal. */
import { onAbort } from '../../base/aborts.ts'
import { unlessAborted } from '../../base/sleep.ts'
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
/** A small upload times out sooner, so that one lost request does not delay the following segments for long. */
const putMsOf = ({ length }: Uint8Array): number => 3000 + Math.ceil(length / 512)

export class ArchiveStore {
  readonly description: string
  readonly #port: Archive
  readonly #clock: Clock

  constructor(port: Archive, clock: Clock) {
    this.description = port.description
    this.#port = port
    this.#clock = clock
  }

  put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#call(putMsOf(bytes), signal, (limit) => this.#port.put(name, bytes, limit))
  }

  async get(name: string, signal: AbortSignal): Promise<Buffer> {
    const bytes = await this.#call(readMs, signal, (limit) => this.#port.get(name, limit))
    if (bytes === undefined) throw new Error(`${name} is missing`)
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  async getHead(name: string, signal: AbortSignal): Promise<Head> {
    return decodeHead(name, await this.get(name, signal))
  }

  async list(signal: AbortSignal, timeoutMs: number = readMs): Promise<Listing> {
    return parseListing(await this.#call(timeoutMs, signal, (limit) => this.#port.list(limit)))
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

  async #call<T>(ms: number, signal: AbortSignal, call: (limit: AbortSignal) => Promise<T>): Promise<T> {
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

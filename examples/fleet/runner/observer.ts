/** Polls the fleet over HTTP until a condition holds or a deadline passes. */
import { setTimeout as delay } from 'node:timers/promises'
import type { FleetProcess } from './fleet.ts'
import { request } from './request.ts'

/** The response of `GET /status`. */
export interface Status {
  readonly name: string
  readonly state: string
  readonly role: string
  readonly leader?: { readonly name: string; readonly token: string }
  readonly lastBeat: { readonly beat: number; readonly by: string; readonly token: string } | null
  readonly config: { readonly itemsMax: number }
  readonly services: readonly { readonly name: string; readonly url: string }[]
  readonly members: readonly string[]
  readonly orders: { readonly counter: number; readonly nodes: number }
}

/** The timeout of one step. A step normally takes seconds; the margin is for busy machines. */
const deadlineMs = 60_000

export class Observer {
  readonly #signal: AbortSignal

  /** Aborting `signal` rejects all pending waits with its reason. */
  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  /** Fetches JSON from a process. Throws unless the status is 2xx. */
  async get<T>(process: FleetProcess, path: string): Promise<T> {
    return this.send<T>(process, 'GET', path)
  }

  async send<T>(process: FleetProcess, method: string, path: string, body?: unknown): Promise<T> {
    const { ok, status, text } = await request(process.url + path, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: this.#signal,
    })
    if (!ok) throw new Error(`${method} ${path} at ${process.name} returned ${status}: ${text.trim()}`)
    return JSON.parse(text) as T
  }

  /** Polls the status of `processes` until `isWanted` accepts the statuses, and resolves to them. */
  async statuses(
    what: string,
    processes: readonly FleetProcess[],
    isWanted: (statuses: readonly Status[]) => boolean,
  ): Promise<readonly Status[]> {
    return this.until(
      what,
      () => Promise.all(processes.map((process) => this.get<Status>(process, '/status'))),
      isWanted,
    )
  }

  /** Polls `look` until `isWanted` accepts its result. Errors are retried until the deadline. */
  async until<T>(what: string, look: () => Promise<T>, isWanted: (seen: T) => boolean): Promise<T> {
    const deadline = performance.now() + deadlineMs
    let last: unknown
    while (performance.now() < deadline) {
      try {
        const seen = await look()
        if (isWanted(seen)) return seen
        last = JSON.stringify(seen)
      } catch (error) {
        this.#signal.throwIfAborted()
        last = error
      }
      await delay(20, undefined, { signal: this.#signal }).catch(() => this.#signal.throwIfAborted())
    }
    throw new Error(`timed out after ${deadlineMs / 1000} s waiting for ${what}. Last result: ${String(last)}`)
  }
}

/**
 * Simulated customers. They record every acknowledged order, so the fleet's state can be verified against that record.
 * An order without a response is retried at the next process with the same id.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { request } from './request.ts'

export class Customers {
  readonly acknowledged: Set<string> = new Set()
  /** The number of requests that got no response or a retryable error. */
  unanswered = 0
  /** The number of unanswered requests that the fleet had nevertheless counted. */
  countedUnanswered = 0
  readonly #urls: readonly string[]
  readonly #signal: AbortSignal
  #ordered = 0

  constructor(urls: readonly string[], signal: AbortSignal) {
    this.#urls = urls
    this.#signal = signal
  }

  /** Places an order. Resolves to its id once it is acknowledged, or to `undefined` if it is rejected. */
  async order(options: { readonly url?: string; readonly items?: number } = {}): Promise<string | undefined> {
    this.#ordered += 1
    const id = `order-${String(this.#ordered).padStart(5, '0')}`
    let choice = options.url === undefined ? this.#ordered : this.#urls.indexOf(options.url)
    for (;;) {
      const status = await this.post(this.#urls[choice % this.#urls.length] as string, id, options.items ?? 1)
      if (status === 422) return undefined
      if (status === 200) this.countedUnanswered += 1
      if (status === 200 || status === 201) {
        this.acknowledged.add(id)
        return id
      }
      this.unanswered += 1
      choice += 1
      await delay(20, undefined, { signal: this.#signal })
    }
  }

  /** Sends one request. Resolves to its HTTP status, or to 503 if the connection fails first. */
  async post(url: string, id: string, items: number): Promise<number> {
    try {
      const response = await request(`${url}/orders`, {
        method: 'POST',
        body: JSON.stringify({ id, items }),
        signal: this.#signal,
      })
      return response.status
    } catch {
      this.#signal.throwIfAborted()
      return 503
    }
  }

  /** Places orders continuously. Returns a function that stops the load and waits for the orders in flight. */
  keepOrdering(atOnce = 4): () => Promise<void> {
    let goesOn = true
    const one = async (): Promise<void> => {
      while (goesOn) {
        await this.order()
        await delay(10, undefined, { signal: this.#signal })
      }
    }
    const all = Promise.all(Array.from({ length: atOnce }, one))
    // The returned function reports any failure. Avoid an unhandled rejection until it is called.
    all.catch(() => {})
    return async () => {
      goesOn = false
      await all
    }
  }
}

/**
 * Detects that the application has called `server.close()`. That call waits for all open connections, so an adapter
 * must close its long-lived connections in response. Node.js emits no event for the call, so this module polls
 * `server.listening`.
 */
import type { Server } from 'node:http'
import { clearInterval, setInterval } from '../../lib/system/ambient.ts'

const pollIntervalMs = 100

export class ClosingServer {
  readonly #server: Pick<Server, 'listening'>
  /** Called on every poll after the server has stopped listening, until no connections remain. */
  readonly #closing: () => void
  readonly #connections: { readonly size: number }
  #timer: NodeJS.Timeout | undefined

  constructor(server: Pick<Server, 'listening'>, connections: { readonly size: number }, closing: () => void) {
    this.#server = server
    this.#connections = connections
    this.#closing = closing
  }

  /**
   * Starts polling `server.listening`, unless polling is already active. Call this method for each new connection,
   * because polling stops when no connections remain.
   */
  watch(): void {
    this.#timer ??= setInterval(() => {
      if (!this.#server.listening) this.#closing()
      if (this.#connections.size === 0) this.stop()
    }, pollIntervalMs).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

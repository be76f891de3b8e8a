import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import type { Transport } from '../../../lib/ports/index.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { instead } from '../../support/instead.ts'

export class ProxiedNetwork {
  readonly #links: { readonly dialer: number; readonly listener: number; readonly proxy: FaultyProxy }[] = []

  /** The transport of the member at `port`, which reaches each other port through a proxy. */
  async transport(port: number, others: readonly number[]): Promise<Transport> {
    const proxies = new Map<string, string>()
    for (const other of others) {
      const proxy = await FaultyProxy.to(other)
      this.#links.push({ dialer: port, listener: other, proxy })
      proxies.set(addressAt(other), addressAt(proxy.port))
    }
    const real = webSocketTransport({ listen: { port } })
    return instead<Transport>(real, {
      dial: (address, ...rest) => real.dial(proxies.get(real.normalize(address)) ?? address, ...rest),
    })
  }

  /** Blocks traffic from port `from` to port `to` until `heal` is called. */
  cut(from: number, to: number): void {
    for (const { dialer, listener, proxy } of this.#links) {
      if (dialer === from && listener === to) proxy.set('hold', 'requests')
      if (dialer === to && listener === from) proxy.set('hold', 'replies')
    }
  }

  heal(): void {
    for (const { proxy } of this.#links) proxy.set('forward')
  }

  async close(): Promise<void> {
    await Promise.all(this.#links.map(({ proxy }) => proxy[Symbol.asyncDispose]()))
  }
}

const addressAt = (port: number): string => `ws://127.0.0.1:${port}/embedded-coord`

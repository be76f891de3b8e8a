/**
 * The browser entry point of `embedded-coord/client`. It is compiled by bundle.ts into a bundle without Node.js
 * dependencies.
 */
import type { Client } from '../../../lib/coord/client.ts'
import { type Connect, type ConnectOptions, connectOn } from '../connect.ts'
import type { StandardWebSocket } from '../web-socket.ts'
import { BrowserClock, browserEntropy } from './clock.ts'
import { loadCbor } from './late-cbor.ts'
import { PageLifecycle } from './page-lifecycle.ts'

export { CoordError } from '../../../lib/base/errors.ts'
export { setWarningHandler } from '../../../lib/system/warnings.ts'

type WebSocketClass = new (url: string, protocols: readonly string[]) => StandardWebSocket

/** Connects to an ensemble whose members call `serveClients`, and resolves with a client once a session is open. */
export const connect: Connect = (async (urls: string, options?: ConnectOptions) => {
  const { WebSocket } = globalThis as { readonly WebSocket?: WebSocketClass }
  if (WebSocket === undefined)
    throw new TypeError(
      "WebSocket is not defined: this is the browser build; for Node.js, bundle with the 'node' export condition",
    )
  if (options?.valueEncoding === 'cbor') await loadCbor()
  let client: Client<unknown> | undefined
  const lifecycle = new PageLifecycle(() => void client?.close())
  const platform = {
    clock: new BrowserClock(),
    entropy: browserEntropy,
    openWebSocket: (url: string, protocol: string) => lifecycle.add(new WebSocket(url, [protocol])),
    // Browsers do not reveal why a WebSocket connection failed.
    explain: (address: string) => `cannot connect to ${address}`,
    mayDial: () => lifecycle.shown,
  }
  try {
    client = await connectOn(() => platform, urls, options)
    client.on('state', (state) => {
      if (state === 'closed') lifecycle.close()
    })
    return client
  } catch (error) {
    lifecycle.close()
    throw error
  }
}) as Connect

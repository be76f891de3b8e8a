import type { Socket } from 'node:net'
import { type ServeZooKeeperOptions, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { WireConnection } from '../../../../adapters/zookeeper/wire-connection.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { until } from '../../../support/until.ts'

export interface Served extends AsyncDisposable {
  readonly coord: Coord
  readonly port: number
  readonly adminPort: number | undefined
}

/** Starts a standalone member with a gateway. */
export async function served(options: Partial<ServeZooKeeperOptions> = {}): Promise<Served> {
  const coord = await joinEnsemble()
  const gateway = await serveZooKeeper(coord, { port: 0, ...options })
  const { port, adminPort } = gateway
  return { coord, port, adminPort, [Symbol.asyncDispose]: () => gateway.close().then(() => coord.close()) }
}

/** Opens a session on which a test sends ZooKeeper's requests without the checks of the client. */
export function openWire(port: number): Promise<WireConnection> {
  const session = { timeoutMs: 40_000, sessionId: 0n, password: new Uint8Array(16) }
  const opening = { protocolVersion: 0, lastZxidSeen: 0n, readOnly: false, ...session }
  const options = { address: { host: '127.0.0.1', port }, opening, frameBytesMax: 2 ** 20, clock: new SystemClock() }
  return new Promise((resolve, reject) => {
    const wire: WireConnection = new WireConnection(options, {
      opened: () => resolve(wire),
      event: () => {},
      ended: reject,
    })
  })
}

const hourMs = 3_600_000

/** With these options, no timeout closes a socket during a test, so only the tested check can. */
export const withoutTimeouts = {
  handshakeTimeoutMs: hourMs,
  packetTimeoutMs: hourMs,
  sessionTimeoutMinMs: hourMs,
  sessionTimeoutMaxMs: hourMs,
}

export const closed = (socket: Socket): Promise<boolean> => until('the socket closes', () => socket.resume().destroyed)

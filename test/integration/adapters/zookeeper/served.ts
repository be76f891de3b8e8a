import type { Socket } from 'node:net'
import { type ServeZooKeeperOptions, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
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

const hourMs = 3_600_000

/** With these options, no timeout closes a socket during a test, so only the tested check can. */
export const withoutTimeouts = {
  handshakeTimeoutMs: hourMs,
  packetTimeoutMs: hourMs,
  sessionTimeoutMinMs: hourMs,
  sessionTimeoutMaxMs: hourMs,
}

export const closed = (socket: Socket): Promise<boolean> => until('the socket closes', () => socket.resume().destroyed)

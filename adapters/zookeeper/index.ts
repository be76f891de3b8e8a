/**
 * ZooKeeper's wire protocol, from both sides: `serveZooKeeper` lets ZooKeeper's own clients into an ensemble,
 * `connectZooKeeper` is our `Client` over an ensemble of ZooKeeper's.
 *
 * `jute.ts` and `framing.ts` are the notation, `protocol.ts`, `records.ts`, `multi.ts` and `operations.ts` the protocol,
 * `translate.ts` tells how its requests are calls of a session, `gateway.ts` listens, `gateway-connection.ts` is one
 * client, `required-auth.ts` and `client-certificate.ts` decide which clients it serves; `diagnostics.ts` is what
 * four-letter words and `admin-server.ts` tell operators; `wire-connection.ts` is the client's side.
 */

export type { ServingCoord as ServedCoord } from '../../lib/api/join-options.ts'
export type { AdminOptions } from './admin-server.ts'
export { type ConnectZooKeeperOptions, connectZooKeeper } from './connect.ts'
export type { FourLetterWord } from './diagnostics.ts'
export { type ServeZooKeeperOptions, serveZooKeeper, type ZooKeeperGateway } from './gateway.ts'
export { defaultGatewayLimits, type GatewayLimits } from './limits.ts'
export type { RequiredAuth } from './required-auth.ts'

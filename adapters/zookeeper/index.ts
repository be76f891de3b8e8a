/**
 * Both sides of ZooKeeper's wire protocol. `serveZooKeeper` serves standard ZooKeeper clients from an ensemble, and
 * `connectZooKeeper` provides the `Client` API on Apache ZooKeeper.
 *
 * - `jute.ts` and `framing.ts` implement the serialization.
 * - `protocol.ts`, `records.ts`, `multi.ts` and `operations.ts` define the protocol.
 * - `gateway.ts` listens, `gateway-connection.ts` serves one client, and `translate.ts` maps requests to session calls.
 * - `required-auth.ts` and `client-certificate.ts` authenticate clients.
 * - `diagnostics.ts` and `admin-server.ts` implement four-letter words and the admin endpoint.
 * - `wire-connection.ts` is the client side, and `recipes/` has its backends for jobs and rate limits.
 */

export type { ServingCoord as ServedCoord } from '../../lib/api/options/join-options.ts'
export type { AdminOptions } from './admin-server.ts'
export { type ConnectZooKeeperOptions, connectZooKeeper } from './connect.ts'
export type { FourLetterWord } from './diagnostics.ts'
export { type ServeZooKeeperOptions, serveZooKeeper, type ZooKeeperGateway } from './gateway.ts'
export { defaultGatewayLimits, type GatewayLimits } from './limits.ts'
export type { RequiredAuth } from './required-auth.ts'

/**
 * The server side of remote clients. `serveClients` accepts connections from `connect` (client.ts, exported as
 * `embedded-coord/client`). Both sides use the protocol in `lib/remote`.
 */
export type { ServingCoord as ClientsCoord } from '../../lib/api/options/join-options.ts'
export {
  type ClientGrant,
  type ClientsServer,
  type ServeClientsOptions,
  serveClients,
} from './serve.ts'

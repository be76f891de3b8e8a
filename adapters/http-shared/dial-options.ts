import type { LookupFunction } from 'node:net'
import { lookupForDial } from '../../lib/system/host-lookup.ts'
import { checkServerIdentity } from '../../lib/system/server-identity.ts'

/** Socket options for every outgoing connection: members, clients, the CLI and ZooKeeper connections. */
export const commonDialOptions: {
  readonly lookup: LookupFunction
  readonly rejectUnauthorized: boolean
  readonly checkServerIdentity: typeof checkServerIdentity
} = {
  lookup: lookupForDial,
  // Always verify certificates. NODE_TLS_REJECT_UNAUTHORIZED=0 changes Node's default to false, and an application may
  // have set that variable for an unrelated server.
  rejectUnauthorized: true,
  checkServerIdentity,
}

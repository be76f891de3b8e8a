/** TCP and TLS options for connections to a member's address. */

import { isIP } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { checkServerIdentity } from '../../lib/system/server-identity.ts'
import { commonDialOptions } from '../http-shared/dial-options.ts'
import { anchorOptionsOf } from '../http-shared/trust-anchors.ts'
import type { TlsOptions } from './limits.ts'

/** Returns the host of an address, without the brackets around an IPv6 address. */
export const hostOf = (address: string): string => new URL(address).hostname.replace(/^\[|\]$/g, '')

/**
 * Returns the socket options for dialing `address`. If the host is an IP address, a peer certificate issued for
 * `serverName` is also accepted.
 */
export function connectOptions(address: string, tls: TlsOptions | undefined, serverName: string | undefined): object {
  return { ...tls, ...anchorOptionsOf(tls), ...commonDialOptions, ...identityOptions(address, serverName) }
}

/**
 * Returns TLS options that accept a certificate for either `serverName` or the dialed IP address. The result is untyped
 * because the typings of ws for these options are outdated.
 */
function identityOptions(address: string, serverName: string | undefined): object {
  const host = hostOf(address)
  if (serverName === undefined || isIP(host) === 0) return {}
  return {
    servername: serverName,
    checkServerIdentity(_name: string, certificate: PeerCertificate): Error | undefined {
      const refusal = checkServerIdentity(serverName, certificate)
      return refusal === undefined || checkServerIdentity(host, certificate) === undefined ? undefined : refusal
    },
  }
}

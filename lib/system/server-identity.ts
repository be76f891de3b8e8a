/** The check that a TLS server's certificate was issued for the dialed host. */
import { X509Certificate } from 'node:crypto'
import { isIPv6 } from 'node:net'
import { checkServerIdentity as checkWithNode, type PeerCertificate } from 'node:tls'

/**
 * Works like `checkServerIdentity` from `node:tls`. Some releases of Node.js 22, 24 and 26 never match an IPv6 address
 * in a certificate (nodejs/node#64144), so OpenSSL gets the last word on those addresses.
 */
export function checkServerIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  const mismatch = checkWithNode(host, certificate)
  // OpenSSL cannot parse an address with a zone, such as fe80::1%eth0.
  if (mismatch === undefined || !isIPv6(host) || host.includes('%')) return mismatch
  return new X509Certificate(certificate.raw).checkIP(host) === undefined ? mismatch : undefined
}

/**
 * Implements the `Discovery` interface with DNS. If the `port` option is set, each A or AAAA record of the name is a
 * member on that port; the system resolver is used, so the hosts file and search domains apply. Otherwise the name's
 * SRV records supply hosts and ports.
 *
 * Results are not cached: every `find` sends a new query. A query cannot be cancelled, so aborting only stops waiting
 * for it.
 */

import dns from 'node:dns'
import { isIP } from 'node:net'
import { requireExact } from '../../lib/base/exact-text.ts'
import { shown } from '../../lib/base/foreign-text.ts'
import type { Discovery } from '../../lib/ports/index.ts'
import { throwReason, untilAborted } from '../../lib/system/bounded-waits.ts'
import { resolveHost } from '../../lib/system/host-lookup.ts'

/** The DNS queries that {@link dnsDiscovery} makes. Supply an implementation to replace the system resolver. */
export interface DnsResolver {
  /** Resolves a name to all of its IP addresses. */
  lookup(name: string): Promise<readonly { readonly address: string; readonly family: number }[]>
  /** Resolves a name to its SRV records. */
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>
}

/** Options for {@link dnsDiscovery}. */
export interface DnsDiscoveryOptions {
  /**
   * The DNS name to resolve, such as `orders.default.svc.cluster.local`. Without `port`, the name must have SRV
   * records, such as `_coord._tcp.orders.example.com`.
   */
  readonly name: string
  /** The port on which every member listens. If omitted, hosts and ports come from SRV records. */
  readonly port?: number | undefined
  /**
   * The URL scheme of the members' addresses.
   * @defaultValue `'ws'`
   */
  readonly scheme?: 'ws' | 'wss' | undefined
  /** The URL path of members that share an HTTP server with their application. Defaults to the transport's path. */
  readonly path?: string | undefined
  /** The resolver to query. Defaults to the system resolver. */
  readonly resolver?: DnsResolver | undefined
}

/**
 * The default resolver. `resolveSrv` is looked up on every call, because `dns.setServers` replaces the functions of the
 * `dns` module.
 */
const systemResolver: DnsResolver = { lookup: resolveHost, resolveSrv: (name) => dns.promises.resolveSrv(name) }

/**
 * Creates a `Discovery` that finds members through DNS.
 * @throws `TypeError` if an option is invalid.
 */
export function dnsDiscovery(options: DnsDiscoveryOptions): Discovery {
  const { name, port, scheme = 'ws', path = '', resolver = systemResolver } = options
  if (typeof name !== 'string' || name === '') throw new TypeError('dns must be a non-empty DNS name')
  requireExact('dns', name)
  if (port !== undefined && (!Number.isInteger(port) || port < 1 || port > 65_535))
    throw new TypeError(`port must be a whole number from 1 to 65535, not ${shown(port)}`)
  if (scheme !== 'ws' && scheme !== 'wss') throw new TypeError(`scheme must be 'ws' or 'wss', not ${String(scheme)}`)
  if (typeof path !== 'string' || (path !== '' && !path.startsWith('/')))
    throw new TypeError(`path must begin with a slash: ${String(path)}`)
  const addressOf = (host: string, hostPort: number): string => `${scheme}://${host}:${hostPort}${path}`
  const find = async (): Promise<readonly string[]> => {
    if (port === undefined) {
      const records = await resolver.resolveSrv(name)
      // An SRV target of `.` means that the service is not available (RFC 2782).
      const targets = records.map((record) => ({ ...record, name: record.name.replace(/\.$/, '') }))
      return targets.filter((target) => target.name !== '').map((target) => addressOf(target.name, target.port))
    }
    const found = await resolver.lookup(name)
    return found.map(({ address, family }) => addressOf(family === 6 ? `[${address}]` : address, port))
  }
  return {
    description: port === undefined ? `dns SRV ${name}` : `dns ${name}, port ${port}`,
    // With SRV records, TLS verifies the certificate against each target's host name. A and AAAA records yield only IP
    // addresses, so TLS verifies the certificate against the queried name instead.
    serverName: port === undefined || isIP(name) !== 0 ? undefined : name.replace(/\.$/, ''),
    find: async (signal) => {
      signal.throwIfAborted()
      return untilAborted(find(), signal, throwReason)
    },
  }
}

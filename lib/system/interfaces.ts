/** The addresses of this machine. */
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'

/**
 * Lists the addresses of all network interfaces. A sandbox without netlink sockets denies that with an obscure error,
 * so the error names `alternative`, the option that makes the list unnecessary.
 */
export function ownAddresses(alternative: string): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  } catch (cause) {
    const remedy = `${alternative}, or allow AF_NETLINK sockets (with systemd, in RestrictAddressFamilies)`
    const error = new Error(`cannot list the network interfaces to find this member's address: ${remedy}`, { cause })
    throw Object.assign(error, { code: (cause as NodeJS.ErrnoException).code })
  }
}

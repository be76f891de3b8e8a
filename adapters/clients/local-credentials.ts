/** The client's side of a local credential (http-shared/local-credential.ts), for `connect` and the CLI's `--url`. */
import type { IncomingHttpHeaders } from 'node:http'
import { localCredentialsMax, portHeader, readLocalCredentials } from '../http-shared/local-credential.ts'
import { isLocalUrl } from './masking.ts'

export class LocalCredentials {
  /** The ports that members name as their own, by the host and port that were dialled. */
  readonly #namedPorts = new Map<string, number>()

  /** Takes note of a member's answer to the WebSocket upgrade. */
  noteUpgrade(url: string, headers: IncomingHttpHeaders): void {
    this.#namedPorts.set(new URL(url).host, Number(headers[portHeader]))
  }

  /** Reads the credentials of the members whose addresses are loopback URLs. */
  async read(addresses: readonly string[]): Promise<readonly string[]> {
    const ports = addresses
      .map((address) => new URL(address))
      .filter(isLocalUrl)
      .map(({ host, port, protocol }) => this.#namedPorts.get(host) || Number(port) || (protocol === 'wss:' ? 443 : 80))
    const found = await Promise.all([...new Set(ports)].map(readLocalCredentials))
    return found.flat().slice(0, localCredentialsMax)
  }
}

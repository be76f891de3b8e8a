/** The client's side of a local credential (http-shared/local-credential.ts), for `connect` and the CLI's `--url`. */
import type { IncomingMessage } from 'node:http'
import { answerChallenge } from '../http-shared/account-proof.ts'
import { localCredentialsMax, portHeader, readLocalCredentials } from '../http-shared/local-credential.ts'
import { isLoopback } from '../http-shared/requests.ts'

export const isLocalUrl = ({ hostname }: URL): boolean => isLoopback(hostname.replace(/^\[|\]$/g, ''))

const portOf = ({ port, protocol }: URL): number => Number(port) || (protocol === 'wss:' ? 443 : 80)

export class LocalCredentials {
  /** The ports of the members that were reached over loopback, under any host name. The most recent is the first. */
  #reached: readonly number[] = []
  /** The proofs of this account for the latest connections. Each is worthless on any other connection. */
  #proofs: readonly Promise<string | undefined>[] = []

  /** Takes note of a member's answer to the WebSocket upgrade. It names its own port, in case that was forwarded. */
  noteUpgrade(url: string, answer: IncomingMessage): void {
    const { headers, socket } = answer
    if (!isLoopback(socket.remoteAddress ?? '')) return
    const port = Number(headers[portHeader]) || portOf(new URL(url))
    this.#reached = [...new Set([port, ...this.#reached])].slice(0, localCredentialsMax)
    this.#proofs = [answerChallenge(answer), ...this.#proofs].slice(0, localCredentialsMax)
  }

  /** Reads the credentials of the members that were reached over loopback, and then of those with loopback URLs. */
  async read(addresses: readonly string[]): Promise<readonly string[]> {
    // Not every runtime reports the upgrade.
    const local = addresses.map((address) => new URL(address)).filter(isLocalUrl)
    const found = await Promise.all([...new Set([...this.#reached, ...local.map(portOf)])].map(readLocalCredentials))
    const proofs = (await Promise.all(this.#proofs)).filter((proof) => proof !== undefined)
    return [...found.flat().slice(0, localCredentialsMax), ...proofs]
  }
}

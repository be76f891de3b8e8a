/**
 * Lets a local client prove its account, which spares the listener a scan of all sockets (own-account.ts). The listener
 * keeps a key in a file that only its account and root can read, and sends each connection a nonce. The client answers
 * with an HMAC of that nonce and of both ends of its own connection.
 *
 * A relay of another account cannot use that answer, because its connection to the listener has other ends: two
 * connections of one network namespace cannot have the same ends at once, and the nonce rules out a later one. A missing
 * or wrong proof proves nothing either way, so the scan decides, as it must for a proxy.
 */
import { createHmac, randomBytes } from 'node:crypto'
import { readlinkSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { isAmong, LocalCredential, readSecret } from './local-credential.ts'

const challengeHeader = 'x-coord-challenge'
const directory = '/dev/shm'
/** A client reads no other file, whatever a listener names. */
const challengePattern = /^([\da-f]{32}) (\/dev\/shm\/embedded-coord-local-key-[\da-f-]+)$/

export class AccountKey {
  readonly #key: LocalCredential
  readonly #expected = new WeakMap<Socket, string | undefined>()

  constructor(port: number) {
    this.#key = new LocalCredential(`key-${port}`, 'account', [directory])
  }

  /** Adds the challenge to the answer to a WebSocket upgrade. */
  challenge(socket: Socket, headers: string[]): void {
    const { file, secret } = this.#key
    if (file === undefined) return
    const nonce = randomBytes(16).toString('hex')
    this.#expected.set(socket, proofOf(secret, nonce, endsOf(socket).reverse()))
    headers.push(`${challengeHeader}: ${nonce} ${file}`)
  }

  isProven(socket: Socket, proofs: readonly string[]): boolean {
    const expected = this.#expected.get(socket)
    return expected !== undefined && isAmong(expected, proofs)
  }

  withdraw(): void {
    this.#key.withdraw()
  }
}

/** Answers the challenge in a listener's answer to the upgrade, if this account can read the key. Never rejects. */
export async function answerChallenge({ headers, socket }: IncomingMessage): Promise<string | undefined> {
  const [, nonce, file] = challengePattern.exec(String(headers[challengeHeader])) ?? []
  if (nonce === undefined || file === undefined) return undefined
  const ends = endsOf(socket)
  const key = await readSecret(file, 'account')
  return key && proofOf(key, nonce, ends)
}

/** Returns this end first. */
const endsOf = (socket: Socket): string[] =>
  [`${socket.localAddress}:${socket.localPort}`, `${socket.remoteAddress}:${socket.remotePort}`].map((end) =>
    end.replace(/^::ffff:/, ''),
  )

function proofOf(key: string, nonce: string, clientFirst: readonly string[]): string | undefined {
  try {
    const text = ['embedded-coord account', nonce, readlinkSync('/proc/self/ns/net'), ...clientFirst].join(' ')
    return createHmac('sha256', key).update(text).digest('hex')
  } catch {
    // A sandbox may hide the namespace.
    return undefined
  }
}

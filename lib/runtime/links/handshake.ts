/**
 * Mutual authentication for connections between members (design D13). Each end introduces itself with its identity and
 * a random nonce. It then proves that it knows the shared secret by sending an HMAC of both ends' introductions. The
 * HMAC differs per direction and per connection, which prevents replay and reflection attacks.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import { CoordError } from '../../base/errors.ts'
import { secretIn } from '../../base/text-file.ts'
import {
  decodeHandshake,
  encodeHandshake,
  type HandshakeFrame,
  handshakeBytesMax,
  type Introduction,
  proofBytes,
} from '../../wire/handshake.ts'

/** Wraps a secret so that it never appears in logs, errors or `util.inspect` output. */
export class Secret {
  readonly #value: string

  constructor(value: string | undefined) {
    this.#value = value ?? ''
  }

  prove(by: 'dialer' | 'acceptor', dialer: Introduction, acceptor: Introduction): Uint8Array {
    const hmac = createHmac('sha256', `embedded-coord ${this.#value}`)
    hmac.update(by)
    hmac.update(encodeHandshake({ type: 'hello', ...dialer }))
    hmac.update(encodeHandshake({ type: 'hello', ...acceptor }))
    return new Uint8Array(hmac.digest())
  }

  /** Whether any of the concatenated proofs was made with this secret. The comparison runs in constant time. */
  hasProved(proofs: Uint8Array, by: 'dialer' | 'acceptor', dialer: Introduction, acceptor: Introduction): boolean {
    const expected = this.prove(by, dialer, acceptor)
    let isFound = false
    for (let start = 0; start + proofBytes <= proofs.length; start += proofBytes) {
      if (timingSafeEqual(proofs.subarray(start, start + proofBytes), expected)) isFound = true
    }
    return isFound
  }

  toJSON(): string {
    return '[secret]'
  }
}

/**
 * A member's secrets: normally one, or several during a rotation. Two members accept each other if they share any
 * secret. Until a peer has authenticated, its data is used only as input to this member's HMAC proofs.
 */
export class Secrets {
  readonly #all: readonly Secret[]

  constructor(values: string | readonly (string | null)[] | undefined) {
    const given = typeof values === 'string' ? [values] : (values ?? [''])
    // A secret may be the contents of a file, which often end with a newline.
    this.#all = given.map((value) => new Secret(value === null ? '' : secretIn(value) || value))
  }

  /**
   * Returns the proofs for the `welcome` frame, which the accepting member sends: one HMAC per secret, concatenated.
   */
  welcome(dialer: Introduction, acceptor: Introduction): Uint8Array {
    return Buffer.concat(this.#all.map((secret) => secret.prove('acceptor', dialer, acceptor)))
  }

  /** Returns the secret that matches the peer's proofs, or undefined if none does. */
  common(
    proofs: Uint8Array,
    by: 'dialer' | 'acceptor',
    dialer: Introduction,
    acceptor: Introduction,
  ): Secret | undefined {
    return this.#all.filter((secret) => secret.hasProved(proofs, by, dialer, acceptor))[0]
  }

  toJSON(): string {
    return '[secrets]'
  }
}

/**
 * Derives a link's tag from both handshake nonces. Every frame starts with the tag, so the receiver can detect a frame
 * from another connection.
 */
export function linkTag(dialer: Introduction, acceptor: Introduction): number {
  let tag = 0
  for (let index = 0; index < 4; index++) {
    tag = (tag << 8) | ((dialer.nonce[index] ?? 0) ^ (acceptor.nonce[index + 4] ?? 0))
  }
  return tag >>> 0
}

/**
 * Decodes a handshake frame from an unauthenticated peer. Throws a CoordError if the frame is too large or malformed.
 */
export function readHandshake(frame: Uint8Array): HandshakeFrame {
  if (frame.length > handshakeBytesMax) throw new CoordError('COORD_PROTOCOL', 'the handshake frame is too large')
  return decodeHandshake(frame)
}

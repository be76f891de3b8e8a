/**
 * The link handshake (design D13). Before any other frame is read, each side proves that it knows the shared secret
 * with an HMAC over both sides' nonces, ids and versions. There are three frames of at most `handshakeBytesMax` bytes:
 *
 *     dialer   → hello      identity, nonce
 *     acceptor → welcome    identity, nonce, proof
 *     dialer   → proof      proof
 *
 * Either side may reply with `reject` and a human-readable reason instead. If no secret is configured, the proofs use
 * the empty secret. A `welcome` contains one proof for each of the acceptor's secrets, because the acceptor does not
 * know yet which secret the dialer has.
 */
import type { MemberId } from '../core/zab/configuration.ts'
import { decode, encode } from './cbor.ts'
import { memberId } from './log.ts'
import { bytes, copied, cutText, natural, oneOf, optional, type Schema, struct, text, union } from './schema.ts'

/** The maximum size of a frame from an unauthenticated peer. */
export const handshakeBytesMax = 4096
/**
 * The version of the protocol between members. Members with different protocol versions do not connect, so increment it
 * only for changes that older versions cannot read. lib/VERSIONS.md lists the compatible changes, and
 * test/unit/wire/golden.test.ts detects format changes.
 */
export const protocolVersion = 1

export const proofBytes = 32
/** The maximum number of secrets per member. A member has several during secret rotation. */
export const secretsMax = 4

export const rejections = ['self', 'duplicate', 'secret', 'version', 'protocol', 'closing'] as const
export type Rejection = (typeof rejections)[number]

export interface Introduction {
  readonly version: number
  readonly id: MemberId
  readonly name: string
  readonly address: string
  /** The member's cluster id, or an empty string if it has no ensemble. */
  readonly cluster: string
  /** The highest feature level that the member supports. */
  readonly features: number
  /**
   * A random value that each process generates at startup. It is used to detect that a process has dialled itself, or
   * that two processes are using the same member id.
   */
  readonly incarnation: Uint8Array
  readonly nonce: Uint8Array
  /**
   * The member's package version, for display to operators. It is not included in the handshake HMAC, so it must not
   * affect whether a connection is accepted. Undefined for connections from operator tools.
   */
  readonly release?: string | undefined
}

type Greeting = Omit<Introduction, 'release'>

interface Proof extends Pick<Introduction, 'release'> {
  readonly proof: Uint8Array
}

export type HandshakeFrame =
  | ({ readonly type: 'hello' } & Greeting)
  | ({ readonly type: 'welcome' } & Greeting & Proof)
  | ({ readonly type: 'proof' } & Proof)
  | { readonly type: 'reject'; readonly rejection: Rejection; readonly reason: string }

const introduction = {
  version: natural,
  id: memberId,
  name: text(256),
  address: text(1024),
  cluster: text(128),
  features: natural,
  incarnation: copied(32),
  nonce: copied(32),
}

const release = optional(text(64))

const frame: Schema<HandshakeFrame> = union<HandshakeFrame, 'type'>('type', {
  hello: struct<Greeting>(introduction),
  welcome: struct<Greeting & Proof>({ ...introduction, proof: copied(secretsMax * proofBytes), release }),
  proof: struct<Proof>({ proof: bytes(64), release }),
  reject: struct<{ rejection: Rejection; reason: string }>({ rejection: oneOf(rejections), reason: cutText(1024) }),
})

export const encodeHandshake = (value: HandshakeFrame): Uint8Array => encode(frame, value)
export const decodeHandshake = (value: Uint8Array): HandshakeFrame => decode(frame, value)

/**
 * Connections between operator clients and a member. They use the same port, secret and handshake as links between
 * members (wire/handshake.ts). An operator client sends its purpose in the name field. That field is included in the
 * HMAC, so a proof from a member link cannot be reused for an operator connection.
 */

import { CoordError } from '../../base/errors.ts'
import { printable } from '../../base/foreign-text.ts'
import { featureLevel } from '../../core/features.ts'
import { memberIdFrom } from '../../core/zab/configuration.ts'
import type { Clock, Timer } from '../../ports/clock.ts'
import type { Entropy } from '../../ports/entropy.ts'
import type { Connection, ConnectionHandlers } from '../../ports/transport.ts'
import {
  encodeHandshake,
  type HandshakeFrame,
  type Introduction,
  protocolVersion,
  type Rejection,
} from '../../wire/handshake.ts'
import { readHandshake, type Secrets } from './handshake.ts'

/** The purpose of an operator connection: `ask` for operator requests, or `session` for a client session. */
export type OperatorPurpose = 'ask' | 'session'

/** The values that an operator client sends in the fields `address` and `id`. */
const operatorAddress = 'operator'
const operatorId = memberIdFrom('0'.repeat(32))

/** The address alone proves nothing, because a custom transport may allow it for a member. */
export const isOperator = ({ address, id }: Introduction): boolean => address === operatorAddress && id === operatorId

/**
 * Recognizes operator clients on a transport that does not mark them. Returns a view of `connection` for a member's
 * link. If the first frame is an operator's hello, the view reports that it has closed, and `divert` takes over.
 */
export function divertingOperators(connection: Connection, divert: (connection: Connection) => void): Connection {
  let target: ConnectionHandlers
  let isFirst = true
  const viewWith = (open: Connection['open']): Connection => ({
    remoteAddress: connection.remoteAddress,
    certificate: connection.certificate,
    get bufferedBytes(): number {
      return connection.bufferedBytes
    },
    open,
    admit: () => connection.admit?.(),
    send: (bytes, written) => connection.send(bytes, written),
    close: (reason) => connection.close(reason),
  })
  const frame = (bytes: Uint8Array): void => {
    if (isFirst && isFromOperator(bytes)) {
      target.closed('the peer is an operator client')
      divert(viewWith((handlers) => (target = handlers)))
    }
    isFirst = false
    target.frame(bytes)
  }
  return viewWith((handlers) => {
    target = handlers
    connection.open({ frame, receiving: () => target.receiving?.(), closed: (reason) => target.closed(reason) })
  })
}

function isFromOperator(bytes: Uint8Array): boolean {
  try {
    const frame = readHandshake(bytes)
    return frame.type === 'hello' && isOperator(frame)
  } catch {
    return false
  }
}

/** The maximum number of unauthenticated connections. Beyond it, the oldest connection is closed. */
const unauthenticatedMax = 16

interface OperatorLinksOptions {
  readonly secrets: Secrets
  readonly clock: Clock
  readonly entropy: Entropy
  /** Returns the member's name, address and other details for the handshake. */
  readonly introduce: () => Omit<Introduction, 'version' | 'incarnation' | 'nonce'>
  /** The handshake timeout. */
  readonly timeoutMs: number
}

/** Accepts and authenticates operator connections on the member's side. */
export class OperatorLinks {
  readonly #options: OperatorLinksOptions
  readonly #admitted: (connection: Connection, purpose: OperatorPurpose) => void
  readonly #unauthenticated = new Set<Connection>()

  constructor(options: OperatorLinksOptions, admitted: (connection: Connection, purpose: OperatorPurpose) => void) {
    this.#options = options
    this.#admitted = admitted
  }

  /** If `notReadyReason` is given, the peer may turn out to be a member, which is then turned away with it. */
  accept(connection: Connection, notReadyReason?: string): void {
    const { secrets, clock, entropy, introduce, timeoutMs } = this.#options
    const self: Introduction = { ...introduce(), ...freshParts(entropy) }
    let dialer: Introduction | undefined
    if (this.#unauthenticated.size >= unauthenticatedMax)
      [...this.#unauthenticated][0]?.close('too many unauthenticated connections')
    this.#unauthenticated.add(connection)
    const handshake = new OperatorHandshake(connection, clock, timeoutMs, {
      frame: (frame) => {
        if (frame.type === 'hello' && dialer === undefined) {
          const { type: _, ...peer } = frame
          dialer = peer
          if (notReadyReason !== undefined && !isOperator(peer)) connection.close(notReadyReason)
          else if (peer.version !== protocolVersion || peer.address !== operatorAddress) handshake.reject('version')
          else handshake.send({ type: 'welcome', ...self, proof: secrets.welcome(peer, self) })
        } else if (frame.type === 'proof' && dialer !== undefined) {
          if (secrets.common(frame.proof, 'dialer', dialer, self) === undefined) handshake.reject('secret')
          else {
            const purpose = dialer.name === 'session' ? 'session' : 'ask'
            this.#unauthenticated.delete(connection)
            this.#admitted(handshake.end(), purpose)
          }
        } else handshake.reject('protocol')
      },
      closed: () => this.#unauthenticated.delete(connection),
    })
    handshake.open()
  }
}

interface OperatorHandshakeOptions extends Omit<OperatorLinksOptions, 'introduce'> {
  readonly purpose: OperatorPurpose
}

/**
 * Performs the operator client's side of the handshake. Resolves with the connection once the member has authenticated.
 */
export function handshakeWithMember(connection: Connection, options: OperatorHandshakeOptions): Promise<Connection> {
  const { secrets, clock, entropy, purpose, timeoutMs } = options
  const about = { id: operatorId, name: purpose, address: operatorAddress, cluster: '' }
  const self: Introduction = { ...about, features: featureLevel, ...freshParts(entropy) }
  return new Promise((resolve, reject) => {
    const fail = (code: 'COORD_ACCESS_DENIED' | 'COORD_PROTOCOL' | 'COORD_CONNECTION_LOSS', reason: string): void =>
      reject(new CoordError(code, `${connection.remoteAddress}: ${reason}`))
    const handshake = new OperatorHandshake(connection, clock, timeoutMs, {
      frame: (frame) => {
        if (frame.type === 'reject') fail('COORD_PROTOCOL', printable(frame.reason))
        if (frame.type !== 'welcome') {
          handshake.reject('protocol')
          return
        }
        const { type: _, proof, ...peer } = frame
        const secret = secrets.common(proof, 'acceptor', self, peer)
        if (secret === undefined) {
          fail('COORD_ACCESS_DENIED', 'the member uses a different secret')
          handshake.reject('secret')
          return
        }
        handshake.send({ type: 'proof', proof: secret.prove('dialer', self, peer) })
        resolve(handshake.end())
      },
      closed: (reason) => fail('COORD_CONNECTION_LOSS', reason),
    })
    handshake.open()
    handshake.send({ type: 'hello', ...self })
  })
}

function freshParts(entropy: Entropy): Pick<Introduction, 'version' | 'incarnation' | 'nonce'> {
  return { version: protocolVersion, incarnation: entropy.bytes(16), nonce: entropy.bytes(16) }
}

interface HandshakeHandlers {
  frame(frame: HandshakeFrame): void
  /** Called if the connection closes before the handshake has completed. */
  closed(reason: string): void
}

const reasons: Readonly<Partial<Record<Rejection, string>>> = {
  secret: 'the secrets differ',
  version: 'the protocol versions differ',
}

/** Runs the handshake on a connection, and then passes the connection to the caller. */
class OperatorHandshake {
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #timer: Timer
  readonly #handlers: HandshakeHandlers
  #isOver = false
  /**
   * The handlers for frames after the handshake. Frames that arrive before the handlers are set are buffered in
   * `#early`.
   */
  #next: ConnectionHandlers | undefined
  readonly #early: Uint8Array[] = []
  #closed: string | undefined

  constructor(connection: Connection, clock: Clock, timeoutMs: number, handlers: HandshakeHandlers) {
    this.#connection = connection
    this.#clock = clock
    this.#handlers = handlers
    this.#timer = clock.setTimer(timeoutMs, () => connection.close('the handshake took too long'))
  }

  /** Starts receiving. A transport may deliver its buffered frames inside this call. */
  open(): void {
    this.#connection.open({ frame: (bytes) => this.#onFrame(bytes), closed: (reason) => this.#onClosed(reason) })
  }

  send(frame: HandshakeFrame): void {
    this.#connection.send(encodeHandshake(frame))
  }

  reject(rejection: Rejection): void {
    const reason = reasons[rejection] ?? 'unexpected data in the handshake'
    this.send({ type: 'reject', rejection, reason })
    this.#connection.close(reason)
  }

  /** Completes the handshake. All later frames are delivered to the returned connection. */
  end(): Connection {
    this.#isOver = true
    this.#timer.cancel()
    const connection = this.#connection
    connection.admit?.()
    return {
      remoteAddress: connection.remoteAddress,
      get bufferedBytes(): number {
        return connection.bufferedBytes
      },
      open: (handlers) => {
        this.#next = handlers
        for (const bytes of this.#early.splice(0)) handlers.frame(bytes)
        const reason = this.#closed
        if (reason !== undefined) this.#clock.defer(() => handlers.closed(reason))
      },
      send: (frame, written) => connection.send(frame, written),
      close: (reason) => connection.close(reason),
    }
  }

  #onFrame(bytes: Uint8Array): void {
    if (this.#isOver) {
      if (this.#next === undefined) this.#early.push(bytes)
      else this.#next.frame(bytes)
      return
    }
    let frame: HandshakeFrame
    try {
      frame = readHandshake(bytes)
    } catch (error) {
      if (!(error instanceof CoordError)) throw error
      this.reject('protocol')
      return
    }
    this.#handlers.frame(frame)
  }

  #onClosed(reason: string): void {
    this.#timer.cancel()
    this.#closed = reason
    if (this.#isOver) this.#next?.closed(reason)
    else this.#handlers.closed(reason)
  }
}

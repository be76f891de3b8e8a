/**
 * Connections between operators' tools and a member. They use the members' port and secret, and the same handshake as links
 * (wire/handshake.ts). A tool sends its purpose in place of a name. The proofs cover that, so a proof from a link is not valid
 * here.
 */

import { CoordError } from '../../base/errors.ts'
import { printable } from '../../base/foreign-text.ts'
import { memberIdFrom } from '../../core/zab/configuration.ts'
import { featureLevel } from '../../core/zab/features.ts'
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

/** `ask`: questions and answers; `session`: a session of its own. */
export type OperatorPurpose = 'ask' | 'session'

/** A tool sends this in place of a member's address, which begins with a scheme. */
const operatorAddress = 'operator'

/** The most unauthenticated connections. A further one closes the oldest. */
const strangersMax = 16

export interface OperatorLinksOptions {
  readonly secrets: Secrets
  readonly clock: Clock
  readonly entropy: Entropy
  /** The name, address and other facts that the member sends in the handshake. */
  readonly introduce: () => Omit<Introduction, 'version' | 'incarnation' | 'nonce'>
  /** For the handshake. */
  readonly timeoutMs: number
}

/** The member's side. */
export class OperatorLinks {
  readonly #options: OperatorLinksOptions
  readonly #admitted: (connection: Connection, purpose: OperatorPurpose) => void
  readonly #strangers = new Set<Connection>()

  constructor(options: OperatorLinksOptions, admitted: (connection: Connection, purpose: OperatorPurpose) => void) {
    this.#options = options
    this.#admitted = admitted
  }

  accept(connection: Connection): void {
    const { secrets, clock, entropy, introduce, timeoutMs } = this.#options
    const self: Introduction = { ...introduce(), ...freshParts(entropy) }
    let dialer: Introduction | undefined
    if (this.#strangers.size >= strangersMax)
      [...this.#strangers][0]?.close('too many connections without a proof of the secret')
    this.#strangers.add(connection)
    const greeting = new Greeting(connection, clock, timeoutMs, {
      frame: (frame) => {
        if (frame.type === 'hello' && dialer === undefined) {
          const { type: _, ...peer } = frame
          dialer = peer
          if (peer.version !== protocolVersion || peer.address !== operatorAddress) greeting.reject('version')
          else greeting.send({ type: 'welcome', ...self, proof: secrets.welcome(peer, self) })
        } else if (frame.type === 'proof' && dialer !== undefined) {
          if (secrets.common(frame.proof, 'dialer', dialer, self) === undefined) greeting.reject('secret')
          else {
            const purpose = dialer.name === 'session' ? 'session' : 'ask'
            this.#strangers.delete(connection)
            this.#admitted(greeting.end(), purpose)
          }
        } else greeting.reject('protocol')
      },
      closed: () => this.#strangers.delete(connection),
    })
  }
}

export interface OperatorGreeting extends Omit<OperatorLinksOptions, 'introduce'> {
  readonly purpose: OperatorPurpose
}

/** The tool's side: resolves with the connection once the member has proved itself. */
export function greetMember(connection: Connection, options: OperatorGreeting): Promise<Connection> {
  const { secrets, clock, entropy, purpose, timeoutMs } = options
  const about = { id: memberIdFrom('0'.repeat(32)), name: purpose, address: operatorAddress, cluster: '' }
  const self: Introduction = { ...about, features: featureLevel, ...freshParts(entropy) }
  return new Promise((resolve, reject) => {
    const refuse = (code: 'COORD_ACCESS_DENIED' | 'COORD_PROTOCOL' | 'COORD_CONNECTION_LOSS', reason: string): void =>
      reject(new CoordError(code, `${connection.remoteAddress}: ${reason}`))
    const greeting = new Greeting(connection, clock, timeoutMs, {
      frame: (frame) => {
        if (frame.type === 'reject') refuse('COORD_PROTOCOL', printable(frame.reason))
        if (frame.type !== 'welcome') {
          greeting.reject('protocol')
          return
        }
        const { type: _, proof, ...peer } = frame
        const secret = secrets.common(proof, 'acceptor', self, peer)
        if (secret === undefined) {
          refuse('COORD_ACCESS_DENIED', 'the member has another secret')
          greeting.reject('secret')
          return
        }
        greeting.send({ type: 'proof', proof: secret.prove('dialer', self, peer) })
        resolve(greeting.end())
      },
      closed: (reason) => refuse('COORD_CONNECTION_LOSS', reason),
    })
    greeting.send({ type: 'hello', ...self })
  })
}

function freshParts(entropy: Entropy): Pick<Introduction, 'version' | 'incarnation' | 'nonce'> {
  return { version: protocolVersion, incarnation: entropy.bytes(16), nonce: entropy.bytes(16) }
}

interface GreetingHandlers {
  frame(frame: HandshakeFrame): void
  /** Called only during the handshake. */
  closed(reason: string): void
}

const reasons: Readonly<Partial<Record<Rejection, string>>> = {
  secret: 'the secrets differ',
  version: 'the versions of the protocol differ',
}

/** A handshake, and the connection that it leaves. */
class Greeting {
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #timer: Timer
  readonly #handlers: GreetingHandlers
  #isOver = false
  /** The receiver of the frames after the handshake, and the frames that arrived before there was one. */
  #next: ConnectionHandlers | undefined
  readonly #early: Uint8Array[] = []
  #closed: string | undefined

  constructor(connection: Connection, clock: Clock, timeoutMs: number, handlers: GreetingHandlers) {
    this.#connection = connection
    this.#clock = clock
    this.#handlers = handlers
    this.#timer = clock.setTimer(timeoutMs, () => connection.close('the handshake took too long'))
    connection.open({ frame: (bytes) => this.#onFrame(bytes), closed: (reason) => this.#onClosed(reason) })
  }

  send(frame: HandshakeFrame): void {
    this.#connection.send(encodeHandshake(frame))
  }

  reject(rejection: Rejection): void {
    const reason = reasons[rejection] ?? 'this is not the protocol'
    this.send({ type: 'reject', rejection, reason })
    this.#connection.close(reason)
  }

  /** Ends the handshake successfully. All later frames belong to the connection that this returns. */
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

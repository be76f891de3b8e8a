/** Resolves the `token` option of `connect` to the token that the client presents on each connection. */

import { kindOf } from '../../lib/api/options/checks.ts'
import type { CoordError } from '../../lib/base/errors.ts'
import type { Clock } from '../../lib/ports/clock.ts'
import { tokenLengthMax } from '../../lib/remote/protocol/client-messages.ts'
import { OptionFunction } from './option-function.ts'

/**
 * A fixed token, or a function that returns the current token. The function receives the error if a member rejected the
 * previous token.
 */
export type TokenOption = string | TokenFunction

type TokenFunction = (rejection: CoordError | undefined) => string | Promise<string>

/** A member would close the connection without giving a reason. */
function requireShort(token: unknown): void {
  if (typeof token === 'string' && token.length > tokenLengthMax)
    throw new RangeError(`token must have at most ${tokenLengthMax} characters, not ${token.length}`)
}

function checkToken(token: unknown): string | undefined {
  requireShort(token)
  if (token === undefined || typeof token === 'string') return token
  throw new TypeError(`expected a string, got ${kindOf(token)}`)
}

export class Tokens {
  readonly #function: OptionFunction<string | undefined> | undefined
  #rejection: CoordError | undefined
  /** The token to send in the next handshake. */
  current: string | undefined

  constructor(option: TokenOption | undefined, clock: Clock) {
    if (option !== undefined && typeof option !== 'string' && typeof option !== 'function')
      throw new TypeError('token must be a string or a function that returns a string')
    requireShort(option)
    if (typeof option === 'function')
      this.#function = new OptionFunction('token', clock, () => option(this.#rejection), checkToken)
    else this.current = option
  }

  /** Records whether the member rejected the token, so that the next call of the token function receives the error. */
  greeted(rejection: CoordError | undefined): void {
    this.#rejection = rejection
  }

  /** Calls the token function for a new connection. */
  async refresh(): Promise<void> {
    if (this.#function !== undefined) this.current = await this.#function.call()
  }
}

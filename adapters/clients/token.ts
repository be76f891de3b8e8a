/** Resolves the `token` option of `connect` to the token that the client presents on each connection. */

import { kindOf } from '../../lib/api/options/checks.ts'
import { type CoordError, messageOf } from '../../lib/base/errors.ts'
import type { Clock } from '../../lib/ports/clock.ts'
import { tokenLengthMax } from '../../lib/remote/protocol/client-messages.ts'
import { atMost } from '../../lib/system/bounded-waits.ts'

/**
 * A fixed token, or a function that returns the current token. The function receives the error if a member rejected the
 * previous token.
 */
export type TokenOption = string | TokenFunction

type TokenFunction = (rejection: CoordError | undefined) => string | Promise<string>

/**
 * The timeout for the token function. It must be shorter than the member's 5-second timeout for the client's `hello`
 * message, which carries the token.
 */
const answerMsMax = 4_000

interface Answer {
  readonly token?: string | undefined
  readonly error?: string
}

/** A member would close the connection without giving a reason. */
function requireShort(token: unknown): void {
  if (typeof token === 'string' && token.length > tokenLengthMax)
    throw new RangeError(`token must have at most ${tokenLengthMax} characters, not ${token.length}`)
}

export class Tokens {
  readonly #option: TokenOption | undefined
  readonly #clock: Clock
  /**
   * The in-flight call to the application's token function. If a connection attempt times out while waiting for the
   * token, the next attempt reuses this promise.
   */
  #pending: Promise<Answer> | undefined
  #rejection: CoordError | undefined
  /** The token to send in the next handshake. */
  current: string | undefined

  constructor(option: TokenOption | undefined, clock: Clock) {
    if (option !== undefined && typeof option !== 'string' && typeof option !== 'function')
      throw new TypeError('token must be a string or a function that returns a string')
    requireShort(option)
    this.#option = option
    this.#clock = clock
    if (typeof option === 'string') this.current = option
  }

  /** Records whether the member rejected the token, so that the next call of the token function receives the error. */
  greeted(rejection: CoordError | undefined): void {
    this.#rejection = rejection
  }

  /**
   * Calls the token function for a new connection. If the call times out, the next connection attempt waits for the
   * same call instead of starting another.
   */
  async refresh(): Promise<void> {
    const option = this.#option
    if (typeof option !== 'function') return
    this.#pending ??= this.#fetchToken(option)
    const answer = await atMost(this.#clock, answerMsMax, this.#pending)
    if (answer === undefined) throw new Error(`the token function did not return within ${answerMsMax} ms`)
    this.#pending = undefined
    const { token, error } = answer as Answer
    if (error !== undefined) throw new Error(`the token function failed: ${error}`)
    this.current = token
  }

  async #fetchToken(option: TokenFunction): Promise<Answer> {
    try {
      const token: unknown = await option(this.#rejection)
      requireShort(token)
      return token === undefined || typeof token === 'string'
        ? { token }
        : { error: `expected a string, got ${kindOf(token)}` }
    } catch (error) {
      return { error: messageOf(error) }
    }
  }
}

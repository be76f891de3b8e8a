/** Ends the connections that `authenticate` has admitted, when their grant expires or their user is disconnected. */
import type { Clock, Timer } from '../../lib/ports/clock.ts'

/** Timers do not follow the wall clock, which can be set, and keeps running while the machine sleeps. */
const recheckMs = 60_000

/** One connection, from the start of its login. */
export class Admission {
  readonly #clock: Clock
  readonly #close: (reason: string) => void
  #user: string | undefined
  /** The users that were disconnected during the login, whose callback may have read its data before that. */
  #disconnected: Set<string> | undefined = new Set()
  #timer: Timer | undefined
  #isOver = false

  constructor(clock: Clock, close: (reason: string) => void) {
    this.#clock = clock
    this.#close = close
  }

  /** Called before `authenticate`, which sees the effects of everything that has happened until then. */
  beginLogin(): void {
    this.#disconnected?.clear()
  }

  /** Returns false if the grant has already ended. `expiresAt` is in milliseconds since the Unix epoch. */
  admit(user: string | undefined, expiresAt: number | undefined): boolean {
    if (expiresAt !== undefined && expiresAt <= this.#clock.wallNow()) return false
    const isDisconnected = user !== undefined && this.#disconnected?.has(user) === true
    this.#disconnected = undefined
    this.#user = user
    if (isDisconnected) this.disconnect(user)
    else if (expiresAt !== undefined) this.#expireAt(expiresAt)
    return !isDisconnected
  }

  disconnect(user: string): void {
    this.#disconnected?.add(user)
    if (user === this.#user) this.#close('the application has disconnected this client')
  }

  /** Called when the connection has closed. */
  end(): void {
    this.#isOver = true
    this.#timer?.cancel()
  }

  #expireAt(expiresAt: number): void {
    if (this.#isOver) return
    const leftMs = expiresAt - this.#clock.wallNow()
    if (leftMs <= 0) this.#close("the client's token has expired")
    else this.#timer = this.#clock.setTimer(Math.min(leftMs, recheckMs), () => this.#expireAt(expiresAt))
  }
}

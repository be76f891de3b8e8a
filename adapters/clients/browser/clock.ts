/** The browser implementations of `Clock` and `Entropy`. */
import type { Clock, Timer } from '../../../lib/ports/clock.ts'
import type { Entropy } from '../../../lib/ports/entropy.ts'

/** The longest delay that `setTimeout` supports. A longer delay overflows and fires immediately. */
const delayMaxMs = 0x7fff_ffff
/**
 * The smallest wall-clock jump that counts as a system sleep. Smaller jumps are noise: the operating system adjusts the
 * wall clock gradually, and `Date.now()` and `performance.now()` cannot be read at the same instant.
 */
const suspensionMinMs = 100

export class BrowserClock implements Clock {
  /** Edge runtimes have no `MessageChannel`. */
  readonly #channel = typeof MessageChannel === 'undefined' ? undefined : new MessageChannel()
  readonly #deferred: (() => void)[] = []
  #suspendedMs = 0
  #wallLead = Date.now() - performance.now()

  constructor() {
    if (this.#channel === undefined) return
    const { port1 } = this.#channel as unknown as { readonly port1: { onmessage: () => void } }
    port1.onmessage = () => this.#deferred.shift()?.()
  }

  /**
   * Returns monotonic time that includes system sleep. In some browsers `performance.now()` stops during sleep while
   * the wall clock keeps running, so any forward jump of the wall clock is counted as sleep. This errs on the safe
   * side: if the wall clock was merely adjusted, the client at worst considers its session expired too early.
   */
  now(): number {
    const now = performance.now()
    const wallLead = Date.now() - now
    if (wallLead - this.#wallLead > suspensionMinMs) this.#suspendedMs += wallLead - this.#wallLead
    this.#wallLead = wallLead
    return now + this.#suspendedMs
  }

  wallNow(): number {
    return Date.now()
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const at = this.now() + delayMs
    let timeout: ReturnType<typeof setTimeout> | undefined
    let isCancelled = false
    const arm = (leftMs: number): void => {
      timeout = setTimeout(
        () => {
          const remainingMs = at - this.now()
          if (remainingMs > 0) arm(remainingMs)
          else callback()
        },
        Math.min(leftMs, delayMaxMs),
      )
    }
    // Browsers throttle timers in hidden pages by up to a minute, so a zero delay uses `defer` instead of `setTimeout`.
    if (delayMs > 0) arm(delayMs)
    else
      this.defer(() => {
        if (!isCancelled) callback()
      })
    return {
      cancel: () => {
        isCancelled = true
        clearTimeout(timeout)
      },
    }
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback)
    if (this.#channel === undefined) setTimeout(() => this.#deferred.shift()?.(), 0)
    else this.#channel.port2.postMessage(undefined)
  }

  afterMicrotasks(callback: () => void): void {
    this.defer(callback)
  }

  setRef(): void {}
}

export const browserEntropy: Entropy = {
  bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  random: () => Math.random(),
}

/**
 * Holds a new session's calls back while only registrations keep its lost session alive. The registrations move first,
 * the lost session then ends, and the calls do not meet its other nodes.
 */

import type { Clock, Timer } from '../ports/clock.ts'
import { onAbort } from '../system/aborts.ts'
import type { CallBody } from './session-calls.ts'

/** How long calls are held once the session is connected. They can meet the old nodes afterwards. */
const heldMsMax = 2000

type Ending = 'released' | 'aborted' | 'timedOut'

const isPatient = (body: CallBody): boolean => 'patient' in body && body.patient === true

/** Whether the call restores the lost session's credentials or watches. */
const isSetup = (body: CallBody): boolean =>
  body.kind === 'read' ? body.read.type === 'resumeWatches' : body.kind === 'auth' && isPatient(body)

export class HeldCalls {
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #isDue: () => boolean
  readonly #calls = new Set<(ending: Ending) => void>()
  #isOpen = false
  /** Set once the session has connected. */
  #limit: Timer | undefined

  /** `isDue` returns whether a first call must be held. All later calls then queue behind it. */
  constructor(clock: Clock, timeoutMs: number, isDue: () => boolean) {
    this.#clock = clock
    this.#timeoutMs = timeoutMs
    this.#isDue = isDue
  }

  get isHolding(): boolean {
    return !this.#isOpen && (this.#calls.size > 0 || this.#isDue())
  }

  holds(body: CallBody): boolean {
    return this.isHolding && !isSetup(body)
  }

  /** Calls `onEnd` once. While the call is held, it times out and aborts as it would in the member. */
  add(body: CallBody, signal: AbortSignal | undefined, onEnd: (ending: Ending) => void): void {
    const end = (ending: Ending): void => {
      this.#calls.delete(end)
      timer.cancel()
      stopListening?.()
      onEnd(ending)
    }
    const timer = this.#clock.setTimer(this.#timeoutMs, () => {
      if (this.#limit === undefined && !isPatient(body)) end('timedOut')
    })
    const stopListening = signal && onAbort(signal, () => end('aborted'))
    this.#calls.add(end)
  }

  /** Sends the calls that `act` makes synchronously ahead of the held ones. */
  ahead<T>(act: () => T): T {
    if (this.#isOpen) return act()
    this.#isOpen = true
    try {
      return act()
    } finally {
      this.#isOpen = false
    }
  }

  onConnected(): void {
    if (!this.#isOpen) this.#limit ??= this.#clock.setTimer(heldMsMax, () => this.release())
  }

  release(): void {
    this.#isOpen = true
    this.#limit?.cancel()
    for (const end of this.#calls) end('released')
  }
}

/**
 * Decides which events a run has read, so that the others are carried over when the job replaces itself
 * (../own-job.ts).
 *
 * The loser of a race cannot be distinguished from a handler that sets a flag, and a flag may never be checked. In
 * doubt, an event therefore counts as unread: the next round may receive it again, but it is not lost.
 */

/** When the job function last awaited a call. `step` means that a step's function has awaited it. */
export type AwaitedIn = number | 'step' | undefined

interface EventWait {
  readonly awaitedIn?: AwaitedIn
  readonly isNested: boolean
  readonly isBackground: boolean
}

export class StepEvents {
  readonly #read = new Set<number>()
  /** Events that the function has received, but too late to affect the steps that are executing. */
  readonly #received = new Set<number>()
  /** The event of this turn, if it counts as received only once the function reacts to it. */
  #offered: number | undefined
  /** The last turn in which the function made a call or a timer ended. Waits from earlier turns may have lost a race. */
  #movedOnIn = 0

  /** The positions of the events that have been read. */
  get read(): readonly number[] {
    return [...this.#read]
  }

  /** Records that an event has been delivered, or has been awaited after its delivery. */
  noteEvent(position: number, { awaitedIn, isNested, isBackground }: EventWait): void {
    if (awaitedIn === undefined) return
    if (awaitedIn === 'step') this.#read.add(position)
    else if (awaitedIn < this.#movedOnIn) this.#offered = position
    // Without an async context, a wait that a step awaits is only known to be nested.
    else if (isNested && !isBackground) this.#read.add(position)
    else this.#received.add(position)
  }

  /** Records that the function has made a call, or that a timer has ended. */
  noteProgress(turn: number): void {
    this.#movedOnIn = turn
    if (this.#offered !== undefined) this.#received.add(this.#offered)
    this.#offered = undefined
  }

  endTurn(): void {
    this.#offered = undefined
  }

  /** Marks the received events as read, because a step or a replacement that can depend on them is starting. */
  confirm(): void {
    for (const position of this.#received) this.#read.add(position)
    this.#received.clear()
  }
}

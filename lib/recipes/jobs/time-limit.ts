/** The time limit of a job function. It stops while the function waits for its steps, and then starts afresh. */
export class TimeLimit {
  readonly #start: () => () => void
  #cancel: (() => void) | undefined
  #isWaiting = false
  #pauses = 0
  #hasEnded = false

  /** `start` starts a timer, and returns a function that cancels it. */
  constructor(start: () => () => void) {
    this.#start = start
    this.#update()
  }

  setWaiting(isWaiting: boolean): void {
    this.#isWaiting = isWaiting
    this.#update()
  }

  async pauseDuring(wait: Promise<void>): Promise<void> {
    this.#pauses += 1
    this.#update()
    await wait
    this.#pauses -= 1
    this.#update()
  }

  end(): void {
    this.#hasEnded = true
    this.#update()
  }

  #update(): void {
    if (this.#hasEnded || this.#isWaiting || this.#pauses > 0) {
      this.#cancel?.()
      this.#cancel = undefined
    } else this.#cancel ??= this.#start()
  }
}

/** The source of `SessionLink.outage`: a signal that aborts when an outage begins, and is replaced when it ends. */
export class OutageSignal {
  #controller = new AbortController()

  get signal(): AbortSignal {
    return this.#controller.signal
  }

  begin(): void {
    this.#controller.abort('outage')
  }

  end(): void {
    if (this.signal.aborted) this.#controller = new AbortController()
  }
}

/** Makes calls count as running work, so that the graceful drain waits for them. */

import { stopWaiting, untilAborted } from '../system/bounded-waits.ts'
import type { Working } from './closing/graceful-drain.ts'
import type { DrainSignals } from './closing/shutdown.ts'

export class RunningCalls implements Working {
  readonly #handles: Set<AsyncDisposable>
  readonly #idleListeners: (() => void)[] = []
  #count = 0

  /** This object is in the client's `handles` while a call is running. */
  constructor(handles: Set<AsyncDisposable>) {
    this.#handles = handles
  }

  get isWorking(): boolean {
    return this.#count > 0
  }

  async run<T>(call: () => Promise<T>): Promise<T> {
    this.#count += 1
    this.#handles.add(this)
    try {
      return await call()
    } finally {
      this.#count -= 1
      if (this.#count === 0) {
        this.#handles.delete(this)
        for (const listener of this.#idleListeners.splice(0)) listener()
      }
    }
  }

  async finishWork({ limit }: DrainSignals): Promise<void> {
    if (this.isWorking)
      await untilAborted(new Promise<void>((resolve) => this.#idleListeners.push(resolve)), limit, stopWaiting)
  }

  /** The calls hold no resource, and end with their session. */
  async [Symbol.asyncDispose](): Promise<void> {}
}

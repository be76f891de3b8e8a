/** Lets callers wait for a condition in this process. */
import { abortError, onAbort, throwIfAborted } from '../../system/aborts.ts'

interface Waiting {
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/** A FIFO queue of callers that are waiting for an in-process condition. */
export class PromiseQueue {
  #waiting = new Set<Waiting>()

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  /**
   * Adds the caller to the queue. The promise resolves on `resolveFirst` or `resolveAll`, and rejects on `rejectAll` or
   * when the signal aborts.
   */
  wait(signal?: AbortSignal): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      throwIfAborted(signal)
      const release = signal && onAbort(signal, () => settle(() => reject(abortError(signal))))
      const settle = (act: () => void): void => {
        this.#waiting.delete(entry)
        release?.()
        act()
      }
      const entry: Waiting = { resolve: () => settle(resolve), reject: (error) => settle(() => reject(error)) }
      this.#waiting.add(entry)
    })
  }

  /** Waits until the condition holds. It is checked now, and whenever the queue resolves. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.wait()
  }

  /** Resolves the oldest waiter. */
  resolveFirst(): void {
    const [first] = this.#waiting
    first?.resolve()
  }

  resolveAll(): void {
    for (const { resolve } of [...this.#waiting]) resolve()
  }

  rejectAll(error: unknown): void {
    for (const { reject } of [...this.#waiting]) reject(error)
  }
}

/** Writes the progress of a run. One write is in flight at a time, and the next carries only the latest values. */
import { throwIfAborted } from '../../system/aborts.ts'
import { untilAborted } from '../../system/bounded-waits.ts'

export class ProgressWriter<T extends object> {
  readonly #write: (fields: T) => Promise<void>
  readonly #hasEnded: () => boolean
  #idle: Promise<unknown> = Promise.resolve()
  #next: { readonly fields: T; readonly written: Promise<void> } | undefined

  /** `hasEnded` returns whether the run's function has ended. Its progress then no longer matters. */
  constructor(write: (fields: T) => Promise<void>, hasEnded: () => boolean) {
    this.#write = write
    this.#hasEnded = hasEnded
  }

  /** Resolves once these fields, or later values of them, have been written. */
  async add(fields: T, signal?: AbortSignal): Promise<void> {
    throwIfAborted(signal)
    if (this.#next === undefined) {
      const written = this.#idle.then(() => {
        this.#next = undefined
        return this.#write(fields)
      })
      this.#next = { fields, written }
      this.#idle = written.catch(() => {})
    } else Object.assign(this.#next.fields, fields)
    try {
      await untilAborted(this.#next.written, signal)
    } catch (error) {
      if (!this.#hasEnded()) throw error
    }
  }
}

import { throwIfAborted } from '../../system/aborts.ts'
import { PromiseQueue } from './promise-queue.ts'

/** Limits the number of concurrent jobs. Starting thousands of jobs in one turn would block the event loop. */
export class Limiter {
  #free: number
  readonly #waiting = new PromiseQueue()

  constructor(count: number) {
    this.#free = count
  }

  /** Runs a job as soon as a slot is free, in FIFO order. Rejects if the signal aborts while the job is queued. */
  async run<T>(job: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    throwIfAborted(signal)
    if (this.#free > 0) this.#free -= 1
    else await this.#waiting.wait(signal)
    try {
      return await job()
    } finally {
      if (this.#waiting.isEmpty) this.#free += 1
      else this.#waiting.resolveFirst()
    }
  }
}

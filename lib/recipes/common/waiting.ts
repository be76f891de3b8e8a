/** Concurrency limiting and retry backoff for recipes. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { PromiseQueue } from '../../api/waiting/promise-queue.ts'
import { backoffMs } from '../../base/backoff.ts'
import { throwIfAborted } from '../../system/aborts.ts'
import { sleep } from '../../system/sleep.ts'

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

export const backOffMsMax = 2000

/** Sleeps with exponential backoff: 50 ms after the first consecutive failure, doubling up to 2 s. */
export function backOff(context: Pick<RecipeContext, 'clock'>, failures: number, signal?: AbortSignal): Promise<void> {
  return sleep(context.clock, backoffMs({ first: 50, max: backOffMsMax }, failures - 1), signal)
}

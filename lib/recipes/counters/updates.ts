/**
 * Orders a session's updates of one counter. Consecutive adds run together, so that they share commits. A
 * compare-and-set runs alone, because concurrent updates would only make it fail.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { Limiter } from '../../api/waiting/limiter.ts'
import { PromiseQueue } from '../../api/waiting/promise-queue.ts'
import { runQueued } from '../common/quorum.ts'
import { AddBatches, requestsInFlight } from './add-batch.ts'

/**
 * While a session has this many requests of adds in flight, each of its counters runs only one add. That keeps a burst
 * below the session's limit on outstanding calls.
 */
const requestsMax = 2000

export class Updates {
  readonly batches: AddBatches
  readonly #turns = new Limiter(1)
  /** Serializes the running adds that need compare-and-set. */
  readonly #fallbackTurns = new Limiter(1)
  readonly #ended = new PromiseQueue()
  readonly #session: RecipeSession
  /** The number of calls that have or await a turn. */
  #queued = 0
  #adds = 0
  #fallbacks = 0

  constructor(session: RecipeSession, path: string) {
    this.#session = session
    this.batches = new AddBatches(path)
  }

  /** Runs `update` after all earlier updates have ended, and before any later update begins. */
  runAlone<T>(context: RecipeContext, update: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const run = <R>(job: () => Promise<R>): Promise<R> => this.#inTurn(() => this.#adds === 0, job, signal)
    return runQueued(context, { run }, update, signal)
  }

  /** Runs `add` beside other adds. If it resolves with undefined, runs `fallback`, for which later adds wait. */
  async runAdd(
    context: RecipeContext,
    add: () => Promise<number | undefined>,
    fallback: () => Promise<number>,
    signal: AbortSignal | undefined,
  ): Promise<number> {
    const start = async (): Promise<number> => ++this.#adds
    // Adds that take turns start in different microtasks, and so cannot share a request.
    if (this.#queued === 0 && this.#mayAdd()) this.#adds += 1
    else await runQueued(context, { run: (job) => this.#inTurn(() => this.#mayAdd(), job, signal) }, start, signal)
    let hasFallenBack = false
    try {
      const sum = await add()
      if (sum !== undefined) return sum
      hasFallenBack = true
      this.#fallbacks += 1
      return await runQueued(context, this.#fallbackTurns, fallback, signal)
    } finally {
      if (hasFallenBack) this.#fallbacks -= 1
      this.#adds -= 1
      this.#ended.resolveFirst()
    }
  }

  #mayAdd(): boolean {
    return this.#adds === 0 || (this.#fallbacks === 0 && requestsInFlight(this.#session) < requestsMax)
  }

  /** Runs `job` after the earlier turns, once `mayStart` holds. It must hold while no add is running. */
  async #inTurn<T>(mayStart: () => boolean, job: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    this.#queued += 1
    try {
      return await this.#turns.run(async () => {
        while (!mayStart()) await this.#ended.wait(signal)
        return job()
      }, signal)
    } finally {
      this.#queued -= 1
    }
  }
}

/**
 * The worker-side client of the job dispatcher. The client enables the queue's dispatcher in the state machine
 * (core/jobs/dispatcher.ts).
 */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { hasCode } from '../../base/errors.ts'
import { abortNow } from '../../system/aborts.ts'
import { ensureParent } from '../common/parents.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { backOff } from '../common/waiting.ts'
import type { Assigner } from '../workers/worker.ts'

export class JobDispatcherClient implements Assigner {
  readonly isMaster = false
  readonly #context: RecipeContext
  readonly #root: string
  readonly #closing = new AbortController()
  #guarded: ReturnType<RecipeSession['guard']>
  #arranging: Promise<void> = Promise.resolve()

  constructor(context: RecipeContext, root: string) {
    this.#context = context
    this.#root = root
  }

  /**
   * Enables event loop stall detection for the jobs that are assigned to this worker. `inbox` is the parent node of
   * those assignments.
   *
   * If the local ensemble member runs in a separate thread, that thread requeues the jobs when the worker's event loop
   * stalls (modes/thread/stalled-jobs.ts). Detection must start before the worker can receive a job, because even the first
   * job could block the event loop.
   */
  onRegistering(session: RecipeSession, inbox: string): void {
    this.#guarded?.release()
    this.#guarded = session.guard(inbox, 0n)
  }

  /**
   * Enables the queue's dispatcher after the worker has registered. This is repeated in every new session, because the
   * session may belong to a different ensemble, or the queue may have been deleted.
   */
  onRegistered(session: RecipeSession): void {
    if (this.#closing.signal.aborted) return
    this.#arranging = this.#arranging.then(() => this.#enableDispatcher(session))
  }

  async close(): Promise<void> {
    // Cancel the background task that enables the dispatcher (`#arranging`), but do not await it, because it may be
    // blocked until a quorum is available.
    abortNow(this.#closing)
    this.#guarded?.release()
  }

  /**
   * Makes the state machine create this queue's job dispatcher, by sending it an empty batch of jobs. Never rejects.
   */
  async #enableDispatcher(session: RecipeSession): Promise<void> {
    const root = this.#root
    const open = (): Promise<unknown> => session.decide(root, { of: 'jobs', add: [], worker: '', end: [] })
    for (let attempts = 1; ; attempts += 1) {
      const { error } = await retryThroughOutages(this.#context, session, open)
      if (!hasCode(error, 'COORD_NO_NODE')) return
      await ensureParent(this.#context, session, root).catch(() => backOff(this.#context, attempts))
    }
  }
}

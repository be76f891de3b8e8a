/** Records job outcomes with ordinary transactions, when an elected worker assigns the jobs (job-master.ts). */

import type { RecipeContext, RecipeSession } from '../../../lib/api/recipe-context.ts'
import type { MultiOperation } from '../../../lib/api/znodes.ts'
import { hasCode } from '../../../lib/base/errors.ts'
import { isConflict, isOutage } from '../../../lib/recipes/common/failures.ts'
import { ensureParent } from '../../../lib/recipes/common/parents.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import { type RetryOutcome, retryThroughOutages } from '../../../lib/recipes/common/retries.ts'
import { backOff } from '../../../lib/recipes/common/waiting.ts'

/**
 * Identifies the job attempt whose outcome is being recorded: the path and czxid of the assignment node, and the path
 * and version of the job node.
 */
interface EndingRun {
  readonly session: RecipeSession
  readonly assignment: string
  readonly token: bigint
  readonly job: string
  readonly version: number
}

export class JobEnds {
  readonly #context: RecipeContext
  readonly #run: EndingRun

  constructor(context: RecipeContext, run: EndingRun) {
    this.#context = context
    this.#run = run
  }

  /**
   * Atomically deletes the job and creates a node with `data` under `parent`. Resolves with `changed` if the job
   * was replaced or cancelled, or with the error if the ensemble rejects the new node.
   */
  async move(
    parent: string,
    name: string,
    data: Uint8Array,
    ttlMs: number | undefined,
  ): Promise<'done' | 'changed' | { readonly error: unknown }> {
    const path = below(parent, name)
    const removal = this.#removal
    const creation = {
      type: 'create',
      path,
      data,
      mode: ttlMs === undefined ? 'persistent' : 'persistent-ttl',
      ttlMs,
    } as const
    for (let isOther = false, waits = 0; ; ) {
      // Replace the node left by a previous job with the same id.
      const clearing = isOther ? [{ type: 'delete', path } as const] : []
      const { outcome, error } = await this.#end([...removal, ...clearing, creation])
      if (outcome !== 'refused' || hasCode(error, 'COORD_LOCK_LOST')) return 'done'
      if (!isConflict(error)) return { error }
      if (error.code === 'COORD_NOT_EMPTY') {
        // A node of another program blocks the deletion. Keep the job until it is removed, or the job would run again.
        await backOff(this.#context, ++waits)
        continue
      }
      if ((error.index ?? 0) < removal.length) return 'changed'
      if (hasCode(error, 'COORD_NO_NODE') && !isOther) {
        try {
          await ensureParent(this.#context, this.#run.session, parent)
        } catch (reason) {
          if (!isOutage(reason)) return { error: reason }
        }
      }
      isOther = hasCode(error, 'COORD_NODE_EXISTS')
    }
  }

  /**
   * Completes the job and stores its result. Resolves with false if the job was replaced or cancelled. Calls `onError`
   * if the result cannot be stored.
   */
  async finish(
    parent: string,
    name: string,
    data: Uint8Array,
    keptMs: number,
    onError: (error: unknown) => void,
  ): Promise<boolean> {
    const moved = await this.move(parent, name, data, keptMs)
    if (moved === 'done' || moved === 'changed') return moved === 'done'
    // The ensemble refused to store the job's result, for example because a quota is exceeded. The job itself
    // succeeded, so report the error and remove the job from the queue anyway.
    onError(moved.error)
    return (await this.#end(this.#removal)).outcome !== 'refused'
  }

  /** Releases the assignment so that the master can assign the job again, unless the job was cancelled. */
  async putBack(record: Uint8Array | undefined): Promise<void> {
    const write = { type: 'setData', path: below(this.#run.job, 'run'), data: record } as const
    if (record === undefined || (await this.#end([write])).outcome === 'refused') await this.#end([])
  }

  get #removal(): readonly MultiOperation<Uint8Array>[] {
    const { job, version } = this.#run
    return [
      { type: 'delete', path: below(job, 'run') },
      { type: 'delete', path: job, version },
    ]
  }

  /** Deletes the node that assigns the job to this worker, and applies `operations` in the same transaction. */
  #end(operations: readonly MultiOperation<Uint8Array>[]): Promise<RetryOutcome> {
    const { session, assignment: path, token } = this.#run
    return retryThroughOutages(this.#context, session, () =>
      session.multi([...operations, { type: 'delete', path }], { ifHeld: { path, token } }),
    )
  }
}

/**
 * Streams a queue's job outcomes to a process that is awaiting many jobs. Events for the `ended` nodes arrive in
 * batches and include the results, so a job needs no read or watch of its own.
 *
 * The stream is only an optimization. Whenever it cannot provide a job's result, the waiter falls back to reading and
 * watching the job (job-results.ts). This happens for a dead letter, after a gap in the stream or a lost session, and
 * for a job that ends without a visible event because its node was deleted or an ACL hides its result.
 */

import type { RecipeContext } from '../../api/recipe-context.ts'
import type { StreamHandle, StreamSink } from '../../api/watches/watch.ts'
import { zxidFrom } from '../../base/zxid.ts'
import type { Timer } from '../../ports/clock.ts'
import type { StreamEvent } from '../../ports/session-link.ts'
import type { JobsPaths } from './jobs-tree.ts'

/**
 * How often the stream checks for long-waiting callers, in milliseconds. A caller that is still waiting after two
 * checks falls back to a watch on its own job.
 */
export const sweepIntervalMs = 1000

/**
 * The number of credits that the outcome stream earns when it delivers a job outcome to a waiting caller. It
 * approximates the cost of the watch and reads that the caller avoids.
 *
 * Credits limit wasted traffic. The stream also carries other processes' job outcomes if it is unfiltered.
 * Each event that no caller is waiting for costs one credit, plus
 * one credit per KiB of data. The stream closes when its credits run out, so a process's traffic stays proportional to
 * the number of its own jobs.
 */
const creditPerOutcome = 16
const creditMax = 4096
const bytesPerCredit = 1024

interface OutcomeSelector {
  readonly paths: JobsPaths
  /** The stream delivers the outcomes after this zxid. */
  readonly from: bigint
  /**
   * If set, the stream delivers only the outcomes of jobs whose id ends with this suffix. Each client appends its own
   * suffix to the job ids that it generates.
   */
  readonly tag: string | undefined
}

interface Waiter {
  readonly resolve: (data: Uint8Array | undefined) => void
  isOld: boolean
}

export class OutcomeStream {
  readonly #context: RecipeContext
  readonly #createdWith: string
  readonly #onClose: (hasFailed: boolean) => void
  readonly #waiters = new Map<string, Waiter>()
  readonly #handles: StreamHandle[] = []
  readonly #unsubscribe: () => void
  #timer: Timer
  /** The stream's position: no event after this zxid has been delivered yet. */
  #position: bigint
  #credit = creditMax
  #wasUsed = false
  #isClosed = false

  /** Opens the stream. `onClose` receives true if the stream was rejected, had a gap, or cost more than it saved. */
  constructor(context: RecipeContext, { paths, from, tag }: OutcomeSelector, onClose: (hasFailed: boolean) => void) {
    this.#context = context
    this.#createdWith = tag ?? ''
    this.#onClose = onClose
    this.#position = from
    this.#timer = context.clock.setTimer(sweepIntervalMs, () => this.#sweep())
    this.#unsubscribe = context.onState((next) => {
      if (next === 'lost' || next === 'closed') this.#close(false)
    })
    Promise.all([this.#open(paths.ended, from, true), this.#open(paths.failed, from, false)]).catch(() =>
      this.#close(true),
    )
  }

  /**
   * Returns a promise for the job's stored outcome. The promise resolves with undefined if the stream cannot deliver
   * the outcome.
   *
   * Returns undefined synchronously if the outcome event may already have been consumed, or if another caller is
   * waiting for the same job. In all these cases, the caller must read the outcome directly.
   */
  wait(name: string, czxid: bigint): Promise<Uint8Array | undefined> | undefined {
    if (czxid < this.#position || this.#waiters.has(name)) return undefined
    this.#wasUsed = true
    return new Promise((resolve) => {
      this.#waiters.set(name, { resolve, isOld: false })
    })
  }

  async #open(parent: string, from: bigint, includeData: boolean): Promise<void> {
    const sink: StreamSink = {
      onEvents: (events, through, _isMerged, staysPulled) => {
        if (through > this.#position) this.#position = through
        if (!this.#deliver(events, parent.length + 1)) this.#close(true)
        if (!this.#isClosed && staysPulled !== true) handle.pull()
      },
      onEnded: () => this.#close(false),
    }
    const request = { path: parent, recursive: true, includeData, from: zxidFrom(from), createdWith: this.#createdWith }
    const handle = await this.#context.session.openStream({ ...request, eager: true }, sink)
    this.#handles.push(handle)
    if (this.#isClosed) handle.close()
    else handle.pull()
  }

  /**
   * Delivers job outcome events to the waiting callers. Returns false if the stream should be closed, which happens in
   * two cases: too many events had no waiting caller, or the stream has a gap. Closing is cheaper than recovering from
   * a gap, which would replay every stored result.
   */
  #deliver(events: readonly StreamEvent[], nameOffset: number): boolean {
    for (const event of events) {
      if (!('path' in event)) return false
      const name = event.path.slice(nameOffset)
      const waiter = event.type === 'created' ? this.#waiters.get(name) : undefined
      if (waiter === undefined) {
        this.#credit -= 1 + (event.data?.length ?? 0) / bytesPerCredit
        continue
      }
      this.#credit = Math.min(creditMax, this.#credit + creditPerOutcome)
      this.#waiters.delete(name)
      waiter.resolve(event.data)
    }
    return this.#credit > 0
  }

  #sweep(): void {
    if (!this.#wasUsed) {
      this.#close(false)
      return
    }
    this.#wasUsed = false
    for (const [name, waiter] of this.#waiters) {
      if (waiter.isOld) {
        this.#waiters.delete(name)
        waiter.resolve(undefined)
      }
      waiter.isOld = true
    }
    this.#timer = this.#context.clock.setTimer(sweepIntervalMs, () => this.#sweep())
  }

  #close(hasFailed: boolean): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#timer.cancel()
    this.#unsubscribe()
    for (const handle of this.#handles) handle.close()
    for (const { resolve } of this.#waiters.values()) resolve(undefined)
    this.#waiters.clear()
    this.#onClose(hasFailed)
  }
}

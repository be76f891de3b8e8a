/**
 * Keeps log writes fast when libuv's thread pool is saturated. Other file operations probe the pool first
 * (lib/system/disk.ts), which would add to the latency of every commit. A log write probes only if it is slow, and is then
 * hedged: both the pool and a disk thread perform it. That is safe because they write the same bytes at an offset where
 * the write-ahead log writes nothing else.
 *
 * The pool's attempt can finish long after the commit. Until then, the file must be neither closed nor recycled.
 */

import { allSettled } from '../../lib/base/all-settled.ts'
import { setTimeout } from '../../lib/system/ambient.ts'
import { type Route, viaPool, viaThread } from '../../lib/system/disk.ts'
import { hasDiskThreads } from '../../lib/system/disk-threads.ts'
import { isPoolBusy, probePool } from '../../lib/system/thread-pool.ts'

/** A write that takes this long may be queued in the thread pool. */
const slowWriteMs = 20

export class HedgedWrites {
  /** The hedged writes of which an attempt is still pending, with their files. */
  readonly #pending = new Map<Promise<unknown>, object>()
  /**
   * The error from a hedged write. The next write fails with this error, because the failed attempt may have corrupted
   * bytes that the successful attempt had written.
   */
  #failure: Error | undefined
  /** The writes share one timer, because a timer per write is costly. It does not keep the process alive. */
  #timer: NodeJS.Timeout | undefined
  #resolveSlow: ((isSlow: boolean) => void) | undefined

  /** Must not be called while an earlier call is pending. */
  async write(file: object, attempt: (route: Route) => Promise<void>): Promise<void> {
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
    if (isPoolBusy()) return attempt(viaThread)
    const inPool = attempt(viaPool)
    while (await this.#isSlow(inPool))
      if (
        hasDiskThreads() &&
        (await probePool(
          () => false,
          () => true,
        ))
      )
        return this.#hedge(file, inPool, attempt(viaThread))
  }

  /** The hedged writes to `file` that have an unfinished attempt. The promises never reject. */
  pendingFor(file: object): readonly Promise<unknown>[] {
    return [...this.#pending].flatMap(([both, written]) => (written === file ? [both] : []))
  }

  /** Resolves with false when the write has succeeded, or with true after `slowWriteMs`. */
  #isSlow(write: Promise<void>): Promise<boolean> {
    this.#timer = this.#timer?.refresh() ?? setTimeout(() => this.#resolveSlow?.(true), slowWriteMs).unref()
    return new Promise((resolve, reject) => {
      this.#resolveSlow = resolve
      write.then(() => resolve(false), reject)
    })
  }

  #hedge(file: object, inPool: Promise<void>, onThread: Promise<void>): Promise<void> {
    const both = allSettled([inPool, onThread]).then((outcomes) => {
      this.#pending.delete(both)
      for (const outcome of outcomes) if (outcome.status === 'rejected') this.#failure = outcome.reason
    })
    this.#pending.set(both, file)
    return onThread
  }
}

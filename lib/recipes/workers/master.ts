/**
 * The master is the worker that is elected to assign tasks, by being first in the `masters` wait queue. It watches the
 * tree, computes which worker should have each task, and writes the changes. Every write is fenced by the master's
 * election node. After a failover, the new master rebuilds its state from the tree.
 *
 * If the master stops responding, another worker takes over when the master's session ends. That happens sooner if only
 * its event loop is blocked, and its member runs in a worker thread.
 */

import { inSlices, yieldIfNeeded } from '../../api/events/slices.ts'
import type { MultiOperation } from '../../api/options/call-options.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { hasCode } from '../../base/errors.ts'
import { abortNow, follow } from '../../system/aborts.ts'
import { sleep } from '../../system/sleep.ts'
import { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import { isConflict, isOutage } from '../common/failures.ts'
import { hasEnded } from '../common/lifetime.ts'
import type { Mirror, MirrorChange } from '../common/mirror.ts'
import { SessionScope } from '../common/node-watch.ts'
import { ensureParent } from '../common/parents.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { enqueue } from '../locks/wait-queue.ts'
import { flushWrites, type WaiterNode } from '../locks/waiter-nodes.ts'
import type { WorkersPaths } from './workers-tree.ts'

/** The maximum number of operations in one `multi` transaction. */
const operationsMax = 200

/** The backoff before rejected writes are replanned, in milliseconds. */
const retryBackoffMs = 100

/** The maximum time that an idle master sleeps, in milliseconds. */
const idleWaitMs = 86_400_000

/** A group of operations that must be written in the same transaction. */
export interface PlannedWrite {
  /** Called once the write is known to have been committed. */
  readonly onCommitted?: (() => void) | undefined
  /** The id of the affected task, or `/` followed by the id of the affected worker. */
  readonly subject?: string | undefined
  readonly operations: readonly MultiOperation<Uint8Array>[]
}

/** The clock readings used to compute the retry backoffs of failed tasks. */
export interface Times {
  /** The monotonic clock of this process. */
  readonly now: number
  /**
   * Unix time in milliseconds. When a master is elected, this is initialized to the earlier of the local wall clock and
   * the ensemble leader's wall clock. It then advances with the monotonic clock, because wall clocks can jump.
   */
  readonly wall: number
  /** The zxid at which this master's term started. */
  readonly begun: bigint
}

/** Computes the master's writes from changes to the tree. Implemented by `TaskPlanner` and `JobPlanner`. */
export interface WritePlanner {
  /** Whether another call to `next` has planning left to do, even if the tree does not change. */
  readonly hasMore: boolean
  take(changes: readonly MirrorChange[]): void
  /**
   * Returns the time in milliseconds until `next` should be called again even if the tree does not change, for example
   * because a retry backoff ends. Returns undefined if nothing is scheduled.
   */
  nextMs(now: number): number | undefined
  /**
   * Returns the next planned writes, with about `operationsMax` operations in total. They are committed in one
   * transaction.
   */
  next(operationsMax: number, times: Times): readonly PlannedWrite[]
  /** Marks writes as failed, so that the affected tasks and workers are replanned at time `at`. */
  retryAt(writes: readonly PlannedWrite[], at: number): void
}

/** Specifies the nodes that a master watches and the planner that it uses. */
interface MasterOptions {
  readonly paths: Pick<WorkersPaths, 'root' | 'masters' | 'failed'>
  /** Creates the planner that computes task assignments. Called each time this process is elected master. */
  readonly planner: () => WritePlanner
  /** Creates a watched local copy of the nodes from which assignments are computed. */
  readonly mirror: (onChange: (changes: readonly MirrorChange[]) => unknown) => Mirror
}

/** The state of one term, during which this process is the master. */
interface Term {
  readonly waiter: WaiterNode
  readonly planner: WritePlanner
  readonly mirror: Mirror
  readonly signal: AbortSignal
}

export class Master {
  readonly #context: RecipeContext
  readonly #options: MasterOptions
  readonly #paths: MasterOptions['paths']
  readonly #closing = new AbortController()
  readonly #warning: DeduplicatedWarning
  readonly #quota: DeduplicatedWarning
  #running: Promise<void> | undefined
  #waiter: WaiterNode | undefined
  /**
   * Pending while a batch of tree changes is being fed to the planner. Planning must wait for it, because planning from
   * a partial batch could assign a task twice.
   */
  #taking: Promise<void> | undefined
  /** The number of snapshots that planners have received. */
  #snapshotCount = 0

  constructor(context: RecipeContext, options: MasterOptions) {
    this.#context = context
    this.#options = options
    this.#paths = options.paths
    this.#warning = new DeduplicatedWarning(
      'COORD_WARN_RETRYING',
      `the tasks of ${this.#paths.root} cannot be assigned; retrying`,
    )
    this.#quota = new DeduplicatedWarning(
      'COORD_WARN_QUOTA',
      `a quota prevents the tasks of ${this.#paths.root} from starting. Raise the quota or delete nodes`,
    )
  }

  get isMaster(): boolean {
    return this.#waiter?.session.hasLease === true
  }

  /** Starts contending for the master role. Later calls have no effect. */
  onRegistered(): void {
    this.#running ??= this.#run()
  }

  /** Leaves the wait queue, so that another worker can become the master. Idempotent. */
  async close(): Promise<void> {
    abortNow(this.#closing)
    await this.#running
  }

  /** Contends for the master role, and leads whenever elected, until closed. Never rejects. */
  async #run(): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted && !hasEnded(this.#context)) {
      try {
        const waiter = await enqueue(this.#context, this.#paths.masters, signal)
        this.#waiter = waiter
        try {
          await this.#lead(waiter)
        } finally {
          this.#waiter = undefined
          await waiter.leave()
        }
      } catch (error) {
        // Rejoin the master election after a backoff. Warn only about unexpected errors, such as a missing
        // permission.
        const isEnd =
          signal.aborted || hasEnded(this.#context) || isOutage(error) || (error as Error).name === 'AbortError'
        if (!isEnd) this.#warning.warn(error)
        await sleep(this.#context.clock, 500, signal)
      }
    }
  }

  /** Assigns tasks until the master's election node is lost or the master is closed. */
  async #lead(waiter: WaiterNode): Promise<void> {
    const scope = new SessionScope(this.#context, waiter.session, this.#closing.signal)
    const { signal } = scope
    scope.endWith({ path: waiter.path, czxid: waiter.token })
    scope.endIfDenied(this.#paths.masters)
    // Register the election node for stall detection. If the ensemble member runs in a separate thread, it can detect
    // that this event loop has stalled and pass the master role to the next worker (modes/thread/stalled-jobs.ts).
    const guard = waiter.session.guard(waiter.path, waiter.token)
    const planner = this.#options.planner()
    /** Aborted to wake the loop below when there may be new assignments to write. */
    let wakeUp = new AbortController()
    const mirror = this.#options.mirror((changes) => {
      const taking = inSlices(this.#context.clock, changes, (change) => planner.take([change])).finally(() => {
        if (this.#taking === taking) this.#taking = undefined
        abortNow(wakeUp)
      })
      this.#taking = taking
      this.#snapshotCount += 1
      return taking
    })
    try {
      if (signal.aborted) return
      await mirror.start(signal)
      const times = await this.#beginTimes(waiter, signal)
      while (!signal.aborted) {
        wakeUp = new AbortController()
        const release = follow(signal, wakeUp)
        await this.#writePlans({ waiter, planner, mirror, signal }, times)
        this.#warning.reset()
        const { clock } = this.#context
        if (!planner.hasMore) await sleep(clock, planner.nextMs(clock.now()) ?? idleWaitMs, wakeUp.signal)
        release()
      }
    } finally {
      guard?.release()
      scope.end()
      mirror.close()
    }
  }

  /**
   * Calibrates the clock that the master uses for retry backoffs. Reads the ensemble leader's wall clock by writing to
   * a znode and taking the resulting mtime.
   *
   * This method compares the wall clocks of two machines, the leader's and the local one, and uses the earlier time.
   * Clock skew can therefore lengthen a backoff, but cannot shorten it unless both clocks are ahead.
   */
  async #beginTimes({ session, path, token }: WaiterNode, signal: AbortSignal): Promise<() => Times> {
    const { clock } = this.#context
    const rewrite = { type: 'setData', path, data: (await session.getData(path, { signal })).data } as const
    const [{ stat }] = await session.multi([rewrite], { ifHeld: { path, token }, signal })
    const ahead = Math.min(stat.mtime, clock.wallNow()) - clock.now()
    return () => ({ now: clock.now(), wall: ahead + clock.now(), begun: stat.mzxid })
  }

  /** Commits planned writes until none are left. */
  async #writePlans(term: Term, times: () => Times): Promise<void> {
    const { planner, signal } = term
    while (!signal.aborted) {
      if (this.#taking !== undefined) {
        await this.#taking
        continue
      }
      const batch = planner.next(operationsMax, times())
      if (batch.length === 0 && !planner.hasMore) return
      if (batch.length > 0) await this.#write(term, batch)
      await yieldIfNeeded(this.#context.clock)
    }
  }

  async #write(term: Term, batch: readonly PlannedWrite[]): Promise<void> {
    const { waiter, planner, mirror, signal } = term
    const snapshotCount = this.#snapshotCount
    const operations = batch.flatMap((write) => write.operations)
    try {
      if (operations.length > 0)
        await waiter.session.multi(operations, { ifHeld: { path: waiter.path, token: waiter.token } })
      this.#quota.reset()
      for (const write of batch) write.onCommitted?.()
      // A snapshot that lacks this write makes the planner forget its assignments, and so exceed its limits.
      mirror.noteWrite()
      if (this.#snapshotCount !== snapshotCount) await mirror.catchUp(signal)
    } catch (error) {
      // Warn of an exceeded quota, and rethrow unexpected errors. Conflicts and outages are expected, and the affected
      // writes are planned again.
      if (hasCode(error, 'COORD_QUOTA_EXCEEDED')) this.#quota.warn(error)
      else if (!isConflict(error) && !isOutage(error)) throw error
      if (hasCode(error, 'COORD_NO_NODE'))
        await ensureParent(this.#context, waiter.session, this.#paths.failed).catch(() => {})
      if (isOutage(error) && !error.notApplied) await this.#learnOutcome(term)
      const now = this.#context.clock.now()
      // Only the conflicting write backs off. The other writes are retried immediately.
      const culprit = isConflict(error) ? culpritIn(batch, error.index) : undefined
      const [waiting, others] =
        culprit === undefined ? [batch, []] : [[culprit], batch.filter((write) => write !== culprit)]
      planner.retryAt(waiting, now + retryBackoffMs)
      planner.retryAt(others, now)
    }
  }

  /**
   * Waits until the local copy of the tree has caught up with this session's earlier writes. Called when an outage
   * leaves the outcome of a write unknown, so that the master replans from the actual state.
   */
  async #learnOutcome({ waiter, mirror, signal }: Term): Promise<void> {
    const { outcome, error } = await retryThroughOutages(this.#context, waiter.session, () =>
      flushWrites(waiter.session),
    )
    if (outcome === 'refused') throw error
    if (outcome === 'done') await mirror.start(signal)
  }
}

/**
 * Returns the planned write that caused a batch to fail, given the index of the failed operation. Returns undefined for
 * a failed `check`, which may affect other writes in the batch too.
 */
function culpritIn(batch: readonly PlannedWrite[], index: number | undefined): PlannedWrite | undefined {
  if (index === undefined) return undefined
  let left = index
  for (const write of batch) {
    const { operations } = write
    if (left < operations.length) return operations[left]?.type === 'check' ? undefined : write
    left -= operations.length
  }
  return undefined
}

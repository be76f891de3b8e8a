/** A live copy of the owners of all partitions. It also creates the partitions whenever they are missing. */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { PromiseQueue } from '../../api/waiting/promise-queue.ts'
import { CoordError, withoutCredentials } from '../../base/errors.ts'
import type { Timer } from '../../ports/clock.ts'
import { abortNow, markLongLived } from '../../system/aborts.ts'
import { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import { isConflict, isTransient } from '../common/failures.ts'
import { Mirror, type MirrorChange } from '../common/mirror.ts'
import { ensureParent } from '../common/parents.ts'
import { below, parentOf } from '../common/paths.ts'
import { backOff } from '../common/waiting.ts'
import { watchUntil } from '../common/watch-until.ts'
import { type WorkersPaths, WorkersState } from '../workers/workers-tree.ts'
import { assigneeOf, markerName, partitionIds } from './entities-tree.ts'

/** Another process that owns a key. */
export interface EntityOwner {
  /** The `address` that the process has passed to `entities`. */
  readonly address: string
  /**
   * Aborts 3 s after the process has stopped owning the key, so that a request to a hung process ends. The reason has
   * the code `COORD_CONNECTION_LOSS`, because the request may have run.
   */
  readonly signal: AbortSignal
}

/** The time for a former owner's last answers to arrive. A lagging copy cannot tell a planned move from a crash. */
const lastAnswersMs = 3000

interface Entry {
  readonly token: bigint
  readonly gone: AbortController
  readonly owner: EntityOwner
  isServing: boolean
}

export class Directory {
  /** Woken by every change. */
  readonly changes: PromiseQueue = new PromiseQueue()
  readonly #context: RecipeContext
  readonly #paths: WorkersPaths
  readonly #marker: string
  readonly #state: WorkersState
  readonly #mirror: Mirror
  readonly #entries = new Map<string, Entry>()
  readonly #waiters = new Map(partitionIds.map((partition) => [partition, new PromiseQueue()]))
  readonly #timers = new Set<Timer>()
  readonly #closing = new AbortController()

  constructor(context: RecipeContext, paths: WorkersPaths) {
    this.#context = context
    this.#paths = paths
    this.#marker = below(paths.root, markerName)
    this.#state = new WorkersState(paths)
    this.#mirror = new Mirror(context, {
      path: paths.root,
      depth: 3,
      includes: (path) => path !== paths.masters && parentOf(parentOf(path)) !== paths.tasks,
      onChange: (changes) => this.#onChange(changes),
    })
  }

  /** Resolves once the partitions exist. Waits through outages. */
  async start(signal: AbortSignal | undefined): Promise<void> {
    const declare = async (session: RecipeSession): Promise<true> => {
      do {
        await this.#mirror.start(signal)
        const { tasks, workers } = this.#state
        if (!this.#mirror.nodes.has(this.#marker) && tasks.size + workers.size > 0)
          throw new CoordError(
            'COORD_BAD_ARGUMENTS',
            `${this.#paths.root} has tasks or workers: give the entities a path of their own`,
          )
      } while (await this.#createMissing(session, signal))
      return true
    }
    await watchUntil(this.#context, declare, signal)
    void this.#keepComplete()
  }

  /** The owner that serves the partition. Each ownership has its own object. */
  ownerOf(partition: string): EntityOwner | undefined {
    const entry = this.#entries.get(partition)
    return entry?.isServing === true ? entry.owner : undefined
  }

  /** The calls that wait for the partition's next owner. */
  waitersOf(partition: string): PromiseQueue {
    return this.#waiters.get(partition) as PromiseQueue
  }

  /** Rejects the calls that are waiting for an owner. */
  rejectWaiters(errorOf: () => CoordError): void {
    for (const waiters of this.#waiters.values()) if (!waiters.isEmpty) waiters.rejectAll(errorOf())
  }

  hasWorkerBesides(id: string): boolean {
    return this.#state.workers.size > Number(this.#state.workers.has(id))
  }

  /** Whether a worker with the same address has registered after this one. An earlier one may have crashed. */
  hasLaterNamesake(id: string): boolean {
    const { workers } = this.#state
    const orderOf = (worker: string): bigint =>
      this.#mirror.nodes.get(below(this.#paths.workers, worker))?.stat.czxid ?? 0n
    const own = workers.get(id)
    return (
      own?.isDraining === false &&
      [...workers].some(([other, { name }]) => name === own.name && orderOf(other) > orderOf(id))
    )
  }

  close(): void {
    abortNow(this.#closing)
    this.#mirror.close()
    for (const timer of this.#timers) timer.cancel()
    for (const waiters of [this.changes, ...this.#waiters.values()]) waiters.resolveAll()
  }

  #onChange(changes: readonly MirrorChange[]): void {
    for (const partition of this.#state.apply(changes).tasks) if (this.#waiters.has(partition)) this.#update(partition)
    this.changes.resolveAll()
  }

  #update(partition: string): void {
    const assignee = assigneeOf(this.#state, partition)
    let entry = this.#entries.get(partition)
    if (entry !== undefined && entry.token !== assignee?.token) {
      this.#retire(entry)
      this.#entries.delete(partition)
      entry = undefined
    }
    if (assignee === undefined || (entry === undefined && assignee.state !== 'serving')) return
    if (entry === undefined) {
      const gone = new AbortController()
      markLongLived(gone.signal)
      const owner = Object.freeze({ address: assignee.address, signal: gone.signal })
      this.#entries.set(partition, { token: assignee.token, gone, owner, isServing: true })
      this.waitersOf(partition).resolveAll()
    } else entry.isServing = assignee.state === 'serving'
  }

  #retire({ gone, owner }: Entry): void {
    const timer = this.#context.clock.setTimer(lastAnswersMs, () => {
      this.#timers.delete(timer)
      const message = `${withoutCredentials(owner.address)} no longer owns the key, and has not answered`
      gone.abort(new CoordError('COORD_CONNECTION_LOSS', message))
    })
    this.#timers.add(timer)
  }

  get #missing(): string[] {
    const { tasks, partition } = this.#paths
    const needed = [this.#marker, partition, ...partitionIds.map((id) => below(tasks, id))]
    return needed.filter((path) => !this.#mirror.nodes.has(path))
  }

  /** Resolves with whether any node was missing. One transaction creates them, so that tasks never lack the marker. */
  async #createMissing(session: RecipeSession, signal: AbortSignal | undefined): Promise<boolean> {
    const creations = this.#missing.map((path) => ({ type: 'create', path }) as const)
    if (creations.length === 0) return false
    await ensureParent(this.#context, session, this.#paths.tasks, signal)
    await session.multi(creations, { signal }).catch((error: unknown) => {
      if (!isConflict(error)) throw error
    })
    return true
  }

  /** An operator can cancel a partition, and an ensemble without disks can lose all of them. Never rejects. */
  async #keepComplete(): Promise<void> {
    const { signal } = this.#closing
    const description = `the partitions of ${this.#paths.root} cannot be created; retrying`
    const warning = new DeduplicatedWarning('COORD_WARN_RETRYING', description)
    for (let attempts = 1; !signal.aborted; attempts += 1) {
      if (this.#missing.length === 0) {
        await this.changes.until(() => signal.aborted || this.#missing.length > 0)
        warning.reset()
        attempts = 1
      }
      await backOff(this.#context, attempts, signal)
      if (signal.aborted) return
      await this.#createMissing(this.#context.session, signal).catch((error: unknown) => {
        if (!isTransient(error) && !signal.aborted) warning.warn(error)
      })
    }
  }
}

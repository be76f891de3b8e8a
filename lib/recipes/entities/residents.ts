/**
 * The entities in this process's memory, from `load` to `unload`.
 *
 * Invariant: a call starts only in the same tick as a check that its partition is held, and only while its entity is
 * `loaded`. An entity leaves that state before it waits for its calls, so `unload` overlaps with none.
 */

import { textOfError } from '../../api/errors/error-text.ts'
import { inSlices, yieldIfNeeded } from '../../api/events/slices.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import type { Admission } from '../../api/waiting/admission.ts'
import { PromiseQueue } from '../../api/waiting/promise-queue.ts'
import { DeadlineQueue } from '../../base/deadline-queue.ts'
import type { Timer } from '../../ports/clock.ts'
import { markLongLived, whenAborted } from '../../system/aborts.ts'
import { inContext } from '../../system/ambient.ts'
import { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import { backOff } from '../common/waiting.ts'
import { warnOnce } from '../common/warn-once.ts'
import type { Held } from '../locks/held.ts'
import { settleMs } from '../locks/wait-diagnostics.ts'
import { partitionOf } from './entities-tree.ts'
import type { LoadFailures } from './load-failures.ts'
import { LoadQueue } from './load-queue.ts'

export interface Lifecycle<E> {
  readonly load: (key: string, run: Held) => E | PromiseLike<E>
  readonly unload: (entity: E, key: string, run: Held) => unknown
  readonly idleMs: number
  readonly failures: Pick<LoadFailures, 'add' | 'clear'>
  /** Called if a partition's calls have blocked its hand-over for `blockedMs`. */
  readonly onBlocked: () => void
}

/** Leaves `unload` 10 s until the partition moves without it. */
export const blockedMs: number = settleMs - 10_000

/** A partition that this process owns. */
export interface Share<E> {
  readonly run: Held
  readonly residents: Map<string, Resident<E>>
}

export class Resident<E> {
  readonly key: string
  readonly share: Share<E>
  #leaving: AbortController | undefined
  state: 'loading' | 'loaded' | 'unloading' = 'loading'
  entity: E | undefined
  /** Counts the calls in progress, and `load`. */
  calls = 1
  usedAt = 0
  /** Whether the entity is in the queue of idle times. Calls leave its entry alone, which keeps them cheap. */
  isScheduled = false
  /** The calls that wait for a change of `state`. */
  waiters: PromiseQueue | undefined
  onQuiet: (() => void) | undefined
  unloaded: Promise<void> | undefined

  constructor(key: string, share: Share<E>) {
    this.key = key
    this.share = share
  }

  /**
   * Returns a signal that aborts when the key must move. The entity's own signal frees forgotten listeners with the
   * entity, but is its greatest cost in time and memory. An action that declares no parameter for it gets the partition's.
   */
  signalFor(action: { readonly length: number }): AbortSignal {
    if (action.length < 2) return this.share.run.signal
    if (this.#leaving === undefined) {
      this.#leaving = new AbortController()
      markLongLived(this.#leaving.signal)
    }
    return this.#leaving.signal
  }

  abort(): void {
    this.#leaving?.abort(this.share.run.signal.reason)
  }
}

/** Whether no other process can have loaded the entities of this run yet. */
const maySave = (run: Held): boolean => run.held || run.isHandingOver

export class Residents<E> {
  readonly loaded: Map<string, E> = new Map()
  readonly #context: RecipeContext
  readonly #root: string
  readonly #lifecycle: Lifecycle<E>
  readonly #shares = new Map<string, Share<E>>()
  /** The entities in `loaded`. One that outlasts its partition's hand-over can meet its successor there. */
  readonly #latest = new Map<string, Resident<E>>()
  readonly #idle = new DeadlineQueue()
  #timer: Timer | undefined
  /** Keeps `unload` out of the async context of the call that happened to start the timer. */
  readonly #onTimer = inContext(() => void this.#unloadIdle())
  readonly #dropped: DeduplicatedWarning
  readonly #loads: LoadQueue

  constructor(context: RecipeContext, root: string, lifecycle: Lifecycle<E>, admission: Admission) {
    this.#context = context
    this.#root = root
    this.#lifecycle = lifecycle
    this.#loads = new LoadQueue(context.clock, admission)
    this.#dropped = new DeduplicatedWarning(
      'COORD_WARN_UNHANDLED_FAILURE',
      `an entity of ${root} has left this process although unload failed, so its last changes may be lost`,
    )
  }

  get shareCount(): number {
    return this.#shares.size
  }

  /** Returns the partition if this process holds it. */
  shareOf(partition: string): Share<E> | undefined {
    const share = this.#shares.get(partition)
    return share?.run.held === true ? share : undefined
  }

  /** Admits calls until the run's signal aborts, and resolves when all of the partition's entities are unloaded. */
  async serve(partition: string, run: Held): Promise<void> {
    const { clock } = this.#context
    const share: Share<E> = { run, residents: new Map() }
    this.#shares.set(partition, share)
    this.#dropped.reset()
    await new Promise<void>((resolve) =>
      whenAborted(run.signal, () => {
        if (this.#shares.get(partition) === share) this.#shares.delete(partition)
        if (this.#shares.size === 0) {
          this.#setTimer(undefined)
          this.#lifecycle.failures.clear()
        }
        // After a loss, running calls must learn of it before another process takes over.
        if (!run.isHandingOver)
          for (const resident of share.residents.values()) if (resident.calls > 0) resident.abort()
        // The clock of a crashed member of a test ensemble has stopped, so that member makes no last save.
        clock.defer(resolve)
      }),
    )
    const blocked = clock.setTimer(blockedMs, () => {
      if (run.isHandingOver && [...share.residents.values()].some(({ calls }) => calls > 0)) this.#lifecycle.onBlocked()
    })
    const unloading: Promise<void>[] = []
    await inSlices(clock, share.residents.values(), (resident) => {
      resident.abort()
      unloading.push(this.#unload(resident))
    })
    await Promise.all(unloading)
    blocked.cancel()
  }

  /** Starts to load an entity of a held partition. If its caller may give up, the load may have to wait for others. */
  add(share: Share<E>, key: string, mayGiveUp: boolean): Resident<E> {
    const resident = new Resident(key, share)
    share.residents.set(key, resident)
    resident.waiters = new PromiseQueue()
    if (mayGiveUp) this.#loadInTurn(resident)
    else void this.#load(resident)
    return resident
  }

  #loadInTurn(resident: Resident<E>): void {
    // The first caller begins to wait only after this call.
    let isDelayed = false
    const start = (): Promise<void> | undefined => {
      if (!isDelayed || (resident.share.run.held && resident.waiters?.isEmpty === false)) return this.#load(resident)
      this.#discard(resident)
      this.#endLoad(resident)
      return undefined
    }
    this.#loads.add(inContext(start))
    isDelayed = true
  }

  /** Counts the end of a call. */
  release(resident: Resident<E>): void {
    if (--resident.calls > 0) return
    if (resident.state !== 'loaded') return resident.onQuiet?.()
    resident.usedAt = this.#context.clock.now()
    if (!resident.isScheduled) this.#schedule(resident)
  }

  async #load(resident: Resident<E>): Promise<void> {
    const { key, share } = resident
    const { load, failures } = this.#lifecycle
    try {
      // An error must be asynchronous, because the caller is not waiting yet.
      resident.entity = await (async () => load(key, share.run))()
      if (resident.state === 'loading') resident.state = 'loaded'
      this.#remember(resident)
      failures.clear()
    } catch (error) {
      this.#discard(resident)
      // A load that has outlasted the ownership may have failed for that reason, so its calls go to the next owner.
      if (share.run.held) {
        resident.waiters?.rejectAll(error)
        failures.add(error)
      }
    }
    this.#endLoad(resident)
  }

  #discard(resident: Resident<E>): void {
    resident.state = 'unloading'
    resident.share.residents.delete(resident.key)
  }

  #endLoad(resident: Resident<E>): void {
    resident.waiters?.resolveAll()
    resident.waiters = undefined
    this.release(resident)
  }

  #remember(resident: Resident<E>): void {
    const { key, share, entity } = resident
    if (!share.run.held && this.#latest.has(key)) return
    this.#latest.set(key, resident)
    this.loaded.set(key, entity as E)
  }

  #schedule(resident: Resident<E>): void {
    const { idleMs } = this.#lifecycle
    if (idleMs === Number.POSITIVE_INFINITY || !resident.share.run.held) return
    resident.isScheduled = true
    this.#idle.schedule(resident.key, resident.usedAt + idleMs)
    if (this.#timer === undefined) this.#setTimer(this.#idle.nextAt)
  }

  #setTimer(at: number | undefined): void {
    const { clock } = this.#context
    this.#timer?.cancel()
    this.#timer = at === undefined ? undefined : clock.setTimer(Math.max(0, at - clock.now()), this.#onTimer)
  }

  async #unloadIdle(): Promise<void> {
    const { clock } = this.#context
    const now = clock.now()
    for (let key = this.#idle.take(now); key !== undefined; key = this.#idle.take(now)) {
      const resident = this.shareOf(partitionOf(key))?.residents.get(key)
      if (resident !== undefined) resident.isScheduled = false
      if (resident?.state === 'loaded' && resident.calls === 0) {
        if (resident.usedAt + this.#lifecycle.idleMs > now) this.#schedule(resident)
        else void this.#unload(resident)
      }
      await yieldIfNeeded(clock)
    }
    this.#setTimer(this.#shares.size > 0 ? this.#idle.nextAt : undefined)
  }

  /** Never rejects. */
  #unload(resident: Resident<E>): Promise<void> {
    // If the partition is leaving, the waiting calls must go to its next owner.
    resident.waiters?.resolveAll()
    resident.unloaded ??= this.#unloadOnce(resident)
    return resident.unloaded
  }

  async #unloadOnce(resident: Resident<E>): Promise<void> {
    const { key, share } = resident
    resident.state = 'unloading'
    if (resident.calls > 0) {
      await new Promise<void>((resolve) => {
        resident.onQuiet = resolve
      })
      await yieldIfNeeded(this.#context.clock)
    }
    // The entity is gone if its load has failed.
    if (!share.residents.has(key)) return
    await this.#save(resident)
    share.residents.delete(key)
    if (this.#latest.get(key) === resident) {
      this.#latest.delete(key)
      this.loaded.delete(key)
      this.#idle.cancel(key)
    }
    resident.waiters?.resolveAll()
  }

  /** Repeats a failed `unload` for as long as that is safe, because the entity may have unsaved changes. */
  async #save({ key, entity, share: { run } }: Resident<E>): Promise<void> {
    const { unload } = this.#lifecycle
    for (let failures = 1; ; failures += 1) {
      try {
        await unload(entity as E, key, run)
        return
      } catch (error) {
        const wasHeld = run.held
        if (maySave(run)) {
          const description = `unload failed for an entity of ${this.#root}; retrying`
          warnOnce('COORD_WARN_RETRYING', this.#context, `unload ${this.#root}`, description, textOfError(error))
          await backOff(this.#context, failures, wasHeld ? run.signal : undefined)
          await yieldIfNeeded(this.#context.clock)
        }
        if (!maySave(run)) return this.#dropped.warn(error)
        // A hand-over has little time, so its attempts start with a short backoff.
        if (wasHeld && !run.held) failures = 0
      }
    }
  }
}

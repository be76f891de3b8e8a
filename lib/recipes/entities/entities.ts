/**
 * Keeps each entity, such as a document or a game room, in the memory of one process. A key hashes to a partition of the
 * `workers` recipe (entities-tree.ts), so an entity needs no node, and loading it needs no write.
 *
 * Invariant: `COORD_NOT_OWNER` leaves `use` and `route` only if no action has run, because callers repeat on that code.
 *
 * An action that waits in `route` can block the very move that it waits for. Only an async context could tell its call
 * from others, and that slows down every promise. So all waiting calls reject shortly before the move would skip `unload`.
 */

import type { DrainSignals } from '../../api/closing/shutdown.ts'
import { warnOf } from '../../api/events/emit.ts'
import { yieldIfNeeded } from '../../api/events/slices.ts'
import { namesOf, requireKeptMs, textOf } from '../../api/options/checks.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { Admission } from '../../api/waiting/admission.ts'
import { PromiseQueue } from '../../api/waiting/promise-queue.ts'
import {
  checkWaitOptions,
  hasOptions,
  noOptionsError,
  type WaitOptions,
  waitWithin,
} from '../../api/waiting/wait-options.ts'
import { CoordError, hasCode, throwAfterEffect, withoutCredentials } from '../../base/errors.ts'
import type { Clock } from '../../ports/clock.ts'
import { throwIfAborted, whenAborted } from '../../system/aborts.ts'
import { untilAborted, withDeadline } from '../../system/bounded-waits.ts'
import { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import { isOutage } from '../common/failures.ts'
import { nameIn } from '../common/holder-data.ts'
import { hasEnded, requireAcceptingWork, sessionEndedError } from '../common/lifetime.ts'
import { absolutePath } from '../common/paths.ts'
import type { Held } from '../locks/held.ts'
import type { Worker } from '../workers/worker.ts'
import { pathsOf, type WorkersPaths } from '../workers/workers-tree.ts'
import { Directory, type EntityOwner } from './directory.ts'
import { partitionIds, partitionOf } from './entities-tree.ts'
import { LoadFailures } from './load-failures.ts'
import { type PartitionRun, startOwner } from './partition-run.ts'
import { blockedMs, type Resident, Residents, type Share } from './residents.ts'

export type { EntityOwner }

/** Options of the `entities` recipe. `signal` and `timeoutMs` limit only the wait for it to start. */
export interface EntitiesOptions<E> extends WaitOptions {
  /**
   * Where the other processes reach this one, such as a URL. `route` passes it on unchanged. It has at most 256
   * characters, and each running process needs its own.
   */
  readonly address: string
  /**
   * Loads an entity on its first use. If it rejects, so do the waiting calls, and the next call loads again. Fence the
   * entity's writes with `run`, whose `token` is greater than that of every earlier owner. Small state can go in
   * a znode: save it with `multi(operations, { ifHeld: run })`. A plain read of this client then sees every earlier
   * owner's fenced saves, because they were committed before the key moved.
   */
  readonly load: (key: string, run: Held) => E | PromiseLike<E>
  /**
   * Saves and frees an entity that is idle or must move, after its calls have settled. If it rejects, it is called again
   * until the key moves, and the key's calls wait. It is also called once if this process has lost the key, so fence the
   * save with `run`. Do not pass it `run.signal`, which has usually aborted.
   */
  readonly unload: (entity: E, key: string, run: Held) => unknown
  /**
   * How long an entity stays loaded after its last call, in milliseconds. With `Infinity`, it stays until its key moves.
   * @defaultValue 60000
   */
  readonly idleMs?: number | undefined
}

const entitiesOptions = namesOf<EntitiesOptions<unknown>>({
  address: true,
  load: true,
  unload: true,
  idleMs: true,
  signal: true,
  timeoutMs: true,
})

function requireFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw new TypeError(`${name} must be a function, not ${textOf(value)}`)
}

function partitionOfKey(key: string): string {
  if (typeof key !== 'string' || key === '') throw new TypeError(`key must be a non-empty string, not ${textOf(key)}`)
  return partitionOf(key)
}

/** Does not require a `CoordError`, because the error may have crossed a network as JSON. */
const isNotOwner = (error: unknown): boolean => (error as { code?: unknown } | undefined)?.code === 'COORD_NOT_OWNER'

/** Rethrows the error of a function that has begun, in a form on which no caller repeats that function. */
function throwUnrepeatable(error: unknown): never {
  if (!isNotOwner(error)) throw error
  const message =
    'the call has begun, but then needed a key that this process does not own: reach that key with route()'
  throwAfterEffect(new CoordError('COORD_LOCK_LOST', message, { cause: error }))
}

/** The open directories of all kinds, by the clock of their member or client. */
const directories = new WeakMap<Clock, Set<Directory>>()

function rejectWaitersOfAllKinds(clock: Clock, blocked: string): void {
  const message = `route() has stopped waiting, because a call has blocked a move of ${blocked} for ${blockedMs / 1000} s. If an action awaits route(), make that call after use() instead`
  for (const directory of directories.get(clock) ?? [])
    directory.rejectWaiters(() => new CoordError('COORD_TIMEOUT', message))
}

/** One call of the function `here` of `route`. */
interface LocalAttempt {
  readonly key: string
  readonly partition: string
  hasRun: boolean
}

/** One kind of entity: this process's share of the keys, and the owners of all others. */
export class Entities<E> implements AsyncDisposable {
  readonly #context: RecipeContext
  readonly #paths: WorkersPaths
  readonly #address: string
  readonly #residents: Residents<E>
  readonly #directory: Directory
  /** Limits the loads during a surge. */
  readonly #admission: Admission
  readonly #unannounced: DeduplicatedWarning
  readonly #cleanups: (() => void)[] = []
  #worker: Worker | undefined
  /** Resolves once the application has this object, and so can serve forwarded calls. */
  readonly #started = new PromiseQueue()
  #hasStarted = false
  #isClosed = false
  /** Set during the synchronous part of `here`. */
  #attempt: LocalAttempt | undefined

  /** @internal */
  constructor(context: RecipeContext, path: string, options: EntitiesOptions<E>) {
    this.#paths = pathsOf(absolutePath(context, path))
    if (options === undefined) throw new TypeError('entities() needs the options address, load and unload')
    checkWaitOptions('entities', options, entitiesOptions)
    const { address, load, unload, idleMs = 60_000 } = options
    if (typeof address !== 'string' || address === '' || nameIn(address) !== address)
      throw new TypeError('address must be a string of 1 to 256 characters, such as the URL of this process')
    requireFunction('load', load)
    requireFunction('unload', unload)
    if (idleMs !== Number.POSITIVE_INFINITY) requireKeptMs('idleMs', idleMs)
    requireAcceptingWork(context)
    const { root } = this.#paths
    this.#context = context
    this.#address = address
    this.#admission = new Admission(context.clock)
    const onBlocked = (): void => rejectWaitersOfAllKinds(context.clock, root)
    const failures = new LoadFailures(context, root, address)
    this.#residents = new Residents(context, root, { load, unload, idleMs, failures, onBlocked }, this.#admission)
    this.#directory = new Directory(context, this.#paths)
    this.#unannounced = new DeduplicatedWarning(
      'COORD_WARN_RETRYING',
      `other processes cannot learn which keys of ${root} this process owns; retrying`,
    )
  }

  /** @internal Resolves once this process is registered and, if it is the only one, owns all keys. */
  async start(options: WaitOptions): Promise<this> {
    const context = this.#context
    const directory = this.#directory
    const open = directories.get(context.clock) ?? new Set()
    directories.set(context.clock, open.add(directory))
    this.#cleanups.push(
      () => open.delete(directory),
      context.own(this, this.#paths.root),
      context.onState(() => hasEnded(context) && this.#end()),
    )
    try {
      await waitWithin(context, 'entities', options, async (signal) => {
        await directory.start(signal)
        const worker = await startOwner(context, this.#paths, this.#address, (run) => this.#serve(run), signal)
        this.#worker = worker
        while (this.#residents.shareCount < partitionIds.length && !directory.hasWorkerBesides(worker.id)) {
          this.#requireOpen()
          await directory.changes.wait(signal)
        }
        void this.#watchAddress(worker)
      })
    } catch (error) {
      void this.close()
      throw hasEnded(context) && isOutage(error) ? sessionEndedError(context) : error
    }
    this.#hasStarted = true
    this.#started.resolveAll()
    return this
  }

  /** The entities in this process's memory, by key. Reading one does not count as a use. */
  get loaded(): ReadonlyMap<string, E> {
    return this.#residents.loaded
  }

  /** Whether this process owns `key`, whether or not its entity is loaded. The answer can change at any `await`. */
  owns(key: string): boolean {
    return this.#residents.shareOf(partitionOfKey(key)) !== undefined
  }

  /**
   * Calls `action` with the entity, loading it if necessary, and resolves with the result. The entity stays loaded until
   * `action` settles. Calls run concurrently. `leaving` aborts when the key must move or is lost, and `action` must then
   * settle soon: after 30 s, the key moves without its `unload`.
   *
   * `signal` and `timeoutMs` limit only the wait for `load`, or for an `unload` in progress. If most callers give up
   * on their loads, later calls can pass one that has a similar limit.
   *
   * @throws {@link CoordError} `COORD_NOT_OWNER` if this process does not own the key, also after `close`. `action` has
   * then not run. If `action` or `load` throws that code itself, it becomes the cause of a `COORD_LOCK_LOST`.
   */
  async use<T>(
    key: string,
    action: (entity: E, leaving: AbortSignal) => T | PromiseLike<T>,
    options?: WaitOptions,
  ): Promise<T> {
    const attempt = this.#attempt
    const partition = attempt !== undefined && attempt.key === key ? attempt.partition : partitionOfKey(key)
    requireFunction('action', action)
    const deadline = options === undefined ? undefined : this.#deadlineOf('use', options)
    let isPatient = false
    for (;;) {
      const share = this.#residents.shareOf(partition)
      if (share === undefined) throw new CoordError('COORD_NOT_OWNER', undefined, { path: this.#paths.root })
      const resident = share.residents.get(key)
      if (resident === undefined && !isPatient && this.#isPassedOver(options)) {
        await this.#provePatience(options, deadline)
        isPatient = true
      } else if (resident === undefined) await this.#load(share, key, options, deadline)
      else if (resident.state === 'loaded') {
        resident.calls += 1
        if (attempt !== undefined) attempt.hasRun = true
        try {
          return await action(resident.entity as E, resident.signalFor(action))
        } catch (error) {
          throwUnrepeatable(error)
        } finally {
          this.#residents.release(resident)
        }
      } else await this.#waitFor(resident, options, deadline)
    }
  }

  /**
   * Calls `here` if this process owns `key`, and otherwise `there` with the owner, and resolves with the result. If the
   * function rejects with the code `COORD_NOT_OWNER`, `route` waits for the next owner and starts again. It repeats
   * nothing after any other error. Both functions should therefore do all of their work in a single `use`.
   *
   * While the key has no owner, the call waits. `signal` and `timeoutMs` end that wait, but interrupt neither function.
   *
   * Do not await this call in an action, `load` or `unload`, because it may wait for a move that waits for them. If calls
   * block a move for 20 s, all waiting calls of the process reject with `COORD_TIMEOUT`, so that `unload` can still run.
   */
  async route<T>(
    key: string,
    here: () => T | PromiseLike<T>,
    there: (owner: EntityOwner) => T | PromiseLike<T>,
    options?: WaitOptions,
  ): Promise<T> {
    const partition = partitionOfKey(key)
    requireFunction('here', here)
    requireFunction('there', there)
    const deadline = options === undefined ? undefined : this.#deadlineOf('route', options)
    let rejecter: EntityOwner | undefined
    for (;;) {
      const share = this.#residents.shareOf(partition)
      if (share !== undefined) {
        const attempt = { key, partition, hasRun: false }
        try {
          return await this.#callHere(here, attempt)
        } catch (error) {
          // If this process is still the owner, the error is about another key.
          if (!isNotOwner(error) || attempt.hasRun || share.run.held) throwUnrepeatable(error)
        }
      } else {
        this.#requireOpen()
        const owner = this.#directory.ownerOf(partition)
        // An owner with this address is a crashed predecessor, or this process before it gave up the key.
        if (owner === undefined || owner === rejecter || owner.address === this.#address) {
          const reason = (): string => this.#describeWait(owner)
          await this.#wait(this.#directory.waitersOf(partition), 'route', options, deadline, reason)
          await yieldIfNeeded(this.#context.clock)
        } else {
          try {
            return await there(owner)
          } catch (error) {
            if (!isNotOwner(error)) throw error
            rejecter = owner
          }
        }
      }
      throwIfAborted(options?.signal)
    }
  }

  /**
   * Unloads all entities and gives up their keys, for good. `route` keeps working, so call this before you close your
   * HTTP server. `signal` and `timeoutMs` end only the wait. An action must not await this call, which waits for it.
   */
  async drain(options: WaitOptions = {}): Promise<void> {
    checkWaitOptions('drain', options)
    throwIfAborted(options.signal)
    const drained = Promise.resolve(this.#worker?.close())
    await waitWithin(this.#context, 'drain', options, (signal) => untilAborted(drained, signal)).catch(throwAfterEffect)
  }

  /** Drains, and then makes `route` reject with `COORD_CLOSED`. Idempotent. */
  async close(...ignored: []): Promise<void> {
    if (hasOptions(ignored)) throw noOptionsError('entities.close', 'pass them to drain()')
    await this.#worker?.close()
    this.#end()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @internal The worker reports the running calls. */
  get isWorking(): boolean {
    return false
  }

  /** @internal */
  async finishWork({ stop }: DrainSignals): Promise<void> {
    whenAborted(stop, () => this.#directory.rejectWaiters(() => new CoordError('COORD_CLOSED')))
  }

  #end(): void {
    this.#isClosed = true
    this.#directory.close()
    for (const cleanUp of this.#cleanups.splice(0)) cleanUp()
  }

  #requireOpen(): void {
    if (this.#isClosed)
      throw hasEnded(this.#context) ? sessionEndedError(this.#context) : new CoordError('COORD_CLOSED')
  }

  #serve(run: PartitionRun): Promise<void> {
    const served = this.#residents.serve(run.id, run)
    this.#directory.waitersOf(run.id)?.resolveAll()
    this.#directory.changes.resolveAll()
    void this.#started.until(() => this.#hasStarted).then(() => run.announce(this.#unannounced))
    return served
  }

  /** Two processes with one address would wait for each other's keys forever. */
  async #watchAddress(worker: Worker): Promise<void> {
    await this.#directory.changes.until(() => this.#isClosed || this.#directory.hasLaterNamesake(worker.id))
    if (this.#isClosed) return
    const problem = `two processes serve ${this.#paths.root} at the address ${withoutCredentials(this.#address)}`
    warnOf('COORD_WARN_SAME_ADDRESS', problem, 'Calls cannot reach the keys of the other. Give each its own address.')
  }

  #callHere<T>(here: () => T, attempt: LocalAttempt): T {
    const outer = this.#attempt
    this.#attempt = attempt
    try {
      return here()
    } finally {
      this.#attempt = outer
    }
  }

  #deadlineOf(call: string, options: WaitOptions): number | undefined {
    checkWaitOptions(call, options)
    throwIfAborted(options.signal)
    return options.timeoutMs === undefined ? undefined : this.#context.clock.now() + options.timeoutMs
  }

  /** Whether a surge keeps the call from starting a load. */
  #isPassedOver({ signal, timeoutMs = Number.POSITIVE_INFINITY }: WaitOptions = {}): boolean {
    const admission = this.#admission
    const mayBeImpatient = timeoutMs < admission.patientMs || (signal !== undefined && admission.isNew(signal))
    return mayBeImpatient && admission.passesOver()
  }

  async #provePatience(options: WaitOptions | undefined, deadline: number | undefined): Promise<void> {
    const waiters = new PromiseQueue()
    const timer = this.#context.clock.setTimer(this.#admission.patientMs, () => waiters.resolveAll())
    try {
      await this.#wait(waiters, 'use', options, deadline, () => 'more loads are requested than finish in time')
    } finally {
      timer.cancel()
    }
  }

  #load(share: Share<E>, key: string, options: WaitOptions | undefined, deadline: number | undefined): Promise<void> {
    const signal = options?.signal
    const isCounted = deadline !== undefined || (signal !== undefined && this.#admission.isNew(signal))
    const leave = isCounted ? this.#admission.enter(signal) : undefined
    const resident = this.#residents.add(share, key, deadline !== undefined || signal !== undefined)
    const loaded = this.#waitFor(resident, options, deadline)
    // This adds no step to the caller's wait, so that later calls for the key cannot overtake it.
    if (leave !== undefined)
      loaded.then(
        () => leave(),
        (error: unknown) => leave(hasCode(error, 'COORD_TIMEOUT')),
      )
    return loaded
  }

  #waitFor(resident: Resident<E>, options: WaitOptions | undefined, deadline: number | undefined): Promise<void> {
    resident.waiters ??= new PromiseQueue()
    const reason = (): string => `the entity is still ${resident.state}`
    return this.#wait(resident.waiters, 'use', options, deadline, reason).catch(throwUnrepeatable)
  }

  /** Only a call that waits needs a timer. */
  #wait(
    waiters: PromiseQueue,
    call: string,
    { signal, timeoutMs }: WaitOptions = {},
    deadline: number | undefined,
    reason: () => string,
  ): Promise<void> {
    if (deadline === undefined) return waiters.wait(signal)
    const { clock } = this.#context
    const late = (): CoordError =>
      new CoordError('COORD_TIMEOUT', `${call}() of ${this.#paths.root} timed out after ${timeoutMs} ms: ${reason()}`)
    const leftMs = Math.max(0, deadline - clock.now())
    return withDeadline({ clock, timeoutMs: leftMs, signal, late }, (cut) => waiters.wait(cut))
  }

  #describeWait(owner: EntityOwner | undefined): string {
    if (this.#context.state !== 'connected') return this.#context.session.describeDelay()
    if (owner === undefined) return 'the key has no owner'
    return `the key's owner has the address ${withoutCredentials(owner.address)}, but no process there serves the key`
  }
}

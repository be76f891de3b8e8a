/** The provider side of the service registry: the handle of one registered instance. */
import { checkOptions, namesOf, requireMs } from '../../api/options/checks.ts'
import type { RecipeContext } from '../../api/recipe-context.ts'
import { checkWaitOptions, hasOptions, noOptionsError, type WaitOptions } from '../../api/waiting/wait-options.ts'
import { throwIfAborted } from '../../system/aborts.ts'
import { sleep } from '../../system/sleep.ts'
import { isOutage } from '../common/failures.ts'
import { type ProcessRecord, processOf } from '../common/holder-data.ts'
import { below } from '../common/paths.ts'
import { PersistentEphemeral } from '../common/persistent-ephemeral.ts'
import { drainsIn, encodeInstance, withDrains } from './drains.ts'
import {
  checkDescription,
  descriptionParts,
  instanceOf,
  type ServiceDescription,
  type ServiceInstance,
  type ServiceUrl,
  withAddress,
} from './service-instance.ts'

/** Options of {@link Registration.drain}. */
export interface DrainOptions extends WaitOptions {
  /**
   * For a shutdown: how long to wait after the write, in milliseconds, so that the drain reaches all consumers. With
   * this option, a write that is not committed within `timeoutMs` (by default `requestTimeoutMs`) resolves the call
   * instead of rejecting it, so that the shutdown can continue.
   */
  readonly graceMs?: number | undefined
}

const drainOptions = namesOf<DrainOptions>({ graceMs: true, timeoutMs: true, signal: true })

/**
 * The provider's handle for a registered instance. Closing it deregisters the instance.
 *
 * `update`, `drain` and `resume` resolve once their change is committed, and views in other processes reflect it moments
 * later. They wait through an outage. After a timeout or an abort, the change is still written when the quorum returns.
 */
export class Registration implements AsyncDisposable {
  /** The id under which consumers see the instance. */
  readonly id: string
  readonly #context: RecipeContext
  readonly #presence: PersistentEphemeral
  /** The registering process, which is shown in the operator tools. */
  readonly #owner: ProcessRecord
  #description: ServiceDescription & Partial<ServiceUrl>
  readonly #disown: () => void
  #draining = false

  constructor(context: RecipeContext, path: string, description: ServiceDescription) {
    this.id = context.uniqueName()
    this.#context = context
    this.#owner = processOf(context)
    this.#description = description
    this.#presence = new PersistentEphemeral(context, below(path, this.id), this.#encoded(), {
      // Preserve an operator's drain.
      merge: (data, before) => withDrains(data, { ...drainsIn(before), application: drainsIn(data).application }),
      revert: (accepted, isReported) => this.#revert(accepted, isReported),
    })
    this.#disown = context.own(this, path)
  }

  /** @internal */
  start(signal: AbortSignal | undefined): Promise<void> {
    return this.#presence.start(signal).catch((error: unknown) => {
      this.#disown()
      throw error
    })
  }

  /**
   * Updates the given fields of the instance. If the ensemble rejects the change, for example with `COORD_TOO_LARGE`,
   * the instance is unchanged.
   */
  async update(changes: Partial<ServiceDescription> | Partial<ServiceUrl>, options: WaitOptions = {}): Promise<void> {
    checkOptions('an instance', changes, descriptionParts)
    checkWaitOptions('registration.update', options)
    const isMoved = 'url' in changes || 'address' in changes || 'port' in changes
    const { url, ...others } = this.#description
    // Drop the old URL if the address or port changes, because it would no longer match.
    const kept = isMoved || url === undefined ? others : { ...others, url }
    const description = { ...kept, ...withAddress(changes as ServiceDescription) }
    checkDescription(description)
    // Encode first, because metadata that is not JSON must not stay in the description.
    const data = this.#encoded(description)
    this.#description = description
    await this.#presence.update(data, options)
  }

  /**
   * Marks the instance as draining, so that consumers stop picking it and in-flight requests can finish before
   * `close()`. Consumers learn of it only after the write, so pass `graceMs` before you stop the server. `resume()` ends
   * the drain.
   */
  async drain(options: DrainOptions = {}): Promise<void> {
    checkWaitOptions('registration.drain', options, drainOptions)
    const { graceMs, signal, timeoutMs = this.#context.requestTimeoutMs } = options
    requireMs('graceMs', graceMs, 0)
    if (graceMs === undefined) return this.#setDraining(true, options)
    try {
      await this.#setDraining(true, { signal, timeoutMs })
    } catch (error) {
      if (isOutage(error)) return
      throw error
    }
    await sleep(this.#context.clock, graceMs, signal)
    throwIfAborted(signal)
  }

  /** Ends the drain that `drain()` began, so that consumers pick the instance again. An operator's drain stays in effect. */
  async resume(options: WaitOptions = {}): Promise<void> {
    checkWaitOptions('registration.resume', options)
    await this.#setDraining(false, options)
  }

  /** Deregisters the instance. Without a quorum, resolves within `requestTimeoutMs`. Idempotent. */
  close(...ignored: []): Promise<void> {
    if (hasOptions(ignored)) return Promise.reject(noOptionsError('registration.close'))
    this.#disown()
    return this.#presence.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #setDraining(draining: boolean, options: WaitOptions): Promise<void> {
    this.#draining = draining
    return this.#presence.update(this.#encoded(), options)
  }

  /**
   * Forgets a rejected description or resume, which a later write must not apply. A drain is retried unless its caller
   * has received the rejection, because the instance may be shutting down.
   */
  #revert(accepted: Uint8Array | undefined, isReported: boolean): Uint8Array | undefined {
    const { id: _, draining, url, ...description } = instanceOf(this.id, accepted) as ServiceInstance
    this.#description = url === undefined ? description : { ...description, url }
    this.#draining ||= draining
    return isReported ? accepted : this.#encoded()
  }

  #encoded(description: ServiceDescription = this.#description): Uint8Array {
    return encodeInstance({ ...description, owner: this.#owner }, { application: this.#draining, operator: false })
  }
}

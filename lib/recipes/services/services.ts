/**
 * The service registry, with client-side load balancing. A provider registers an instance as an ephemeral node under
 * `/services/<name>`, which is recreated after session expiry. A consumer watches the service and picks instances from
 * a local copy, without a round trip.
 */
import { checkOptions, namesOf } from '../../api/options/checks.ts'
import { CoordError } from '../../base/errors.ts'
import { type HandleOptions, handleOptions, isOutage, type RecipeContext, startLongLived } from '../common/context.ts'
import { type ProcessRecord, processOf } from '../common/holder-data.ts'
import { absolutePath, below, nodeName } from '../common/paths.ts'
import { PersistentEphemeral } from '../common/persistent-ephemeral.ts'
import { contextAt } from '../common/shared-ancestors.ts'
import { type AnyRecipeTarget, contextOf } from '../common/target.ts'
import { drainsIn, encodeInstance, withDrains } from './drains.ts'
import { checkDescription, type ServiceDescription, type ServiceUrl, withAddress } from './service-instance.ts'
import { ServiceView, type WatchServiceOptions, watchOptions } from './service-view.ts'

export type { ServiceDescription, ServiceInstance, ServiceUrl } from './service-instance.ts'
export type { PickedInstance, PickOptions, ServiceEvents, ServiceView, WatchServiceOptions } from './service-view.ts'

const descriptionParts = namesOf<ServiceDescription & ServiceUrl>({
  url: true,
  address: true,
  port: true,
  meta: true,
  weight: true,
})

/** The service registry, in which providers register instances and consumers discover them. */
export interface Services {
  /**
   * Registers an instance until the returned registration is closed. Resolves once the instance is visible to
   * consumers.
   */
  register(name: string, description: ServiceDescription | ServiceUrl, options?: HandleOptions): Promise<Registration>
  /** Opens a live view of a service's instances, which provides client-side load balancing. */
  watch(name: string, options?: WatchServiceOptions): Promise<ServiceView>
}

/** Returns the service registry. Equivalent to `client.services`. */
export function services(target: AnyRecipeTarget): Services {
  const context = contextAt(contextOf(target), '/services/*')
  const pathOf = (name: string): string => absolutePath(context, `/services/${nodeName('name', name)}`)
  return {
    register: (name, instance, options = {}) =>
      startLongLived(context, async () => {
        const path = pathOf(name)
        const description = withAddress(instance)
        checkDescription(description)
        checkOptions('an instance', description, descriptionParts)
        checkOptions('services.register', options, handleOptions)
        const registration = new Registration(context, path, description)
        await registration.start(options.signal)
        return registration
      }),
    async watch(name, options = {}) {
      checkOptions('services.watch', options, watchOptions)
      return await new ServiceView(context, pathOf(name), options).start(options.signal)
    },
  }
}

/** The provider's handle for a registered instance. Closing it deregisters the instance. */
export class Registration implements AsyncDisposable {
  /** The id under which consumers see the instance. */
  readonly id: string
  readonly #presence: PersistentEphemeral
  /** The registering process, which is shown in the operator tools. */
  readonly #owner: ProcessRecord
  #description: ServiceDescription
  #draining = false

  constructor(context: RecipeContext, path: string, description: ServiceDescription) {
    this.id = context.uniqueName()
    this.#owner = processOf(context)
    this.#description = description
    // Preserve an operator's drain.
    const succeed = (data: Uint8Array | undefined, before: Uint8Array | undefined): Uint8Array | undefined =>
      withDrains(data, { operator: drainsIn(before).operator })
    this.#presence = new PersistentEphemeral(context, below(path, this.id), this.#encoded(), succeed)
  }

  /** @internal */
  start(signal: AbortSignal | undefined): Promise<void> {
    return this.#presence.start(signal)
  }

  /**
   * Updates the given fields of the instance. Resolves once the change is visible to consumers. If the ensemble rejects
   * it, for example with `COORD_TOO_LARGE`, the instance is unchanged.
   */
  async update(changes: Partial<ServiceDescription> | Partial<ServiceUrl>, options: HandleOptions = {}): Promise<void> {
    checkOptions('an instance', changes, descriptionParts)
    checkOptions('registration.update', options, handleOptions)
    const isMoved = 'url' in changes || 'address' in changes || 'port' in changes
    const { url, ...others }: ServiceDescription & Partial<ServiceUrl> = this.#description
    // Drop the old URL if the address or port changes, because it would no longer match.
    const kept = isMoved || url === undefined ? others : { ...others, url }
    const description = { ...kept, ...withAddress(changes as ServiceDescription) }
    checkDescription(description)
    const before = this.#description
    this.#description = description
    try {
      await this.#presence.update(this.#encoded(), options.signal)
    } catch (error) {
      // Roll back the local description if the ensemble rejected the update.
      if (isRejected(error) && this.#description === description) this.#description = before
      throw error
    }
  }

  /**
   * Marks the instance as draining, so that consumers stop picking it and in-flight requests can finish before
   * `close()`. Resolves once the change is visible to consumers. `resume()` ends the drain.
   */
  async drain(options: HandleOptions = {}): Promise<void> {
    checkOptions('registration.drain', options, handleOptions)
    await this.#setDraining(true, options.signal)
  }

  /**
   * Ends the drain that `drain()` began, so that consumers pick the instance again. An operator's drain stays in
   * effect. Resolves once the change is visible to consumers.
   */
  async resume(options: HandleOptions = {}): Promise<void> {
    checkOptions('registration.resume', options, handleOptions)
    await this.#setDraining(false, options.signal)
  }

  async #setDraining(draining: boolean, signal: AbortSignal | undefined): Promise<void> {
    const before = this.#draining
    this.#draining = draining
    try {
      await this.#presence.update(this.#encoded(), signal)
    } catch (error) {
      // A later `update` must not apply a rejected resume.
      if (isRejected(error)) this.#draining ||= before
      throw error
    }
  }

  /** Deregisters the instance. Idempotent. */
  close(): Promise<void> {
    return this.#presence.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #encoded(): Uint8Array {
    return encodeInstance(
      { ...this.#description, owner: this.#owner },
      { application: this.#draining, operator: false },
    )
  }
}

const isRejected = (error: unknown): boolean => error instanceof CoordError && !isOutage(error)

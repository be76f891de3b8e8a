/**
 * The service registry, with client-side load balancing. A provider registers an instance as an ephemeral node under
 * `/services/<name>`, which is recreated after session expiry. A consumer watches the service and picks instances from
 * a local copy, without a round trip.
 */
import { checkOptions } from '../../api/options/checks.ts'
import { checkWaitOptions, type WaitOptions, waitWithin } from '../../api/waiting/wait-options.ts'
import { startLongLived } from '../common/lifetime.ts'
import { absolutePath, nodeName } from '../common/paths.ts'
import { contextAt } from '../common/shared-ancestors.ts'
import { type AnyRecipeTarget, contextOf } from '../common/target.ts'
import { Registration } from './registration.ts'
import {
  checkDescription,
  descriptionParts,
  type ServiceDescription,
  type ServiceUrl,
  withAddress,
} from './service-instance.ts'
import { ServiceView, type WatchServiceOptions, watchOptions } from './service-view.ts'

export { type DrainOptions, Registration } from './registration.ts'
export type { ServiceDescription, ServiceInstance, ServiceUrl } from './service-instance.ts'
export type { PickedInstance, PickOptions, ServiceEvents, ServiceView, WatchServiceOptions } from './service-view.ts'

/** The service registry, in which providers register instances and consumers discover them. */
export interface Services {
  /**
   * Registers an instance until the returned registration is closed. Resolves once the instance is
   * committed. Views in other processes list it moments later.
   *
   * A recipe recreates the node of a waiter or a registration if you delete it.
   *
   * If your code calls `create` with `mode: 'ephemeral'` while `coord.state` is `lost`, this process's instances can
   * briefly disappear from the list. Wait for `connected` before you create such nodes.
   *
   * A registration rereads your `meta` object at each `update`, `drain` and `resume`, so these calls also publish any
   * changes that you have made to it.
   */
  register(name: string, description: ServiceDescription | ServiceUrl, options?: WaitOptions): Promise<Registration>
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
        checkOptions('an instance', instance, descriptionParts)
        checkWaitOptions('services.register', options)
        const registration = new Registration(context, path, description)
        await waitWithin(context, 'services.register', options, (signal) => registration.start(signal))
        return registration
      }),
    async watch(name, options = {}) {
      checkWaitOptions('services.watch', options, watchOptions)
      return await new ServiceView(context, pathOf(name), options).start('services.watch', options)
    },
  }
}

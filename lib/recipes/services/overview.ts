/** The operator overview of a service and its instances. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { type ProcessRecord, processRecordOf } from '../common/holder-data.ts'
import { fromJson } from '../common/json.ts'
import { listChildren, readChildren } from '../common/parents.ts'
import { isUniqueName, nameOf } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { shortageOf, type Trouble } from '../common/troubles.ts'
import { drainsIn } from './drains.ts'
import { instanceOf, type ServiceInstance } from './service-instance.ts'

export interface ServiceOverview {
  /** The service's path. */
  readonly path: string
  /** The service's name. */
  readonly name: string
  /** The total number of instances. `instances` may list fewer. */
  readonly total: number
  /** The number of those that take no requests. */
  readonly draining: number
  /** The listed instances. */
  readonly instances: readonly InstanceOverview[]
}

interface InstanceOverview extends ServiceInstance {
  /** Set if only the application has drained the instance, so that an operator cannot resume it. */
  readonly isSelfDrained?: true
  /** When the instance registered. */
  readonly since: number
  /** The process that registered it. */
  readonly process: ProcessRecord
}

/** Reads the overview of the service at an absolute path. */
export function serviceOverview(context: RecipeContext, path: string, limit: number): Promise<ServiceOverview> {
  return retryAcrossSessions(context, async (session) => {
    const names = await listChildren(session, path)
    const found = await readChildren(session, path, names.filter(isUniqueName))
    const instances = found.map(({ name: id, data, stat }): InstanceOverview => {
      const instance = instanceOf(id, data) ?? { id, address: 'unreadable', port: 0, draining: true }
      const { owner } = Object(fromJson(data)) as { readonly owner?: unknown }
      const isSelfDrained = instance.draining === true && !drainsIn(data).operator
      return {
        ...instance,
        ...(isSelfDrained && { isSelfDrained }),
        since: stat.ctime,
        process: processRecordOf(owner),
      }
    })
    const draining = instances.filter((instance) => instance.draining).length
    return { path, name: nameOf(path), total: instances.length, draining, instances: instances.slice(0, limit) }
  })
}

export function serviceTroubles({ total, draining }: ServiceOverview): readonly Trouble[] {
  const shortage = shortageOf('instances', total, draining)
  return shortage === undefined
    ? []
    : [{ kind: 'unattended', severity: 'error', text: `takes no requests: ${shortage}` }]
}

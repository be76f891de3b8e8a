/** The operator overview of a service and its instances. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { type ProcessRecord, processRecordOf } from '../common/holder-data.ts'
import { fromJson } from '../common/json.ts'
import { childCount, listChildren, readChildren } from '../common/parents.ts'
import { isUniqueName, nameOf } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { instanceOf, type ServiceInstance } from '../services/service-instance.ts'

export interface ServiceOverview {
  readonly path: string
  readonly name: string
  /** The total number of instances. `instances` may list fewer. */
  readonly total: number
  readonly instances: readonly InstanceOverview[]
}

interface InstanceOverview extends ServiceInstance {
  readonly since: number
  readonly process: ProcessRecord
}

/** Reads the overview of the service at an absolute path. */
export function serviceOverview(context: RecipeContext, path: string, limit: number): Promise<ServiceOverview> {
  return retryAcrossSessions(context, async (session) => {
    const names = await listChildren(session, path, { limit })
    const found = await readChildren(session, path, names.filter(isUniqueName))
    const instances = found.map(({ name: id, data, stat }): InstanceOverview => {
      const instance = instanceOf(id, data) ?? { id, address: 'unreadable', port: 0, draining: true }
      const { owner } = Object(fromJson(data)) as { readonly owner?: unknown }
      return { ...instance, since: stat.ctime, process: processRecordOf(owner) }
    })
    const total = await childCount(session, path)
    return { path, name: nameOf(path), total, instances }
  })
}

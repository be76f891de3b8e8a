/** The operator overview of a kind of entity. */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { withoutCredentials } from '../../base/errors.ts'
import { listChildren, readChildren } from '../common/parents.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { assignmentsIn } from '../workers/overview.ts'
import { assignmentOf, pathsOf, workerOf } from '../workers/workers-tree.ts'
import { partitionIds } from './entities-tree.ts'

export interface EntitiesOverview {
  /** The path of the kind of entity. */
  readonly path: string
  /** The number of partitions, to which the keys hash. */
  readonly partitions: number
  /** The number of those that have no owner. Calls for their keys wait. */
  readonly unowned: number
  /** The number of owners that take no partitions. */
  readonly draining: number
  /** All processes that run the recipe, sorted by address. */
  readonly owners: readonly OwnerOverview[]
}

export interface OwnerOverview {
  /** The id of the owner, which changes with each of its sessions. */
  readonly id: string
  /** The address that the process has passed to `entities`, without any credentials. */
  readonly address: string
  /** The ids of its partitions, including those that it is handing over. */
  readonly partitions: readonly string[]
  /** Whether it is giving up all of its partitions. */
  readonly isDraining: boolean
  /** The session id of its process. */
  readonly session: bigint
}

export function entitiesOverview(context: RecipeContext, path: string): Promise<EntitiesOverview> {
  return retryAcrossSessions(context, async (session) => {
    const paths = pathsOf(path)
    const assignments = await assignmentsIn(session, paths)
    // A partition that moves between two reads can appear twice. The later assignment replaces the earlier one.
    const held = assignments.filter(({ data, stat }) => !assignmentOf(data, stat).free)
    const ownerIds = new Map(held.map(({ name, worker }) => [name, worker]))
    const workers = await readChildren(session, paths.workers, await listChildren(session, paths.workers))
    const owners = workers.map(({ name: id, data, stat }): OwnerOverview => {
      const { name, isDraining } = workerOf(data, stat)
      const partitions = partitionIds.filter((partition) => ownerIds.get(partition) === id)
      return { id, address: withoutCredentials(name), partitions, isDraining, session: stat.ephemeralOwner }
    })
    return {
      path,
      partitions: partitionIds.length,
      unowned: owners.reduce((left, { partitions }) => left - partitions.length, partitionIds.length),
      draining: owners.filter(({ isDraining }) => isDraining).length,
      owners: owners.sort((a, b) => (a.address < b.address ? -1 : 1)),
    }
  })
}

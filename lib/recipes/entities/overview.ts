/** The operator overview of a kind of entity. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { maxOf } from '../../base/arrays.ts'
import { withoutCredentials } from '../../base/errors.ts'
import { listChildren, readChildren, statsIn } from '../common/parents.ts'
import { below } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { briefly, counted, naming, shortageOf, type Trouble } from '../common/troubles.ts'
import { assignmentsIn } from '../workers/overview.ts'
import { assignmentOf, pathsOf, workerOf } from '../workers/workers-tree.ts'
import { markerName, partitionIds } from './entities-tree.ts'
import { loadFailureIn } from './load-failures.ts'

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

/** How long partitions may go unserved after the last assignment or registration. A move takes milliseconds. */
const settlingMs = 30_000
/** The number of processes whose failures are reported. */
const named = 3

export function entitiesTroubles(
  { owners, draining }: EntitiesOverview,
  context: RecipeContext,
  path: string,
): Promise<readonly Trouble[]> | readonly Trouble[] {
  const shortage = shortageOf('owners', owners.length, draining)
  if (shortage !== undefined) return [{ kind: 'unattended', severity: 'error', text: `serves no keys: ${shortage}` }]
  return retryAcrossSessions(context, async (session) => {
    const [paths, marker] = [pathsOf(path), below(path, markerName)]
    const failures = await readChildren(session, marker, await listChildren(session, marker, { limit: named }))
    const troubles = failures.flatMap(({ data, stat }): Trouble[] => {
      const failure = loadFailureIn(data)
      const text = failure && `load keeps failing at ${failure.address}: ${briefly(failure.error)}`
      return text === undefined ? [] : [{ kind: 'failing', severity: 'error', text, since: stat.ctime }]
    })
    const assignments = await assignmentsIn(session, paths)
    const held = assignments.filter(({ session: owner, data, stat }) => owner && !assignmentOf(data, stat).free)
    const count = partitionIds.length - new Set(held.flatMap(({ name, stat }) => (stat.version > 0 ? [name] : []))).size
    const ids = owners.map(({ id }) => id)
    const stats = [...assignments.map(({ stat }) => stat), ...(await statsIn(session, paths.workers, ids)).values()]
    const since = maxOf(stats.map(({ mtime }) => mtime))
    if (count <= 0 || context.clock.wallNow() - since <= settlingMs) return troubles
    const idle = owners.filter(({ id }) => held.some(({ worker, stat }) => worker === id && stat.version === 0))
    const culprits = idle.slice(0, named).map(({ address }) => `${address} has not started its share`)
    const text = naming(`${counted(count, 'partition is', 'partitions are')} not served`, culprits, idle.length)
    return [...troubles, { kind: 'blocked', severity: 'error', text, count, since }]
  })
}

/** Resolves the name of a job queue to its znodes. A queue in a namespace is named by its full path. */

import type { RecipeContext } from '../api/recipe-context.ts'
import { CoordError, ignoring } from '../base/errors.ts'
import type { Client } from '../coord/client.ts'
import { kindAt } from '../overviews/find.ts'
import { nodesOf } from '../recipes/common/node-reader.ts'
import { absolutePath, below } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import { Jobs } from '../recipes/jobs/jobs.ts'
import { type JobsPaths, jobsPathsOf } from '../recipes/jobs/jobs-tree.ts'
import { type JobsOverview, jobsAt } from '../recipes/jobs/overview.ts'
import { didYouMean } from './suggestions.ts'
import { workPaths } from './unknown-target.ts'

export interface JobsLocation {
  /** The recipe context, rooted at the queue's namespace. */
  readonly context: RecipeContext
  readonly paths: JobsPaths
  readonly jobs: Jobs<unknown>
}

export function locateJobs(client: RecipeContext, name: string): JobsLocation {
  const [, namespace = '', inner = name] = /^(\/.+)\/jobs\/([^/]+)$/.exec(name) ?? []
  const context: RecipeContext = Object.create(client, { root: { value: client.root + namespace } })
  const jobs = new Jobs<unknown>(context, inner)
  return { context, paths: jobsPathsOf(below(absolutePath(context, '/jobs'), inner)), jobs }
}

/** Locates a job queue. Throws `COORD_NO_NODE`, with suggestions of similar names, if the queue does not exist. */
export async function requireJobs(client: RecipeContext, name: string): Promise<JobsLocation> {
  const location = locateJobs(client, name)
  if ((await retryAcrossSessions(client, () => kindAt(nodesOf(client), location.paths.root))) === 'jobs')
    return location
  const known = (await workPaths(client, 'jobs')).map((path) => path.replace(/^\/jobs\/(?=[^/]+$)/, ''))
  throw new CoordError('COORD_NO_NODE', `there is no job queue ${JSON.stringify(name)}${didYouMean(name, known)}`)
}

/** Returns the overview of a job queue. Throws `COORD_NO_NODE` if the queue does not exist. */
export async function overviewNamed(client: RecipeContext, name: string): Promise<JobsOverview> {
  return jobsAt(client, (await requireJobs(client, name)).paths.root)
}

/**
 * Locates a job queue for changes that create nodes, such as a retry. The returned recipe context creates nodes with the queue's ACL.
 *
 * A retried job normally keeps its own ACL. The job gets the queue's ACL instead if its own ACL is open to everyone, or
 * if the ensemble's feature level (protocol version) is below 5.
 */
export async function locationFor(client: Client<Uint8Array>, name: string): Promise<JobsLocation> {
  const location = await requireJobs(client.recipeContext(), name)
  const { paths } = location
  for (const path of [paths.tasks, paths.failed]) {
    const found = await client.getAclWithOrigin(path).catch(ignoring('COORD_NO_NODE', 'COORD_NO_AUTH'))
    if (found === undefined) continue
    return found.inheritedLevels > 0 ? location : locateJobs(client.recipeContext({ acl: found.acl }), name)
  }
  return location
}

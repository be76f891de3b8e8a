/** Resolves the name of a job queue to its znodes. A queue in a namespace is named by its full path. */

import type { RecipeContext } from '../api/recipe-context.ts'
import { CoordError } from '../base/errors.ts'
import { listChildren } from '../recipes/common/parents.ts'
import { absolutePath, below } from '../recipes/common/paths.ts'
import { retryAcrossSessions } from '../recipes/common/retries.ts'
import { Jobs } from '../recipes/jobs/jobs.ts'
import { type JobsPaths, jobsPathsOf } from '../recipes/jobs/jobs-tree.ts'
import { areJobs, type JobsOverview, jobsAt } from '../recipes/jobs/overview.ts'
import { isDispatched } from '../recipes/overviews/job-queues.ts'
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
  const parents = await retryAcrossSessions(location.context, (session) => listChildren(session, location.paths.root))
  if (areJobs(parents) || (await isDispatched(client, location.paths.root))) return location
  const known = (await workPaths(client, 'jobs')).map((path) => path.replace(/^\/jobs\/(?=[^/]+$)/, ''))
  throw new CoordError('COORD_NO_NODE', `there is no job queue ${JSON.stringify(name)}${didYouMean(name, known)}`)
}

/** Returns the overview of a job queue. Throws `COORD_NO_NODE` if the queue does not exist. */
export async function overviewNamed(client: RecipeContext, name: string): Promise<JobsOverview> {
  return jobsAt(client, (await requireJobs(client, name)).paths.root)
}

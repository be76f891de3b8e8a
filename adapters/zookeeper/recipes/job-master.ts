/**
 * Job dispatch on ZooKeeper: one worker is elected master and assigns the jobs. Behind the gateway, a master and the
 * state machine's dispatcher never run concurrently, because the dispatcher stays idle while the election has candidates.
 */

import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import { Mirror } from '../../../lib/recipes/common/mirror.ts'
import { type JobsPaths, recordLineOf } from '../../../lib/recipes/jobs/jobs-tree.ts'
import type { RunningLimits } from '../../../lib/recipes/workers/assignment.ts'
import { Master } from '../../../lib/recipes/workers/master.ts'
import { JobPlanner } from './job-planner.ts'

export function createJobsMaster(context: RecipeContext, paths: JobsPaths, limits: RunningLimits): Master {
  const { inbox, workers, paused, tasks } = paths
  return new Master(context, {
    paths,
    planner: () => new JobPlanner(paths, limits),
    // The master needs only each job's metadata, so the mirror drops the job's value to save memory.
    mirror: (onChange) =>
      new Mirror(context, {
        path: inbox,
        beside: [workers, paused, tasks],
        depth: 2,
        keeps: (_, data) => recordLineOf(data),
        onChange,
      }),
  })
}

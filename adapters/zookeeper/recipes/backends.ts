/** The recipes that a client of ZooKeeper's servers builds from ordinary znodes, because no state machine runs them. */

import type { RecipeBackends } from '../../../lib/api/recipe-context.ts'
import { zooKeeperJobs } from './jobs.ts'
import { ZooKeeperRateLimit } from './rate-limit.ts'

export const zooKeeperBackends: RecipeBackends = { jobs: zooKeeperJobs, RateLimit: ZooKeeperRateLimit }

/** All rows, in the order in which they run. */
import type { Row } from '../row.ts'
import { commandRows } from './commands.ts'
import { configurationRows } from './configuration.ts'
import { entityRows } from './entities.ts'
import { jobOperationRows } from './job-operations.ts'
import { jobRunRows } from './job-runs.ts'
import { keyValueRows } from './key-value.ts'
import { lockRows } from './locks.ts'
import { monitoringRows } from './monitoring.ts'
import { queueRows } from './queues.ts'
import { rateLimitRows } from './rate-limits.ts'
import { scheduleRows } from './schedules.ts'
import { topicRows } from './topics.ts'
import { wholeTreeRows } from './whole-trees.ts'

export const rows: readonly Row[] = [
  ...keyValueRows,
  ...rateLimitRows,
  ...lockRows,
  ...queueRows,
  ...topicRows,
  ...jobRunRows,
  ...jobOperationRows,
  ...scheduleRows,
  ...entityRows,
  ...configurationRows,
  ...wholeTreeRows,
  ...monitoringRows,
  ...commandRows,
]

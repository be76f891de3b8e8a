import type { OpenStage } from '../stage.ts'
import { configurationCases } from './configuration.ts'
import { coordinationCases } from './coordination.ts'
import { deletedCases, foldersCases, othersNodesCases } from './deleted.ts'
import { electionCases } from './election.ts'
import { jobsBackendCases } from './jobs.ts'
import { lockCases } from './lock.ts'
import { lockStatusCases } from './lock-status.ts'
import { presenceCases } from './presence.ts'
import { queueCases } from './queue.ts'
import { limitBackendCases } from './rate-limit.ts'
import { scheduleCases } from './schedule.ts'
import { viewCases } from './views.ts'
import { workersCases } from './workers.ts'

/** Registers the test cases of all recipes for one kind of stage. */
export function recipeCases(open: OpenStage): void {
  lockCases(open)
  lockStatusCases(open)
  deletedCases(open)
  foldersCases(open)
  othersNodesCases(open)
  electionCases(open)
  scheduleCases(open)
  queueCases(open)
  coordinationCases(open)
  configurationCases(open)
  presenceCases(open)
  viewCases(open)
  workersCases(open)
  jobsBackendCases(open)
  limitBackendCases(open)
}

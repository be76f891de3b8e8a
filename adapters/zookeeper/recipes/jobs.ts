/** The backend of job queues on ZooKeeper's servers: ordinary transactions, and a worker that is elected master. */

import { unavailableError } from '../../../lib/api/feature-level.ts'
import type { RecipeSession } from '../../../lib/api/recipe-context.ts'
import { hasCode } from '../../../lib/base/errors.ts'
import { deadLetterKeptMs, deadLetterTtlOf } from '../../../lib/core/jobs/records/outcome-records.ts'
import { toJson } from '../../../lib/recipes/common/json.ts'
import { childCount, listChildren, statsIn } from '../../../lib/recipes/common/parents.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import { stepsUnsupportedError } from '../../../lib/recipes/jobs/job-commands.ts'
import { isDeadLetter } from '../../../lib/recipes/jobs/job-endings.ts'
import type {
  AssignedJob,
  BackendSettings,
  JobsBackend,
  LoadedJob,
  RunBackend,
} from '../../../lib/recipes/jobs/jobs-backend.ts'
import { type JobsPaths, withRecord } from '../../../lib/recipes/jobs/jobs-tree.ts'
import type { JobCounts } from '../../../lib/recipes/jobs/overview.ts'
import { makeRoomForDeadLetter } from './dead-letters.ts'
import { cancelInTransaction, pauseInTransaction, retryInTransaction } from './job-commands.ts'
import { JobEnds } from './job-ends.ts'
import { createJobsMaster } from './job-master.ts'
import { submitUnbatched } from './job-submit.ts'

export const zooKeeperJobs: JobsBackend = {
  // A worker behind the gateway can get jobs from the dispatcher, but cannot send it reports.
  workerAbilities: { confirmsStarts: false, runsSteps: false },
  streamsOutcomes: false,
  missingResultAdvice: '. ZooKeeper keeps results only with -Dzookeeper.extendedTypesEnabled=true',
  requireDispatcher(feature) {
    throw unavailableError(feature)
  },
  requireSteps() {
    throw stepsUnsupportedError()
  },
  submit: submitUnbatched,
  cancel: cancelInTransaction,
  retry: retryInTransaction,
  pause: pauseInTransaction,
  count: countChildren,
  blockers: () => Promise.resolve([]),
  assigner: createJobsMaster,
  registerOverQuota: () => Promise.resolve(false),
  run: createRunBackend,
}

async function countChildren(
  session: RecipeSession,
  { tasks, failed, inbox }: JobsPaths,
  signal?: AbortSignal,
): Promise<JobCounts> {
  const workers = await listChildren(session, inbox, { signal })
  const [items = 0, lost = 0] = await Promise.all([tasks, failed].map((path) => childCount(session, path, signal)))
  const inboxes = await statsIn(session, inbox, workers, signal)
  const running = [...inboxes.values()].reduce((sum, { numChildren }) => sum + numChildren, 0)
  return { waiting: Math.max(0, items - running), running, failed: lost }
}

function createRunBackend(
  { context, paths, unreadable, unrecorded }: BackendSettings,
  { session, worker, name, token }: AssignedJob,
  loaded: LoadedJob | undefined,
): RunBackend {
  const { version = 0, record, value } = loaded ?? {}
  const [assignment, job] = [below(below(paths.inbox, worker), name), below(paths.tasks, name)]
  const ends = new JobEnds(context, { session, assignment, token, job, version })
  return {
    acceptsLateResult: false,
    tryProgress: () => Promise.resolve(false),
    finish: (result, keptMs) => ends.finish(paths.ended, name, result, keptMs, (error) => unreadable.warn(error)),
    async fail(failed) {
      const data = withRecord({ ...record, failed }, value)
      const ifHeld = { path: assignment, token }
      const own = await makeRoomForDeadLetter(context, { session, paths, name, record: { ...record }, ifHeld })
      // Nothing removes old dead letters on ZooKeeper's servers, so they expire.
      let moved = await ends.move(paths.failed, own, data, deadLetterTtlOf({ ...record }, deadLetterKeptMs))
      // ZooKeeper has no TTL nodes by default. The dead letter then stays until it is retried or cancelled.
      if (typeof moved === 'object' && hasCode(moved.error, 'COORD_UNIMPLEMENTED'))
        moved = await ends.move(paths.failed, own, data, undefined)
      if (typeof moved === 'object') unrecorded.warn(moved.error)
      if (moved !== 'done') return 'rejected'
      // The caller looks for an unconfirmed dead letter only under the job's own name.
      return own !== name && (await isDeadLetter(session, paths, own, loaded?.czxid)) ? 'confirmed' : 'unconfirmed'
    },
    putBack: (run) => ends.putBack(run && toJson(run)),
  }
}

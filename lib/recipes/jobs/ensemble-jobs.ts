/** The backend of job queues in an ensemble, where the dispatcher in the state machine does the work. */

import type { RecipeContext } from '../../api/recipe-context.ts'
import { ensureParent } from '../common/parents.ts'
import { JobDispatcherClient } from './dispatcher-client.ts'
import { registerOverQuota, sendCommand } from './job-commands.ts'
import { readBlockers, readCounts } from './job-index.ts'
import { JobWrites } from './job-writes.ts'
import type { JobsBackend } from './jobs-backend.ts'
import { RunReports } from './run-reports.ts'

const ensembleJobs: JobsBackend = {
  workerAbilities: { confirmsStarts: true, runsSteps: true },
  streamsOutcomes: true,
  missingResultAdvice: '',
  requireDispatcher() {},
  requireSteps() {},
  submit: (context, paths, job, signal) => JobWrites.of(context, paths).add(job, signal),
  async cancel({ session, paths, name, czxid = 0n, key = '', signal }) {
    const { outcome } = await sendCommand(session, paths.root, { action: 'cancel', name, czxid, key }, signal)
    return outcome === 'applied'
  },
  retry: ({ session, paths, name, czxid = 0n, key = '', signal }, change) =>
    sendCommand(session, paths.root, { action: 'retry', name, czxid, key, ...change }, signal),
  async pause({ context, session, paths: { root }, signal }, data) {
    while ((await sendCommand(session, root, { action: 'pause', name: 'paused', data }, signal)).outcome === 'absent')
      await ensureParent(context, session, root, signal)
  },
  count: readCounts,
  blockers: readBlockers,
  assigner: (context, { root }) => new JobDispatcherClient(context, root),
  registerOverQuota,
  run: (settings, assigned) => new RunReports(settings, assigned),
}

/** Returns the backend that the client has brought, or else that of an ensemble. */
export const backendOf = ({ backends }: RecipeContext): JobsBackend => backends?.jobs ?? ensembleJobs

/** Reads the state of a repeating job's latest job, for its schedule's history and for operators. */
import type { RecipeSession } from '../../api/recipe-context.ts'
import { areSame, isOpen } from '../../core/tree/acl.ts'
import { below } from '../common/paths.ts'
import type { FiredJob } from '../schedules/schedule-record.ts'
import { readJob } from './job.ts'
import { describeDeadLetter, describeResult } from './job-description.ts'
import { type JobsPaths, runRecordOf } from './jobs-tree.ts'

/** `firedAt` is the start of the latest firing. An outcome of an earlier job with the id does not count. */
export async function readFiredJob(
  session: RecipeSession,
  paths: JobsPaths,
  name: string,
  firedAt: number,
): Promise<FiredJob> {
  const { item, run: stored, ended, failed } = await readJob(session, paths, name)
  if (item !== undefined) {
    const run = stored && runRecordOf(stored.data, stored.stat)
    if (run?.of !== item.stat.version) return { state: 'waiting' }
    const error = run.failures > 0 ? (run.error ?? 'an unknown error') : undefined
    const isRunning = run.worker && (await session.exists(below(below(paths.inbox, run.worker), name))) !== undefined
    return { state: isRunning ? 'running' : error === undefined ? 'waiting' : 'retrying', error }
  }
  const [job] = failed ? [describeDeadLetter({ name, ...failed })] : ended ? describeResult({ name, ...ended }) : []
  if (job === undefined || (job.submittedAt ?? firedAt) < firedAt) return { state: 'ended' }
  return { state: job.state, error: job.error }
}

/** Like `readFiredJob`, for the schedule's record. It omits an error that the job's ACL may hide from the record's readers. */
export async function readJobToRecord(
  session: RecipeSession,
  paths: JobsPaths,
  name: string,
  firedAt: number,
): Promise<FiredJob> {
  const job = await readFiredJob(session, paths, name, firedAt)
  if (job.error === undefined) return job
  const [own, record] = await Promise.all([
    session.getAcl(below(job.state === 'failed' ? paths.failed : paths.tasks, name)),
    session.getAcl(`${paths.root}/schedules/${name}/record`),
  ])
  return isOpen(own.acl) || areSame(own.acl, record.acl) ? job : { state: 'failed' }
}

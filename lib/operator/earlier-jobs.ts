/**
 * Jobs at a member of the release before: it tells less of them, and can only submit all of them again, in one answer. This file goes with the
 * release after 0.2.0; then `JobsView` is what is told, and `retryJobs` is asked itself.
 */
import { hasCode } from '../base/errors.ts'
import type { RetriedPart, RetryOptions } from './change-jobs.ts'
import type { FailureView, JobLists, JobsView } from './job-lists.ts'
import type { Ask } from './server.ts'

export type JobsTold = Omit<JobsView, keyof JobLists> &
  Partial<Omit<JobLists, 'failures'>> & { readonly failures: readonly FailureTold[] }
type FailureTold = Omit<FailureView, 'at'> & { readonly at?: number | undefined }

export async function retryPart(
  ask: Ask,
  name: string,
  { after, values, reason, ...filter }: RetryOptions,
): Promise<RetriedPart> {
  try {
    return await ask('retryJobs', name, { ...filter, values, reason, after })
  } catch (error) {
    const isForAll = Object.values(filter).every((value) => value === undefined)
    if (!isForAll || !hasCode(error, 'COORD_UNIMPLEMENTED')) throw error
    return { changed: await ask('changeJobs', name, 'retry', { reason }) }
  }
}

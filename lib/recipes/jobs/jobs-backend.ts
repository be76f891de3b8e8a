/**
 * The interface between the job queue and the servers that it runs on. In an ensemble, the dispatcher does the work
 * (ensemble-jobs.ts). `connectZooKeeper` supplies another implementation, which uses the same nodes.
 */

import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import type { JobBlocker, JobCounts } from '../../core/jobs/index-reads.ts'
import type { FailureRecord } from '../../core/jobs/records/outcome-records.ts'
import type { ReportTarget } from '../../core/jobs/records/reports.ts'
import type { DeduplicatedWarning } from '../common/deduplicated-warning.ts'
import type { RunningLimits } from '../workers/assignment.ts'
import type { Assigner } from '../workers/worker.ts'
import type { JobCommandResult } from './job-commands.ts'
import type { Submitted } from './job-writes.ts'
import type { JobRecord, JobsPaths, RunRecord } from './jobs-tree.ts'

export interface JobsBackend {
  /** The fields of a worker's registration that say which assignments the dispatcher may give it. */
  readonly workerAbilities: { readonly confirmsStarts: boolean; readonly runsSteps: boolean }
  /** Whether `result()` can receive outcomes on a stream. */
  readonly streamsOutcomes: boolean
  /** The text that is appended to the error for a job without a result. */
  readonly missingResultAdvice: string
  /** Throws `COORD_UNIMPLEMENTED` if this backend lacks the features that only a dispatcher has, such as `feature`. */
  requireDispatcher(feature: string): void
  /** Throws `COORD_UNIMPLEMENTED` if this backend has no durable steps. */
  requireSteps(): void
  submit(context: RecipeContext, paths: JobsPaths, job: Submission, signal: AbortSignal | undefined): Promise<Submitted>
  /** Cancels the job and removes its dead letter. Resolves with whether either existed. */
  cancel(job: JobTarget): Promise<boolean>
  /** Resubmits a dead letter. `change` has a corrected value or a step to repeat, and needs a dispatcher. */
  retry(job: JobTarget, change: { readonly data?: Uint8Array }): Promise<JobCommandResult>
  /** Creates the `paused` node unless it exists. No job is assigned after that. */
  pause(queue: QueueCall, data: Uint8Array): Promise<void>
  count(session: RecipeSession, paths: JobsPaths, signal?: AbortSignal): Promise<JobCounts>
  /** Finds out what holds back each of these waiting jobs. The result is empty if that is unknown. */
  blockers(
    session: RecipeSession,
    paths: JobsPaths,
    names: readonly string[],
    signal?: AbortSignal,
  ): Promise<readonly (JobBlocker | undefined)[]>
  /** Creates the source of one worker's assignments. */
  assigner(context: RecipeContext, paths: JobsPaths, limits: RunningLimits): Assigner
  /** Registers a worker that a quota has rejected. Resolves with whether it did. */
  registerOverQuota(
    context: RecipeContext,
    session: RecipeSession,
    root: string,
    name: string,
    data: Uint8Array,
  ): Promise<boolean>
  /** `loaded` is undefined until the run has read its job. */
  run(settings: BackendSettings, assigned: AssignedJob, loaded: LoadedJob | undefined): RunBackend
}

declare module '../../api/recipe-context.ts' {
  interface RecipeBackends {
    readonly jobs: JobsBackend
  }
}

export interface Submission {
  readonly name: string
  readonly data: Uint8Array
  readonly replaces: boolean
  /**
   * How long the job id stays reserved for deduplication, in milliseconds. With 0, it is reserved only while the job
   * exists.
   */
  readonly keptMs: number
  /** Set if a full group or queue that is draining should give the outcome `draining`. It needs feature level 13. */
  readonly mayWait?: true
}

/** One attempt of a call on a queue, in one session. */
export interface QueueCall {
  readonly context: RecipeContext
  readonly session: RecipeSession
  readonly paths: JobsPaths
  readonly signal: AbortSignal | undefined
}

export interface JobTarget extends QueueCall {
  readonly name: string
  /** Job ids can be reused, so this selects one submission. If it is undefined, any job with the name is meant. */
  readonly czxid: bigint | undefined
  /** The key of that submission, which also finds its dead letter if that was set aside. */
  readonly key: string | undefined
}

export interface BackendSettings {
  readonly context: RecipeContext<unknown>
  readonly paths: JobsPaths
  /** Warns when a job's result cannot be stored. */
  readonly unreadable: DeduplicatedWarning
  /** Warns when the ensemble rejects the write that records a job's outcome. */
  readonly unrecorded: DeduplicatedWarning
}

/** The job's content, as read at the start of this run. */
export interface LoadedJob {
  readonly czxid: bigint
  readonly version: number
  readonly value: Uint8Array | undefined
  readonly record: Partial<JobRecord>
}

export interface AssignedJob extends ReportTarget {
  readonly session: RecipeSession
  /** The worker's id. */
  readonly worker: string
}

/** The writes of one run. The methods that end it never reject. */
export interface RunBackend {
  /** Whether a run that has lost its assignment can still complete the job. */
  readonly acceptsLateResult: boolean
  /**
   * Replaces the record of the assignment, or resolves with false if the run must write it itself. Rejects only in an
   * outage.
   */
  tryProgress(data: Uint8Array, version: number): Promise<boolean>
  /** Resolves with false if the run must still put the job back. */
  finish(result: Uint8Array, keptMs: number): Promise<boolean>
  /** Makes the job a dead letter. After `rejected`, the run must still put the job back. */
  fail(failure: FailureRecord): Promise<'confirmed' | 'unconfirmed' | 'rejected'>
  /** Returns the job to the queue, unless it was cancelled. A job that has not started has no record. */
  putBack(record: RunRecord | undefined, position?: number): Promise<unknown>
}

/** The reports that a worker sends about its assignments, and their encoding in the `jobs` operation. */

import type { JobRules } from '../../old-rules/job-rules.ts'
import type { DecisionRequest } from '../../tree/decisions.ts'

/** In the log, the field `keptMs` also carries the `position` or `version` of the reports that have one. */
export type EncodedReport = DecisionRequest<'jobs'>['end'][number]

/** Appends the entry in `data` to the job's step history, or suspends the job with a `SuspendRequest`. */
export interface HistoryReport {
  readonly outcome: 'record' | 'suspend'
  readonly data: Uint8Array
  /** The position up to which the worker has read the history. */
  readonly position: number
}

export type WorkerReport =
  | HistoryReport
  /** The worker confirms that it runs the job. The assignment stays. */
  | { readonly outcome: 'started' }
  /** Replaces the record of the assignment, if that has this version. The assignment stays. Needs feature level 12. */
  | { readonly outcome: 'progress'; readonly data: Uint8Array; readonly version: number }
  /** The worker returns the job without having started it. */
  | { readonly outcome: 'back' }
  /** The job has succeeded. `data` is its `ResultRecord` and result. */
  | { readonly outcome: 'done'; readonly data: Uint8Array; readonly keptMs: number }
  /** The job becomes a dead letter. `data` is a `FailureRecord`. */
  | { readonly outcome: 'failed'; readonly data: Uint8Array }
  /** The job will be retried. `data` is its new `RunRecord`. It is woken if its history has grown beyond `position`. */
  | { readonly outcome: 'again'; readonly data: Uint8Array; readonly position?: number | undefined }

/** A job's node name, and the czxid of its assignment. */
export type ReportTarget = Pick<EncodedReport, 'name' | 'token'>

export function encodeReport({ name, token }: ReportTarget, report: WorkerReport): EncodedReport {
  const data = 'data' in report ? report.data : new Uint8Array(0)
  const keptMs = 'keptMs' in report ? report.keptMs : 'position' in report ? (report.position ?? 0) : 0
  return { name, token, outcome: report.outcome, data, keptMs: 'version' in report ? report.version : keptMs }
}

/** An outcome that the feature level does not know counts as `failed`, because released logs must replay unchanged. */
export function decodeReport({ outcome, data, keptMs }: EncodedReport, rules: JobRules): WorkerReport {
  if (outcome === 'done') return { outcome, data, keptMs }
  if (outcome === 'back' || (outcome === 'started' && rules.confirmsStarts)) return { outcome }
  if ((outcome === 'record' || outcome === 'suspend') && rules.runsSteps) return { outcome, data, position: keptMs }
  if (outcome === 'progress' && rules.hasLanes) return { outcome, data, version: keptMs }
  if (outcome !== 'again') return { outcome: 'failed', data }
  return { outcome, data, position: keptMs > 0 && rules.wakesAfterFailedStep ? keptMs : undefined }
}
